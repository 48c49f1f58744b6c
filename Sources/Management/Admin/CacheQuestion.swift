// Parses `/cache?url=` and `/cache?key=`, and formats the entries that were found.
import Cache
import Config
import Gateway
import Proxy
import Runtime

/// Which entries an operator wants to see.
public struct CacheQuestion: Sendable {
  /// Keys that may be asked for at once: one for each way in which routes make them.
  static let keysMax = 64

  public var keys: [[UInt8]]
  /// What variants are chosen by.
  public var request: HeadFields

  /// A request without any field.
  public static let plain = HeadFields(head: [UInt8]("GET / HTTP/1.1\r\n\r\n".utf8))

  /// A request with such fields, `Name: value` each; nil where one is none.
  static func head(_ lines: [String]) -> HeadFields? {
    let areFields = lines.allSatisfy { line in
      guard let colon = line.utf8.firstIndex(of: 0x3A), colon != line.startIndex else { return false }
      return line.utf8[..<colon].allSatisfy(Characters.isToken) && line.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F }
    }
    return areFields ? HeadFields(head: [UInt8](("GET / HTTP/1.1\r\n" + lines.map { $0 + "\r\n" }.joined() + "\r\n").utf8)) : nil
  }

  /// - Parameters:
  ///   - url: `http://host/path?query`.
  ///   - request: its fields are those that belong to keys, and choose among variants.
  ///   - rules: of all routes with a cache.
  ///   - ports: of the listeners, which keys leave away.
  ///   - deployed: knows the keys of OpenAPI documents.
  /// - Returns: nil for what is no URL of HTTP.
  public init?(
    url: String, request: HeadFields = CacheQuestion.plain, rules: [CacheKeyRules], ports: [UInt16], deployed: GatewayApplication? = nil
  ) {
    guard let colon = url.firstIndex(of: ":"), url[colon...].hasPrefix("://") else { return nil }
    let scheme: CacheScheme
    switch url[..<colon].lowercased() {
    case "http": scheme = .http
    case "https": scheme = .https
    default: return nil
    }
    let rest = url[url.index(colon, offsetBy: 3)...].prefix { $0 != "#" }
    let authority = rest.prefix { $0 != "/" && $0 != "?" }
    let target = rest[authority.endIndex...]
    let path = target.prefix { $0 != "?" }
    if authority.isEmpty || authority.contains("@") { return nil }
    self.request = request
    keys = []
    let text = RequestText(
      Array(request.bytes), path: path.isEmpty ? [0x2F] : Array(path.utf8), query: Array(target[path.endIndex...].utf8).dropFirst(),
      host: Array(authority.utf8))
    for (listener, port) in ports.enumerated() {
      let origin = RequestOrigin(
        id: (0, 0), trace: (0, 0), time: WallTime(secondsSinceEpoch: 0), client: "127.0.0.1", port: port, isSecure: scheme == .https)
      for key in deployed?.cacheKeys(text, origin, listener: listener) ?? [] where !keys.contains(key) { keys.append(key) }
    }
    // The first key says who the owner is.
    for rule in (deployed?.cacheRules(text).map { [$0] } ?? []) + rules {
      for port in ports.isEmpty ? [0] : ports {
        let key = CacheKey(
          scheme: scheme, authority: Array(authority.utf8), path: path.isEmpty ? [0x2F] : Array(path.utf8),
          query: Array(target[path.endIndex...].utf8), request: request, rules: rule,
          listenerPort: port)
        if !keys.contains(key.bytes) && keys.count < CacheQuestion.keysMax { keys.append(key.bytes) }
      }
    }
  }

  /// - Parameter hex: a key as an answer has shown it.
  init?(key hex: String, request: HeadFields = CacheQuestion.plain) {
    let digits = Array(hex.utf8)
    guard !digits.isEmpty, digits.count % 2 == 0, digits.count <= 1 << 17 else { return nil }
    var key: [UInt8] = []
    for i in stride(from: 0, to: digits.count, by: 2) {
      guard let high = CacheQuestion.value(digits[i]), let low = CacheQuestion.value(digits[i + 1]) else { return nil }
      key.append(high << 4 | low)
    }
    keys = [key]
    self.request = request
  }

  private static func value(_ c: UInt8) -> UInt8? {
    switch c {
    case 0x30...0x39: c - 0x30
    case 0x41...0x46: c - 0x37
    case 0x61...0x66: c - 0x57
    default: nil
    }
  }

  // MARK: showing

  static func show(_ inspection: CacheInspection, node: String) -> JSONValue {
    .object([
      JSONMember("node", .string(node)), JSONMember("owner", inspection.rank.first.map { .string($0) } ?? .string(node)),
      JSONMember("rank", .array(inspection.rank.map { .string($0) })),
      JSONMember("keys", .array(inspection.keys.map { .string(hex($0)) })),
      JSONMember("entries", .array(inspection.entries.map { show($0) })),
    ])
  }

  private static func show(_ entry: CacheEntryView) -> JSONValue {
    .object([
      JSONMember("tier", .string(entry.tier.rawValue)), JSONMember("key", .string(hex(entry.key))),
      JSONMember("status", JSONValue(entry.status)), JSONMember("body_bytes", JSONValue(entry.bodyBytes)),
      JSONMember("age", JSONValue(entry.age)), JSONMember("ttl", JSONValue(entry.ttl)),
      JSONMember("stale_while_revalidate", JSONValue(entry.staleWhileRevalidate)),
      JSONMember("stale_if_error", JSONValue(entry.staleIfError)), JSONMember("marked_stale", .bool(entry.isMarkedStale)),
      JSONMember("always_validated", .bool(entry.isAlwaysValidated)), JSONMember("tags", JSONValue(entry.tags)),
      JSONMember("head", .array(entry.head.split(whereSeparator: \.isNewline).map { .string(shown($0)) })),
    ])
  }

  private static func shown(_ line: Substring) -> String {
    line.lowercased().hasPrefix("set-cookie:") ? "\(line.prefix(11)) ***" : String(line)
  }

  private static func hex(_ bytes: [UInt8]) -> String {
    let digits = Array("0123456789abcdef".utf8)
    return String(decoding: bytes.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }, as: UTF8.self)
  }
}
