// The addresses of listeners and of the endpoints of upstreams.

/// A host (an IP address or a name, without brackets) and a port.
public struct HostPort: Sendable, Hashable, CustomStringConvertible {
  public let host: String
  /// 0 lets the kernel choose.
  public let port: UInt16

  public init(host: String, port: UInt16) {
    self.host = host
    self.port = port
  }

  /// `127.0.0.1:80`, `[::1]:80`, `name:80`.
  public var description: String { host.utf8.contains(UInt8(ascii: ":")) ? "[\(host)]:\(port)" : "\(host):\(port)" }
}

/// Where an upstream's endpoint is found.
public enum EndpointAddress: Sendable, Hashable, CustomStringConvertible {
  /// An IP address, or a name looked up for A and AAAA records.
  case host(HostPort)
  /// A name looked up for SRV records (RFC 2782), which bring host, port, priority and weight.
  case service(String)
  /// The path of a Unix domain socket.
  case socket(String)

  public var description: String {
    switch self {
    case .host(let address): address.description
    case .service(let name): "srv:\(name)"
    case .socket(let path): "unix:\(path)"
    }
  }
}
