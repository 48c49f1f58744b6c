// A string of a policy with its variables, such as `${aws:username}` (IAM user guide, "IAM policy elements: Variables and tags").

struct PolicyText: Sendable {
  private enum Part: Sendable {
    case elements([WildcardPattern.Element])
    case variable(ConditionKey, fallback: String?)
  }

  private let parts: [Part]

  /// - Parameters:
  ///   - hasWildcards: whether `*` and `?` are special.
  ///   - hasVariables: false for policies older than version 2012-10-17, where `${` is ordinary text.
  init(_ text: String, hasWildcards: Bool, hasVariables: Bool, at path: [String]) throws(PolicyError) {
    var parts: [Part] = []
    var elements: [WildcardPattern.Element] = []
    var rest: ArraySlice<UInt8> = Array(text.utf8)[...]
    while let byte = rest.popFirst() {
      guard hasVariables, byte == UInt8(ascii: "$"), rest.first == UInt8(ascii: "{") else {
        elements.append(hasWildcards ? WildcardPattern.element(byte) : .byte(byte))
        continue
      }
      guard let end = rest.firstIndex(of: UInt8(ascii: "}")) else { throw PolicyError(path, "a policy variable has no closing brace") }
      let name: ArraySlice<UInt8> = rest[(rest.startIndex + 1)..<end]
      rest = rest[(end + 1)...]
      if name.count == 1, let escaped = name.first, "*?$".utf8.contains(escaped) {
        elements.append(.byte(escaped))
      } else {
        parts += [.elements(elements), try PolicyText.variable(String(decoding: name, as: UTF8.self), at: path)]
        elements = []
      }
    }
    self.parts = parts + [.elements(elements)]
  }

  /// Reads `key` or `key, 'default'`.
  private static func variable(_ text: String, at path: [String]) throws(PolicyError) -> Part {
    let name: Substring = text.prefix { $0 != "," }
    let key: ConditionKey = try ConditionKey(name.filter { $0 != " " }, at: path)
    guard name.endIndex < text.endIndex else { return .variable(key, fallback: nil) }
    let quoted: Substring = text[name.endIndex...].dropFirst().drop { $0 == " " }
    guard quoted.count >= 2, quoted.first == "'", quoted.last == "'" else {
      throw PolicyError(path, "the default of a policy variable must be in single quotes")
    }
    return .variable(key, fallback: String(quoted.dropFirst().dropLast()))
  }

  /// The elements, if the text has no variables.
  var constant: [WildcardPattern.Element]? { if parts.count == 1, case .elements(let elements) = parts[0] { elements } else { nil } }

  /// The elements with the variables filled in as literal text. Nil if a variable has no value; such a text matches nothing.
  func resolved(for request: PolicyRequest) -> [WildcardPattern.Element]? {
    var result: [WildcardPattern.Element] = []
    for part in parts {
      switch part {
      case .elements(let elements): result += elements
      case .variable(let key, let fallback):
        guard let value = key.value(in: request) ?? fallback else { return nil }
        result += value.utf8.map { .byte($0) }
      }
    }
    return result
  }
}

/// A pattern that is compiled once, or for each request if it has variables.
enum PolicyPattern: Sendable {
  case text(WildcardPattern)
  case arn(ARNPattern)
  case variable(PolicyText, isARN: Bool, ignoresCase: Bool)

  init(_ text: PolicyText, isARN: Bool, ignoresCase: Bool = false) {
    self = text.constant.map { PolicyPattern($0, isARN, ignoresCase) } ?? .variable(text, isARN: isARN, ignoresCase: ignoresCase)
  }

  private init(_ elements: [WildcardPattern.Element], _ isARN: Bool, _ ignoresCase: Bool) {
    guard ignoresCase else {
      self = isARN ? .arn(ARNPattern(elements)) : .text(WildcardPattern(elements))
      return
    }
    let bytes: [UInt8] = elements.compactMap { if case .byte(let byte) = $0 { byte } else { nil } }
    self = .text(WildcardPattern(String(decoding: bytes, as: UTF8.self).lowercased().utf8.map { .byte($0) }))
  }

  /// - Parameter text: in lower case if the pattern ignores case.
  func matches(_ text: UnsafeBufferPointer<UInt8>, for request: PolicyRequest) -> Bool {
    switch self {
    case .text(let pattern): pattern.matches(text)
    case .arn(let pattern): pattern.matches(text)
    case .variable(let source, let isARN, let ignoresCase):
      source.resolved(for: request).map { PolicyPattern($0, isARN, ignoresCase).matches(text, for: request) } ?? false
    }
  }
}
