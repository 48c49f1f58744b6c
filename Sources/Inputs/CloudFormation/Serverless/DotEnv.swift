// Parses `.env` files as the Serverless Framework does, with the rules of the packages dotenv and dotenv-expand.
import Runtime

final class DotEnv {
  private typealias Bytes = ArraySlice<UInt8>

  private let file: String
  private let expansion: Expansion
  private let lookUp: (String) -> String?
  private var written: OrderedMap<String> = OrderedMap()
  private var expanded: [String: String] = [:]

  /// - Parameter lookUp: the value of a name outside the file. In a reference, it wins over the file's.
  init(file: String, in expansion: Expansion, lookUp: @escaping (String) -> String?) {
    self.file = file
    self.expansion = expansion
    self.lookUp = lookUp
    let lines: [Substring] = (expansion.readText(file) ?? "").split(omittingEmptySubsequences: false) {
      $0 == "\n" || $0 == "\r\n" || $0 == "\r"
    }
    var rest: Bytes = Bytes(lines.joined(separator: "\n").utf8)
    while !rest.isEmpty {
      if let name = DotEnv.takeName(&rest) { written.set(name, DotEnv.takeValue(&rest)) }
      rest = rest.drop { $0 != 0x0A }.dropFirst()
    }
  }

  /// In the file's order, with references replaced.
  func assignments() -> [(name: String, value: String)] { written.entries.map { ($0.name, value(of: $0.name) ?? "") } }

  // MARK: Assignments

  /// Takes `NAME=`, `export NAME=` or `NAME: `.
  private static func takeName(_ rest: inout Bytes) -> String? {
    let head: Bytes = rest.prefix { !"=:\n".utf8.contains($0) }
    rest.removeFirst(head.count)
    let words: [Substring] = text(head).split(whereSeparator: \.isWhitespace)
    guard take("=", &rest) || take(": ", &rest), words.count == 1 || words.dropLast() == ["export"] else { return nil }
    let name: String = String(words[words.count - 1])
    return name.isWord(allowing: "_") ? name : nil
  }

  private static func takeValue(_ rest: inout Bytes) -> String {
    rest = rest.drop(while: isBlank)
    let raw: Bytes = quoted(rest) ?? rest.prefix { !"#\n".utf8.contains($0) }
    rest.removeFirst(raw.count)
    let value: String = text(raw).trimmed
    guard let quote = value.first, "'\"`".contains(quote), value.dropFirst().last == quote else { return value }
    let content: String = String(value.dropFirst().dropLast())
    return quote == "\"" ? content.replacingAll("\\n", with: "\n").replacingAll("\\r", with: "\r") : content
  }

  /// A value with its quotes, which may span lines. Only a comment may follow it.
  private static func quoted(_ rest: Bytes) -> Bytes? {
    guard let quote = rest.first, "'\"`".utf8.contains(quote),
      let end = rest.indices.dropFirst().first(where: { rest[$0] == quote && rest[$0 - 1] != UInt8(ascii: "\\") })
    else { return nil }
    let next: UInt8 = rest[(end + 1)...].first { !isBlank($0) } ?? 0x0A
    return "#\n".utf8.contains(next) ? rest[...end] : nil
  }

  // MARK: References

  private func value(of name: String) -> String? {
    if let known = expanded[name] { return known }
    guard let text = written[name] else { return nil }
    // This ends a cycle.
    expanded[name] = ""
    var rest: Bytes = Bytes(text.utf8)
    let result: String = expand(&rest, of: name, isInBraces: false)
    expanded[name] = result
    return result
  }

  /// Quotes do not prevent a reference; only `\$` does.
  private func expand(_ rest: inout Bytes, of owner: String, isInBraces: Bool) -> String {
    var result: Bytes = []
    while !rest.isEmpty, !expansion.isRefused {
      if isInBraces, DotEnv.take("}", &rest) { break }
      if DotEnv.take("\\$", &rest) {
        result += "$".utf8
      } else if DotEnv.take("$", &rest) {
        let found: String = expansion.descend(at: nil) { reference(&rest, of: owner) } ?? ""
        if expansion.charge(found.utf8.count, at: nil) { result += found.utf8 }
      } else {
        result.append(rest.removeFirst())
      }
    }
    return DotEnv.text(result)
  }

  /// Takes what follows a `$`: `NAME`, `{NAME}`, `{NAME:-DEFAULT}` or `{NAME:+ALTERNATIVE}`. Anything else stays as it is.
  private func reference(_ rest: inout Bytes, of owner: String) -> String {
    var ahead: Bytes = rest
    let hasBraces: Bool = DotEnv.take("{", &ahead)
    let name: String = DotEnv.text(ahead.prefix { DotEnv.text([$0]).isWord(allowing: "_") })
    ahead.removeFirst(name.utf8.count)
    let sign: String? = hasBraces ? ["}", ":-", "-", ":+", "+"].first { DotEnv.take($0, &ahead) } : "}"
    guard let sign, !name.isEmpty else { return "$" }
    rest = ahead
    let found: String? = lookUp(name) ?? value(of: name)
    if sign == "}" {
      // The name is not shown, because it may be part of a password.
      let problem: String = "\(Shown.text(owner)) in \(Shown.text(file)) refers to a variable that is not set"
      if found == nil { expansion.warn(at: nil, "\(problem); write a literal dollar sign as \\$") }
      return found ?? ""
    }
    let other: String = expand(&rest, of: owner, isInBraces: true)
    guard let found, !found.isEmpty else { return sign.hasSuffix("-") ? other : "" }
    return sign.hasSuffix("-") ? found : other
  }

  private static func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 }
  private static func text(_ bytes: Bytes) -> String { String(decoding: bytes, as: UTF8.self) }

  private static func take(_ token: String, _ rest: inout Bytes) -> Bool {
    guard rest.starts(with: token.utf8) else { return false }
    rest.removeFirst(token.utf8.count)
    return true
  }
}
