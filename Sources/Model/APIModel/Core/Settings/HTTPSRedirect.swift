// Where a listener that redirects to HTTPS sends its clients.

public struct HTTPSRedirect: Hashable, Sendable {
  public let port: Int
  public let status: Int

  public init(port: Int, status: Int) { (self.port, self.status) = (port, status) }

  /// - Parameters:
  ///   - authority: the request's host, with or without a port.
  ///   - target: its path and query.
  /// - Returns: nil if the request names no host.
  public func location(authority: ArraySlice<UInt8>, target: [UInt8]) -> [UInt8]? {
    let hostEnd = authority.firstIndex(of: UInt8(ascii: "]")).map { $0 + 1 } ?? authority.firstIndex(of: UInt8(ascii: ":"))
    let host = authority[..<(hostEnd ?? authority.endIndex)]
    if host.isEmpty { return nil }
    let path: [UInt8] = target.first == UInt8(ascii: "/") ? target : [UInt8(ascii: "/")]
    return Array("https://".utf8) + host + Array((port == 443 ? "" : ":\(port)").utf8) + path
  }
}
