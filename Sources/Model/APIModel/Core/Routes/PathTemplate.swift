// The target of a rewrite or a redirect, such as `/v1/{rest}`, compiled against the route key that names its parameters.
import Runtime

/// Why a rule of a route cannot be used.
public struct RouteRuleError: Error, Equatable, Sendable {
  public let message: String

  public init(_ message: String) { self.message = message }
}

/// A parameter is copied as the client encoded it, and cannot leave the part of the URL that it is in. The request's query is appended.
public struct PathTemplate: Hashable, Sendable {
  public static let bytesMax: Int = 2048
  /// The most bytes that the parameters of one request may expand to.
  private static let expansionMax: Int = 96 << 10
  /// In `code`, a byte with this bit is a parameter. Its low six bits are the index of its segment in the request's path.
  @inlinable public static var parameterBit: UInt8 { 0x80 }
  /// The parameter takes the rest of the path.
  @inlinable public static var greedyBit: UInt8 { 0x40 }

  public let text: String
  /// The text, with one byte for each parameter.
  public let code: [UInt8]
  public let parameterCount: Int
  /// Whether slashes at the edges of parameters could leave a dot of the template on its own, as in `{name}.{type}`.
  public let mayMakeDotSegment: Bool

  /// The longest request path that it accepts. Escaping can triple a parameter.
  public var pathBytesMax: Int { parameterCount == 0 ? .max : PathTemplate.expansionMax / (3 * parameterCount) }

  /// - Parameter allowsURL: whether it may have a scheme, a host and a fragment.
  public init(_ text: String, for key: RouteKey, allowsURL: Bool) throws(RouteRuleError) {
    guard text.utf8.count <= PathTemplate.bytesMax else { throw RouteRuleError("is longer than \(PathTemplate.bytesMax) bytes") }
    guard text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && $0 != UInt8(ascii: "\\") }) else {
      throw RouteRuleError("may contain only visible ASCII without `\\`; percent-encode the rest")
    }
    self.text = text
    code = try PathTemplate.compile(text, key)
    parameterCount = code.count { $0 >= PathTemplate.parameterBit }
    let withSlashes = code.prefix { !"?#".utf8.contains($0) }.map { $0 >= PathTemplate.parameterBit ? UInt8(ascii: "/") : $0 }
    mayMakeDotSegment = withSlashes.withUnsafeBufferPointer(PercentEncoding.hasDotSegment)
    try checkForm(allowsURL: allowsURL)
  }

  private static func compile(_ text: String, _ key: RouteKey) throws(RouteRuleError) -> [UInt8] {
    var parameters: [(name: String, code: UInt8)] = []
    for (index, segment) in key.segments.enumerated() {
      switch segment {
      case .literal: break
      case .parameter(let name): parameters.append((name, parameterBit | UInt8(index)))
      case .greedy(let name): parameters.append((name, parameterBit | greedyBit | UInt8(index)))
      }
    }
    var (code, rest): ([UInt8], Substring) = ([], text[...])
    while let open = rest.firstIndex(where: { $0 == "{" || $0 == "}" }) {
      guard rest[open] == "{", let close = rest[open...].firstIndex(of: "}") else {
        throw RouteRuleError("has an unmatched brace; write a parameter as `{name}`")
      }
      let written = rest[open..<close].dropFirst()
      let name = written.hasSuffix("+") ? written.dropLast() : written
      guard let parameter = parameters.first(where: { $0.name == name }) else {
        let known = parameters.isEmpty ? "it has none" : "it has " + parameters.map { "`{\($0.name)}`" }.joined(separator: ", ")
        throw RouteRuleError("`{\(Shown.text(String(written)))}` is not a parameter of the route `\(key.text)`; \(known)")
      }
      code += Array(rest[..<open].utf8) + [parameter.code]
      rest = rest[close...].dropFirst()
    }
    return code + rest.utf8
  }

  private func checkForm(allowsURL: Bool) throws(RouteRuleError) {
    var path = code[...]
    if allowsURL, let scheme = ["http://", "https://"].first(where: text.hasPrefix) {
      let host = path.dropFirst(scheme.utf8.count).prefix { !"/?#".utf8.contains($0) }
      guard !host.isEmpty, host.allSatisfy({ $0 < PathTemplate.parameterBit }) else {
        throw RouteRuleError("needs a fixed host; a parameter may stand only after the `/` that follows it")
      }
      path = path[host.endIndex...]
    } else if !text.hasPrefix("/") || text.hasPrefix("//") {
      throw RouteRuleError(allowsURL ? "must start with one `/`, `http://` or `https://`" : "must be a path that starts with one `/`")
    }
    if !allowsURL && text.contains("#") { throw RouteRuleError("cannot contain `#`; percent-encode it") }
    guard PercentEncoding.decodedStrictly(code[...]) != nil else { throw RouteRuleError("has a `%` without two hexadecimal digits") }
    // A parameter adds nothing to a segment if it is empty, and some servers ignore everything from a semicolon on.
    let worstCase = path.prefix { !"?#".utf8.contains($0) }.map { $0 >= PathTemplate.parameterBit ? UInt8(ascii: ";") : $0 }
    if worstCase.withUnsafeBufferPointer(PercentEncoding.hasDotSegment) {
      throw RouteRuleError("has a segment that is or could become `.` or `..`")
    }
  }
}
