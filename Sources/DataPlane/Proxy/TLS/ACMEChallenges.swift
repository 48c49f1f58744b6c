// Responds to the HTTP-01 (RFC 8555 §8.3) and TLS-ALPN-01 (RFC 8737) challenges of a certificate authority.
import COpenSSL
import Runtime

/// The pending challenges of this process. They apply to every listener, before routing, redirects and client authentication, and they
/// change without a new snapshot. Any thread may use them.
///
/// SAFETY: OpenSSL's pointers are used only during the callback that passes them, and within the lengths that it states.
public enum ACMEChallenges {
  /// A server context that presents one challenge certificate.
  ///
  /// SAFETY: (@unchecked Sendable) the `SSL_CTX` is only read after `init`, and each session holds its own reference to it.
  public final class Certificate: @unchecked Sendable {
    fileprivate let context: OpaquePointer

    public init(_ files: TLSCertificateFiles) throws(TLSFault) {
      context = try TLSContext.make(server: true, minVersion: .tls12)
      try TLSContext.use(files, in: context)
      // Without a callback of its own, OpenSSL would call the listener's, which selects the normal certificate.
      tg_ssl_ctx_set_servername_callback(context, { _, _, _ in SSL_TLSEXT_ERR_OK }, nil)
      SSL_CTX_set_alpn_select_cb(
        context,
        { _, chosen, chosenCount, _, _, _ in
          chosen?.pointee = ACMEChallenges.protocolName.utf8Start
          chosenCount?.pointee = UInt8(ACMEChallenges.protocolName.utf8CodeUnitCount)
          return SSL_TLSEXT_ERR_OK
        }, nil)
    }

    deinit { SSL_CTX_free(context) }
  }

  static let protocolName: StaticString = "acme-tls/1"
  private static let pathPrefix: StaticString = "/.well-known/acme-challenge/"
  private static let markIndex: Int32 = tg_ssl_ex_index(nil)
  private static let responses: Locked<[String: String]> = Locked([:])
  private static let certificates: Locked<[String: Certificate]> = Locked([:])

  /// Replaces the pending challenges.
  ///
  /// - Parameters:
  ///   - http: key authorizations by token.
  ///   - tls: certificates by lower-case server name.
  public static func replace(http: [String: String], tls: [String: Certificate]) {
    responses.withLock { $0 = http }
    certificates.withLock { $0 = tls }
  }

  /// Returns false unless the request names a pending token, so that backends can still pass challenges of their own.
  @inline(__always)
  static func respond(to request: RequestView) -> Bool {
    let path: ByteView = request.path
    return path.count > pathPrefix.utf8CodeUnitCount && path.start[1] == UInt8(ascii: ".") && respond(path, request)
  }

  @inline(never)
  private static func respond(_ path: ByteView, _ request: RequestView) -> Bool {
    let prefixCount: Int = pathPrefix.utf8CodeUnitCount
    guard request.knownMethod == .get, request.isPlain, memcmp(path.start, pathPrefix.utf8Start, prefixCount) == 0 else { return false }
    let token: String = ByteView(path.start + prefixCount, path.count - prefixCount).text
    guard var body = responses.withLock({ $0[token] }) else { return false }
    body.withUTF8 { bytes in
      guard let start = bytes.baseAddress else { return }
      request.worker.sendLocal(request.exchange, status: 200, reason: "OK", type: "text/plain", body: ByteView(start, bytes.count))
    }
    return true
  }

  /// Takes a TLS-ALPN-01 handshake. The engine closes such a connection afterwards.
  static func inspectHello(_ session: OpaquePointer) {
    // A list length of two bytes, then exactly one protocol behind its length byte (RFC 8737 §3).
    let count: Int = protocolName.utf8CodeUnitCount
    guard let protocols = TLSSession.helloExtension(TLSEXT_TYPE_application_layer_protocol_negotiation, session),
      protocols.count == 3 + count,
      Int(protocols[2]) == count, protocols[3...].elementsEqual(UnsafeBufferPointer(start: protocolName.utf8Start, count: count)),
      let name = TLSSession.helloServerName(session)
    else { return }
    guard let certificate = certificates.withLock({ $0[name] }), SSL_set_SSL_CTX(session, certificate.context) != nil else { return }
    // The authority has no client certificate. The session must therefore never be resumed.
    SSL_set_ex_data(session, markIndex, UnsafeMutableRawPointer(session))
    SSL_set_verify(session, SSL_VERIFY_NONE, nil)
    SSL_set_options(session, tg_ssl_options_peer)
    SSL_set_num_tickets(session, 0)
  }

  /// Whether a session has been switched to a challenge certificate. It must not carry requests.
  /// The session is marked instead of testing its protocol, because a client could drop ALPN from a second hello.
  static func isValidation(_ session: OpaquePointer) -> Bool { SSL_get_ex_data(session, markIndex) != nil }
}
