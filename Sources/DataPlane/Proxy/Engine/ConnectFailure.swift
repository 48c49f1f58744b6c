// Why a connection could not be established, as a plain value that an exchange can hold without allocating.
import COpenSSL
import Glibc
import Runtime

/// The reason for a failed TCP connect or TLS handshake.
public enum ConnectFailure: Sendable, Equatable, BitwiseCopyable, CustomStringConvertible {
  /// An `errno` value.
  case system(Int32)
  case timeout
  /// An `X509_V_ERR_*` value.
  case certificate(Int32)
  /// An OpenSSL error code.
  case tls(UInt32)
  case tlsClosed
  case tlsTimeout
  case invalidServerName
  case http2NotNegotiated

  /// Reads this thread's OpenSSL error queue. Call it right after the call on `session` failed.
  init(session: OpaquePointer) {
    let code = ERR_peek_last_error()
    if code == 0 {
      self = .tlsClosed
    } else if ERR_GET_REASON(code) == SSL_R_CERTIFICATE_VERIFY_FAILED {
      self = .certificate(Int32(truncatingIfNeeded: SSL_get_verify_result(session)))
    } else {
      self = .tls(UInt32(truncatingIfNeeded: code))
    }
  }

  /// Whether the TCP connection was established and TLS failed on it.
  var isTLS: Bool {
    switch self {
    case .system, .timeout: false
    case .certificate, .tls, .tlsClosed, .tlsTimeout, .invalidServerName, .http2NotNegotiated: true
    }
  }

  public var description: String {
    switch self {
    case .system(let code): "connect failed: \(String(cString: strerror(code)))"
    case .timeout: "connect timed out"
    case .certificate(let code):
      "TLS handshake failed: certificate verification failed: \(String(cString: X509_verify_cert_error_string(Int(code))))"
    case .tls(let code):
      "TLS handshake failed: \(ERR_reason_error_string(UInt(code)).map { String(cString: $0) } ?? "OpenSSL error \(code)")"
    case .tlsClosed: "TLS handshake failed: the other side closed the connection"
    case .tlsTimeout: "TLS handshake timed out"
    case .invalidServerName: "TLS handshake failed: the server name is neither a host name nor an address"
    case .http2NotNegotiated: "TLS handshake failed: the server does not offer HTTP/2 (ALPN)"
    }
  }
}

/// A failed TLS handshake, for the log.
public struct HandshakeFailure: Sendable {
  /// The upstream's name; nil for a connection from a client.
  public let upstream: String?
  /// The other end of the connection.
  public let address: SocketAddress
  public let reason: ConnectFailure
}
