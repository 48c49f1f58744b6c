// The cookie that keeps a client on one upstream and endpoint. It names both by hashes, so every node can read it.
import APIModel
import Proxy
import Runtime

final class AffinityCookie: Sendable {
  private let name: [UInt8]
  private let attributes: [String]
  /// The start of the value. The endpoint's id follows it.
  private let upstreamTag: [UInt8]

  init(_ affinity: RouteForwarding.Affinity, upstream: String) {
    (name, attributes) = (Array(affinity.cookie.utf8), affinity.attributes)
    upstreamTag = Array("\(String(StableHash.hash(upstream), radix: 16)).".utf8)
  }

  /// The endpoint that a request's cookie names, if the cookie is for this upstream.
  func endpoint(in head: HeadText) -> UInt64? {
    guard let value = head.cookie(named: name), value.bytes.starts(with: upstreamTag) else { return nil }
    return value.bytes.dropFirst(upstreamTag.count).reduce(UInt64?.some(0)) { id, byte in
      guard let id, let digit = PercentEncoding.digit(byte) else { return nil }
      return id << 4 | UInt64(digit)
    }
  }

  /// The `Set-Cookie` header with its line end.
  func line(endpoint: UInt64, isSecure: Bool) -> [UInt8] {
    let parts: [String] = [String(endpoint, radix: 16)] + attributes + (isSecure && !attributes.contains("Secure") ? ["Secure"] : [])
    let tail: [UInt8] = Array("\(parts.joined(separator: "; "))\r\n".utf8)
    return Array([Array("Set-Cookie: ".utf8), name, [UInt8(ascii: "=")], upstreamTag, tail].joined())
  }
}
