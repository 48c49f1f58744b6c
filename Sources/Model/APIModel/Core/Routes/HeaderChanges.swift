// `request_headers` and `response_headers` of a route, as values.
import Runtime

/// Headers are removed first, then set, then added.
public struct HeaderChanges: Hashable, Sendable {
  /// Framing and hop-by-hop fields (RFC 9110 §7.6.1, RFC 9112 §6), which only the engine may set.
  public static let ownFields: Set<String> = [
    "connection", "content-length", "keep-alive", "proxy-connection", "te", "trailer", "transfer-encoding", "upgrade",
  ]

  /// The most rules in one section of the configuration.
  public static let rulesMax: Int = 32

  public struct Header: Hashable, Sendable {
    public var name: String
    public var value: HeaderValue

    public init(name: String, value: HeaderValue) { (self.name, self.value) = (name, value) }
  }

  /// Replaces all headers of the name.
  public var set: [Header]
  public var add: [Header]
  /// A name that ends in `*` is a prefix.
  public var remove: [String]

  public init(set: [Header] = [], add: [Header] = [], remove: [String] = []) { (self.set, self.add, self.remove) = (set, add, remove) }

  public var isEmpty: Bool { self.set.isEmpty && add.isEmpty && remove.isEmpty }

  /// The API's rules followed by these: what these remove or set, the API's no longer set or add.
  public func applied(after api: HeaderChanges) -> HeaderChanges {
    func survives(_ header: Header) -> Bool { !(remove + self.set.map(\.name)).contains { HeaderChanges.covers($0, header.name) } }
    return HeaderChanges(set: api.set.filter(survives) + self.set, add: api.add.filter(survives) + add, remove: api.remove + remove)
  }

  /// Whether an entry of `remove` matches a header name.
  public static func covers(_ pattern: String, _ name: String) -> Bool {
    pattern.hasSuffix("*") ? name.lowercased().hasPrefix(pattern.lowercased().dropLast()) : pattern.lowercased() == name.lowercased()
  }
}

/// A header value in which `$context` variables are replaced.
public struct HeaderValue: Hashable, Sendable {
  /// The longest configured value.
  public static let bytesMax: Int = 4096

  public enum Piece: Hashable, Sendable {
    case text([UInt8])
    case variable(ContextVariable)
  }

  public let text: String
  public let pieces: [Piece]

  public init(_ text: String) throws(RouteRuleError) {
    guard text.utf8.count <= HeaderValue.bytesMax else { throw RouteRuleError("is longer than \(HeaderValue.bytesMax) bytes") }
    var parts = text.split(separator: "$context.", omittingEmptySubsequences: false).map { Array($0.utf8) }
    var pieces: [Piece] = [.text(parts.removeFirst())]
    for part in parts {
      var name = part.prefix(while: HeaderValue.isNameByte)
      // Claims have names such as `cognito:groups`.
      if name.starts(with: "authorizer.".utf8) { name = part.prefix { HeaderValue.isNameByte($0) || ":-".utf8.contains($0) } }
      while let last = name.last, ".:-".utf8.contains(last) { name.removeLast() }
      pieces += [.variable(try HeaderValue.variable(String(decoding: name, as: UTF8.self))), .text(Array(part[name.count...]))]
    }
    (self.text, self.pieces) = (text, pieces)
  }

  /// A value without variables, whatever it contains.
  public init(literal text: String) { (self.text, pieces) = (text, [.text(Array(text.utf8))]) }

  private static func isNameByte(_ byte: UInt8) -> Bool {
    MappingSource.isVariable(String(UnicodeScalar(byte))) || ".-".utf8.contains(byte)
  }

  private static func variable(_ name: String) throws(RouteRuleError) -> ContextVariable {
    guard let variable = ContextVariable(name),
      variable.key != nil || name.hasPrefix("authorizer.") || name.hasPrefix("identity.clientCert.")
    else {
      throw RouteRuleError(
        "`$context.\(Shown.text(name))` is not a variable of the request; examples are `$context.requestId`, "
          + "`$context.identity.sourceIp` and `$context.authorizer.claims.sub`")
    }
    return variable
  }
}
