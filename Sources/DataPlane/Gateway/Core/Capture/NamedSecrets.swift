// Finds the values that have secret names in JSON, in JSON within JSON strings, and in forms. The text may be cut off anywhere.
import APIModel
import Runtime

struct NamedSecrets: Sendable {
  /// Secret in addition to what `SecretName` matches. In lower case.
  let identityNames: Set<String>
  private let quote: UInt8 = UInt8(ascii: "\"")
  private let apostrophe: UInt8 = UInt8(ascii: "'")
  private let backslash: UInt8 = UInt8(ascii: "\\")

  func isSecret(_ name: String) -> Bool {
    name == "cookies" || name == "identitySource" || SecretName.matches(name) || identityNames.contains(name.lowercased())
  }

  func hiding(_ text: [UInt8]) -> [UInt8] {
    var (result, next): ([UInt8], Int) = ([], 0)
    for range in ranges(in: text) {
      result += text[next..<range.lowerBound] + SecretMask.hidden.utf8
      next = range.upperBound
    }
    return result + text[next...]
  }

  func values(in text: [UInt8]) -> [String] { ranges(in: text).map { String(decoding: text[$0], as: UTF8.self) } }

  private func ranges(in text: [UInt8]) -> [Range<Int>] {
    var (found, rest): ([Range<Int>], ArraySlice<UInt8>) = ([], text[...])
    while !rest.isEmpty {
      rest = rest.drop { !PercentEncoding.isUnreserved($0) }
      let word: ArraySlice<UInt8> = rest.prefix(while: PercentEncoding.isUnreserved)
      rest = rest[word.endIndex...].drop { $0 == backslash || $0 == quote || $0 == apostrophe }
      if word.elementsEqual("Bearer".utf8), rest.first == 0x20, case let token = rest.dropFirst().prefix(while: { !endsBareValue($0) }),
        token.count >= 8
      {
        found.append(token.indices)
        rest = rest[token.endIndex...]
        continue
      }
      let isQuoted: Bool = rest.startIndex > word.endIndex
      if isQuoted { rest = rest.drop(while: isSpace) }
      guard rest.first == UInt8(ascii: isQuoted ? ":" : "=") else { continue }
      rest = rest.dropFirst().drop(while: isSpace)
      let name: String = String(decoding: word, as: UTF8.self)
      if name == "body" {
        if let range = base64(in: rest) {
          found.append(range)
          rest = rest[range.upperBound...]
        }
      } else if name != "routeKey", isSecret(name) {
        found += takeValues(from: &rest).filter { !$0.isEmpty }
      }
    }
    return found
  }

  private func isSpace(_ byte: UInt8) -> Bool { byte <= 0x20 }

  /// An event has a form in Base64, where no name can be seen.
  private func base64(in text: ArraySlice<UInt8>) -> Range<Int>? {
    guard let mark = text.first, mark == quote || mark == apostrophe else { return nil }
    let digits: ArraySlice<UInt8> = text.dropFirst().prefix { Base64Text.isDigit($0) || $0 == UInt8(ascii: "=") }
    return digits.count >= 8 && text[digits.endIndex...].first ?? mark == mark ? digits.indices : nil
  }

  /// One value, or all strings and numbers within an array or an object.
  private func takeValues(from rest: inout ArraySlice<UInt8>) -> [Range<Int>] {
    if let string = takeString(from: &rest) { return [string] }
    if ["null", "true", "false"].contains(where: { rest.starts(with: $0.utf8) }) && isLiteral(rest) {
      return []
    }
    guard rest.first == UInt8(ascii: "[") || rest.first == UInt8(ascii: "{") else {
      let value: ArraySlice<UInt8> = rest.prefix { !endsBareValue($0) }
      rest = rest[value.endIndex...]
      return [value.indices]
    }
    var (values, depth): ([Range<Int>], Int) = ([], 0)
    repeat {
      if let string = takeString(from: &rest) {
        if rest.first != UInt8(ascii: ":") { values.append(string) }
      } else if case let digits = rest.prefix(while: { (0x30...0x39).contains($0) }), !digits.isEmpty {
        values.append(digits.indices)
        rest = rest[digits.endIndex...]
      } else if rest.first == backslash {
        rest = rest.drop { $0 == backslash }
      } else if let byte = rest.popFirst() {
        depth += "[{".utf8.contains(byte) ? 1 : "]}".utf8.contains(byte) ? -1 : 0
      }
    } while depth > 0 && !rest.isEmpty
    return values
  }

  private func isLiteral(_ text: ArraySlice<UInt8>) -> Bool { text.prefix(6).prefix { !endsBareValue($0) }.count < 6 }

  private func endsBareValue(_ byte: UInt8) -> Bool { isSpace(byte) || "&,}\"\\".utf8.contains(byte) }

  /// In JSON within a JSON string, the quotes have `depth` backslashes before them, and a backslash of the value takes `2 * depth + 2`.
  private func takeString(from rest: inout ArraySlice<UInt8>) -> Range<Int>? {
    let depth: Int = rest.prefix { $0 == backslash }.count
    guard let mark = rest.dropFirst(depth).first, mark == quote || mark == apostrophe else { return nil }
    rest = rest.dropFirst(depth + 1)
    let start: Int = rest.startIndex
    var backslashes: Int = 0
    while let byte = rest.popFirst() {
      if byte == mark && backslashes % (2 * depth + 2) == depth { return start..<(rest.startIndex - 1 - depth) }
      backslashes = byte == backslash ? backslashes + 1 : 0
    }
    return start..<rest.endIndex
  }
}
