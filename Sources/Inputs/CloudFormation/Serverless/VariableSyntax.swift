// Splits the text of a `serverless.yml` value into literal parts and variables such as `${opt:stage, 'dev'}`.

enum VariableSyntax {
  enum Part: Equatable {
    case text(String)
    /// The alternatives between the commas. Each may contain further variables.
    case variable([String])
  }

  /// One alternative: `name(argument):address`.
  struct Source {
    let name: String
    let argument: String
    let address: String

    init(_ text: String) {
      name = String(text.prefix { $0 != ":" && $0 != "(" })
      var rest: Substring = text.dropFirst(name.count)
      let inside: Substring = rest.first == "(" ? rest.dropFirst().prefix { $0 != ")" } : ""
      if rest.first == "(" { rest = rest.dropFirst(inside.count + 2) }
      (argument, address) = (VariableSyntax.unquoted(String(inside).trimmed), VariableSyntax.unquoted(String(rest.dropFirst()).trimmed))
    }
  }

  /// Nil if a variable is not closed.
  /// - Parameter hasDoubleBraces: variables are written `${{opt:stage}}`, and `${...}` is text.
  static func parts(of text: String, hasDoubleBraces: Bool) -> [Part]? {
    let opening: String = hasDoubleBraces ? "${{" : "${"
    let closing: String = hasDoubleBraces ? "}}" : "}"
    let bytes: [UInt8] = Array(text.utf8)
    var (parts, literal, cursor): ([Part], [UInt8], Int) = ([], [], 0)
    while cursor < bytes.count {
      let isStart: Bool = bytes[cursor] == UInt8(ascii: "$") && startsVariable(bytes[cursor...], with: opening)
      guard isStart, literal.last != UInt8(ascii: "\\") else {
        if isStart { literal.removeLast() }
        literal.append(bytes[cursor])
        cursor += 1
        continue
      }
      guard let (alternatives, end) = variable(in: bytes, from: cursor + opening.count) else { return nil }
      guard bytes[end...].starts(with: closing.utf8) else { return nil }
      parts += [.text(String(decoding: literal, as: UTF8.self)), .variable(alternatives)]
      (literal, cursor) = ([], end + closing.count)
    }
    return (parts + [.text(String(decoding: literal, as: UTF8.self))]).filter { $0 != .text("") }
  }

  static func unquoted(_ text: String) -> String {
    text.count > 1 && text.first == text.last && (text.first == "'" || text.first == "\"") ? String(text.dropFirst().dropLast()) : text
  }

  /// `${AWS::Region}`, `${Table.Arn}` and `${input.json('$')}` belong to CloudFormation and to mapping templates.
  private static func startsVariable(_ bytes: ArraySlice<UInt8>, with opening: String) -> Bool {
    guard bytes.starts(with: opening.utf8) else { return false }
    let head: Substring = String(decoding: bytes.dropFirst(opening.count).prefix(48), as: UTF8.self).drop(while: \.isWhitespace)
    let name: Substring = head.prefix { $0.isLetter || $0.isNumber }
    let rest: Substring = head.dropFirst(name.count)
    if name == "ssm" || name == "cf", rest.hasPrefix(".") { return true }
    return name.first?.isLowercase == true && (rest.hasPrefix("(") || rest.hasPrefix(":") && !rest.hasPrefix("::"))
  }

  private static func variable(in bytes: [UInt8], from start: Int) -> (alternatives: [String], end: Int)? {
    var (alternatives, first, depth): ([String], Int, Int) = ([], start, 0)
    var quote: Unicode.Scalar?
    for index in start..<bytes.count {
      let character: Unicode.Scalar = Unicode.Scalar(bytes[index])
      if let open = quote {
        if character == open { quote = nil }
      } else if character == "'" || character == "\"" {
        quote = character
      } else if depth == 0, character == "," || character == "}" {
        alternatives.append(String(decoding: bytes[first..<index], as: UTF8.self).trimmed)
        if character == "}" { return (alternatives, index) }
        first = index + 1
      } else {
        depth += character == "{" || character == "(" ? 1 : character == "}" || character == ")" ? -1 : 0
      }
    }
    return nil
  }
}
