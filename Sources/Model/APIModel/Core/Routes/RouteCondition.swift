// The conditions of a route entry (`when`) or of a domain's routing rule.

/// A case-sensitive value, with an optional `*` at its start, its end or both (API Gateway developer guide, "Routing rules").
public struct ValuePattern: Hashable, Sendable {
  public let text: String
  public let literal: [UInt8]
  public let isOpenAtStart: Bool
  public let isOpenAtEnd: Bool
  /// If set, it decides instead of `literal`.
  public private(set) var expression: RoutePattern?

  /// A value in which `*` is an ordinary character.
  public init(exactly text: String) { (self.text, literal, isOpenAtStart, isOpenAtEnd) = (text, Array(text.utf8), false, false) }

  public init(matching expression: RoutePattern) {
    self.init(exactly: expression.text)
    self.expression = expression
  }

  public init(_ text: String) {
    self.text = text
    (isOpenAtStart, isOpenAtEnd) = (text.utf8.first == UInt8(ascii: "*"), text.utf8.last == UInt8(ascii: "*"))
    literal = Array(text.utf8.dropFirst(isOpenAtStart ? 1 : 0).dropLast(isOpenAtEnd ? 1 : 0))
  }
}

/// All conditions must hold. One holds if any header or query parameter of its name matches.
public struct RouteCondition: Hashable, Sendable {
  public struct Test: Hashable, Sendable {
    public let name: String
    public let pattern: ValuePattern
    public let nameBytes: [UInt8]

    public init(_ name: String, _ pattern: ValuePattern) { (self.name, self.pattern, nameBytes) = (name, pattern, Array(name.utf8)) }
  }

  /// Names are in lower case.
  public let headers: [Test]
  /// Names and values are compared after decoding.
  public let query: [Test]
  public let cookies: [Test]

  public init(headers: [(name: String, value: String)], query: [(name: String, value: String)] = []) {
    self.init(
      headerTests: headers.map { Test($0.name, ValuePattern($0.value)) }, queryTests: query.map { Test($0.name, ValuePattern($0.value)) })
  }

  public init(headerTests: [Test] = [], queryTests: [Test] = [], cookieTests: [Test] = []) {
    (headers, query, cookies) = (headerTests.map { Test($0.name.lowercased(), $0.pattern) }, queryTests, cookieTests)
  }

  public var summary: String {
    let tests: [String] = headers.map { "\($0.name): \($0.pattern.text)" } + query.map { "?\($0.name)=\($0.pattern.text)" }
    return (tests + cookies.map { "cookie \($0.name)=\($0.pattern.text)" }).joined(separator: " and ")
  }

  /// Whether it holds for every request for which `other` holds.
  public func includes(_ other: RouteCondition) -> Bool {
    func includes(_ own: [Test], _ others: [Test]) -> Bool {
      own.allSatisfy { test in others.contains { $0 == test || $0.name == test.name && test.pattern.text == "*" } }
    }
    return includes(headers, other.headers) && includes(query, other.query) && includes(cookies, other.cookies)
  }
}
