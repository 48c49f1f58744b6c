// Parses the URL of a service that the node itself calls: scheme, host, port and, where allowed, a path.
import APIModel

/// `https://monitoring.eu-central-1.amazonaws.com`, `http://127.0.0.1:5000`
public struct ServiceURL: Sendable, Equatable {
  public var isSecure: Bool
  /// An IPv6 address without brackets.
  public var host: String
  public var port: UInt16
  /// With its first slash and without a last one; empty for none.
  public var path = ""

  /// - Parameter takesPath: whether the service may lie below a path.
  public static func parse(_ text: String, takesPath: Bool = false) throws(Quantities.Refusal) -> ServiceURL {
    let isSecure = text.hasPrefix("https://")
    guard isSecure || text.hasPrefix("http://") else { throw .init("the URL must be `https://host` or `http://host:port`") }
    var authority = text.dropFirst(isSecure ? 8 : 7)
    while authority.hasSuffix("/") { authority.removeLast() }
    let path = authority.firstIndex(of: "/").map { String(authority[$0...]) } ?? ""
    authority.removeLast(path.count)
    if authority.contains("?") || !path.isEmpty && !takesPath { throw .init("this URL cannot have a path; write `https://host`") }
    guard path.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && $0 != UInt8(ascii: "?") && $0 != UInt8(ascii: "#") }) else {
      throw .init("the URL's path may contain only visible ASCII, and no `?` or `#`")
    }
    if HostPort.nameFault(String(authority)) == nil {
      return ServiceURL(isSecure: isSecure, host: String(authority), port: isSecure ? 443 : 80, path: path)
    }
    let address = try HostPort.parse(String(authority))
    return ServiceURL(isSecure: isSecure, host: address.host, port: address.port, path: path)
  }

  /// As `Host` has it (RFC 9110 §7.2).
  public var authority: String {
    let host = host.contains(":") ? "[\(host)]" : host
    return port == (isSecure ? 443 : 80) ? host : "\(host):\(port)"
  }
}
