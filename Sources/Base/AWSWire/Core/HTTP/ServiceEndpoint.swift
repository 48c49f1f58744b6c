// The URL of an AWS service or of a credential source.
import Runtime

struct ServiceEndpoint: Hashable, Sendable {
  let isSecure: Bool
  /// In lower case. An IPv6 address has no brackets.
  let host: String
  let port: UInt16
  /// Path and query as written, or empty.
  let target: String

  /// - Parameter setting: the variable or key that holds the URL. The error names it instead of the URL, which may contain a password.
  init(_ url: String, setting: String) throws(AWSFailure) {
    let invalid = AWSFailure("\(setting) is not a valid URL; write it as https://host or http://host:port")
    isSecure = url.lowercased().hasPrefix("https://")
    guard isSecure || url.lowercased().hasPrefix("http://"), url.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else { throw invalid }
    let rest: Substring = url.dropFirst(isSecure ? 8 : 7).prefix { $0 != "#" }
    let authority: Substring = rest.prefix { $0 != "/" && $0 != "?" }
    let tail: Substring = rest.dropFirst(authority.count)
    let isBracketed: Bool = authority.hasPrefix("[")
    let name: Substring = isBracketed ? authority.dropFirst().prefix { $0 != "]" } : authority.prefix { $0 != ":" }
    let portText: Substring = authority.dropFirst(name.count + (isBracketed ? 2 : 0))
    let isValidHost: Bool =
      isBracketed
      ? authority.contains("]") && SocketAddress(host: String(name), port: 1) != nil
      : !name.isEmpty && name.allSatisfy { $0.isLetter || $0.isNumber || "-._".contains($0) }
    let number: UInt16? = portText.isEmpty ? (isSecure ? 443 : 80) : portText.hasPrefix(":") ? UInt16(portText.dropFirst()) : nil
    guard isValidHost, let number, number > 0 else { throw invalid }
    (host, port, target) = (name.lowercased(), number, tail.hasPrefix("?") ? "/\(tail)" : String(tail))
  }

  /// The value of the `Host` field (RFC 9110 §7.2).
  var authority: String {
    let name: String = host.contains(":") ? "[\(host)]" : host
    return port == (isSecure ? 443 : 80) ? name : "\(name):\(port)"
  }

  /// Scheme, host and port. It identifies the connection pool and is safe to log.
  var origin: String { (isSecure ? "https://" : "http://") + authority }

  /// An operation's absolute path below this URL's path.
  func path(_ operation: String) -> String {
    var prefix: Substring = target.prefix { $0 != "?" }
    while prefix.hasSuffix("/") { prefix.removeLast() }
    return prefix + operation
  }
}
