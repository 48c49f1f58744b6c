// Hides secrets in what operators are shown: values whose names `SecretName` matches, and known values wherever they were substituted.
import Runtime

public struct SecretMask: Sendable {
  public static let hidden: String = "***"
  /// A shorter value, such as `true` or `prod`, occurs in unrelated text. It is hidden only under its name.
  public static let valueBytesMin: Int = 6
  /// How `Shown.text` ends a text that it has cut.
  private static let ellipsis: [UInt8] = Array("…".utf8)
  private static let cutBytesMin: Int = 3

  /// In lower case, by their first byte.
  private var values: [UInt8: Set<[UInt8]>] = [:]

  public init(_ secrets: [String] = []) { add(secrets) }

  public mutating func add(_ secrets: [String]) {
    for secret in secrets where secret.utf8.count >= SecretMask.valueBytesMin {
      let bytes: [UInt8] = secret.utf8.map(SecretMask.lower)
      values[bytes[0], default: []].insert(bytes)
    }
  }

  /// The value of a header, a parameter or a variable.
  public func value(_ value: String, named name: String) -> String { SecretName.matches(name) ? SecretMask.hidden : text(value) }

  /// Hides the known values, also if they are percent-encoded or escaped for JSON, and the credentials in URLs.
  public func text(_ text: String) -> String {
    let bytes: [UInt8] = hidingValues(Array(text.utf8))
    return String(decoding: SecretMask.hidingParameters(SecretMask.hidingUserInfo(bytes)), as: UTF8.self)
  }

  /// Applies `text` to every string and number.
  public func json(_ value: JSONValue) -> JSONValue {
    switch value {
    case .string(let string): .string(text(string))
    case .number(let number): text(number) == number ? value : .string(SecretMask.hidden)
    case .array(let items): .array(items.map(json))
    case .object(let members): .object(members.map { JSONMember($0.name, json($0.value)) })
    case .null, .bool: value
    }
  }

  /// Like `json`, and also hides the members of a function's event that have secret names.
  public func event(_ value: JSONValue, named name: String = "") -> JSONValue {
    switch value {
    case .string(let query) where name == "rawQueryString": .string(String(text("?" + query).dropFirst()))
    case .string(let string): .string(name == "routeKey" ? string : self.value(string, named: name))
    case .array(let items): .array(items.map { event($0, named: name) })
    case .object(let members): .object(members.map { JSONMember($0.name, event($0.value, named: $0.name)) })
    case .null, .bool, .number: json(value)
    }
  }

  // MARK: known values

  private func hidingValues(_ text: [UInt8]) -> [UInt8] {
    if values.isEmpty { return text }
    var result: [UInt8] = []
    // Secrets may overlap, so every position is tried.
    var hiddenEnd: Int = 0
    for start in text.indices {
      var end: Int = start
      for decodes in [false, true] {
        for secret in values[SecretMask.character(text, at: start, decodes: decodes).byte] ?? [] {
          end = max(end, SecretMask.end(of: secret, in: text, from: start, decodes: decodes) ?? start)
        }
      }
      if start >= hiddenEnd { result += end > start ? Array(SecretMask.hidden.utf8) : [text[start]] }
      hiddenEnd = max(hiddenEnd, end)
    }
    return result
  }

  /// Nil unless the secret starts at `start`, whole or up to the point where the text was cut.
  private static func end(of secret: [UInt8], in text: [UInt8], from start: Int, decodes: Bool) -> Int? {
    var position: Int = start
    for (count, wanted) in secret.enumerated() {
      guard position < text.count else { return nil }
      let (byte, length): (UInt8, Int) = character(text, at: position, decodes: decodes)
      guard byte == wanted || wanted == UInt8(ascii: " ") && byte == UInt8(ascii: "+") else {
        return count >= cutBytesMin && text[position...].starts(with: ellipsis) ? position : nil
      }
      position += length
    }
    return position
  }

  /// The byte at a position in lower case, and the length of its spelling.
  private static func character(_ text: [UInt8], at index: Int, decodes: Bool) -> (byte: UInt8, length: Int) {
    if decodes, text[index] == UInt8(ascii: "%"), index + 2 < text.count, let high = PercentEncoding.digit(text[index + 1]),
      let low = PercentEncoding.digit(text[index + 2])
    {
      return (lower(high << 4 | low), 3)
    }
    if decodes, text[index] == UInt8(ascii: "\\"), index + 1 < text.count {
      return (text[index + 1] == UInt8(ascii: "n") ? 0x0A : lower(text[index + 1]), 2)
    }
    return (lower(text[index]), 1)
  }

  private static func lower(_ byte: UInt8) -> UInt8 { (0x41...0x5A).contains(byte) ? byte | 0x20 : byte }

  // MARK: URLs

  private static func endsURL(_ byte: UInt8) -> Bool { byte <= 0x20 || byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "#") }

  /// RFC 3986 §3.2.1.
  private static func hidingUserInfo(_ text: [UInt8]) -> [UInt8] {
    var (result, rest): ([UInt8], ArraySlice<UInt8>) = ([], text[...])
    while let byte = rest.popFirst() {
      result.append(byte)
      guard byte == UInt8(ascii: "/"), result.suffix(3).elementsEqual("://".utf8) else { continue }
      let authority: ArraySlice<UInt8> = rest.prefix { !endsURL($0) && !"/?".utf8.contains($0) }
      guard let at = authority.lastIndex(of: UInt8(ascii: "@")) else { continue }
      result += hidden.utf8
      rest = rest[at...]
    }
    return result
  }

  /// The values of query parameters with secret names.
  private static func hidingParameters(_ text: [UInt8]) -> [UInt8] {
    var (result, rest): ([UInt8], ArraySlice<UInt8>) = ([], text[...])
    while let byte = rest.popFirst() {
      result.append(byte)
      guard "?&".utf8.contains(byte) else { continue }
      let name: ArraySlice<UInt8> = rest.prefix { !endsURL($0) && !"=?&".utf8.contains($0) }
      guard rest[name.endIndex...].first == UInt8(ascii: "="), SecretName.matches(String(decoding: name, as: UTF8.self)) else { continue }
      result += name
      result += "=\(hidden)".utf8
      rest = rest[name.endIndex...].drop { !endsURL($0) && $0 != UInt8(ascii: "&") }
    }
    return result
  }
}

extension RouteCondition {
  /// `summary` without the values that have secret names.
  public var maskedSummary: String {
    func shown(_ test: Test) -> String { SecretMask().value(test.pattern.text, named: test.name) }
    let tests: [String] = headers.map { "\($0.name): \(shown($0))" } + query.map { "?\($0.name)=\(shown($0))" }
    return (tests + cookies.map { "cookie \($0.name)=\(shown($0))" }).joined(separator: " and ")
  }
}
