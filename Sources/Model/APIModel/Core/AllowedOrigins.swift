// Matches a request's `Origin` against the origins of CORS settings.
import Runtime

/// A list of origins, compared without regard to case. An entry is `*`, an origin, or an origin with wildcards: `https://*` for any host
/// and port, `https://*.example.com` for subdomains of any depth, and `http://localhost:*` for any port or none.
public struct AllowedOrigins: Sendable {
  private typealias Text = UnsafeRawBufferPointer

  private static var star: UInt8 { UInt8(ascii: "*") }
  private static var colon: UInt8 { UInt8(ascii: ":") }

  /// The entries in lower case, each followed by a line feed. One array, so that a match counts no references.
  private let entries: [UInt8]

  /// An entry with a misplaced wildcard allows no origin.
  public init(_ origins: [String]) {
    let usable: [String] = origins.filter { !AllowedOrigins.hasMisplacedWildcard($0) && !$0.utf8.contains(0x0A) }
    entries = usable.flatMap { $0.utf8.map(ASCII.lowercased) + [0x0A] }
  }

  /// Whether an entry has a `*` that is not the whole entry, the whole host, the host's first label or the port.
  public static func hasMisplacedWildcard(_ entry: String) -> Bool {
    guard entry != "*", entry.utf8.contains(star) else { return false }
    return Array(entry.utf8).withUnsafeBytes { text in
      guard let (scheme, host, port) = parts(text) else { return true }
      let isHostValid: Bool = !host.contains(star) || isWildcard(host) || isSubdomainWildcard(host) && !host.dropFirst().contains(star)
      return scheme.contains(star) || !isHostValid || port.contains(star) && !isWildcard(port)
    }
  }

  public func allows(_ origin: String) -> Bool { Array(origin.utf8).withUnsafeBytes { allows($0) } }

  /// It allocates nothing.
  public func allows(_ origin: UnsafeRawBufferPointer) -> Bool {
    entries.withUnsafeBytes { entries in
      var start: Int = 0
      while let end = entries[start...].firstIndex(of: 0x0A) {
        if AllowedOrigins.matches(Text(rebasing: entries[start..<end]), origin) { return true }
        start = end + 1
      }
      return false
    }
  }

  private static func matches(_ entry: Text, _ origin: Text) -> Bool {
    if isWildcard(entry) || equals(entry, origin) { return true }
    guard entry.contains(star), let wanted = parts(entry), let given = parts(origin), equals(wanted.scheme, given.scheme) else {
      return false
    }
    let allowsAnyPort: Bool = isWildcard(wanted.port) || isWildcard(wanted.host) && wanted.port.isEmpty
    guard allowsAnyPort ? given.port.allSatisfy({ $0 &- 0x30 < 10 }) : equals(wanted.port, given.port) else { return false }
    guard isSubdomainWildcard(wanted.host) else { return isWildcard(wanted.host) || equals(wanted.host, given.host) }
    let labelBytes: Int = given.host.count - (wanted.host.count - 1)
    return labelBytes > 0 && given.host[..<labelBytes].allSatisfy(PercentEncoding.isUnreserved)
      && equals(Text(rebasing: wanted.host[1...]), Text(rebasing: given.host[labelBytes...]))
  }

  /// RFC 6454 §6.2. The port is empty if there is none. Nil without a scheme or a host.
  private static func parts(_ origin: Text) -> (scheme: Text, host: Text, port: Text)? {
    guard let mark = origin.firstIndex(of: colon), mark > 0, origin.count > mark + 3, origin[mark...].starts(with: "://".utf8) else {
      return nil
    }
    let start: Int = mark + 3
    // An IPv6 address has colons inside its brackets.
    let end: Int = origin[(origin[start...].lastIndex(of: UInt8(ascii: "]")) ?? start)...].firstIndex(of: colon) ?? origin.count
    guard end > start else { return nil }
    return (Text(rebasing: origin[..<mark]), Text(rebasing: origin[start..<end]), Text(rebasing: origin[end...].dropFirst()))
  }

  private static func isWildcard(_ text: Text) -> Bool { text.count == 1 && text[0] == star }

  private static func isSubdomainWildcard(_ host: Text) -> Bool { host.count > 2 && host[0] == star && host[1] == UInt8(ascii: ".") }

  private static func equals(_ lower: Text, _ text: Text) -> Bool {
    lower.count == text.count && lower.elementsEqual(text) { $0 == ASCII.lowercased($1) }
  }
}
