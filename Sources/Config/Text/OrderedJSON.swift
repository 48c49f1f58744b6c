// Owns the writing of JSON whose members keep their order. It only writes; reading JSON is Runtime's.

/// A JSON value to be written.
public indirect enum OrderedJSON: Sendable {
  case text(String)
  /// A number as it shall stand in the text.
  case number(String)
  case flag(Bool)
  case list([OrderedJSON])
  case object([(name: String, value: OrderedJSON)])

  /// Two spaces a level; empty collections and lists of scalars on one line.
  public func written(indent: String = "") -> String {
    let inner = indent + "  "
    switch self {
    case .text(let text): return Self.quoted(text)
    case .number(let text): return text
    case .flag(let value): return value ? "true" : "false"
    case .list(let items):
      guard items.contains(where: { !$0.isScalar }) else { return "[" + items.map { $0.written() }.joined(separator: ", ") + "]" }
      return "[\n" + items.map { inner + $0.written(indent: inner) }.joined(separator: ",\n") + "\n\(indent)]"
    case .object(let members):
      guard !members.isEmpty else { return "{}" }
      let lines = members.map { "\(inner)\(Self.quoted($0.name)): \($0.value.written(indent: inner))" }
      return "{\n" + lines.joined(separator: ",\n") + "\n\(indent)}"
    }
  }

  private var isScalar: Bool {
    switch self {
    case .text, .number, .flag: true
    case .list, .object: false
    }
  }

  /// RFC 8259 §7.
  private static func quoted(_ text: String) -> String {
    var result = "\""
    for scalar in text.unicodeScalars {
      switch scalar {
      case "\"": result += "\\\""
      case "\\": result += "\\\\"
      case "\n": result += "\\n"
      case "\t": result += "\\t"
      case "\r": result += "\\r"
      default:
        // YAML takes some characters for line ends that JSON does not (YAML 1.1 §5.4), and what is written here is read as YAML as well.
        if scalar.value < 0x20 || scalar.value == 0x7F || [0x85, 0x2028, 0x2029, 0xFEFF].contains(scalar.value) {
          let hex = String(scalar.value, radix: 16)
          result += "\\u" + String(repeating: "0", count: 4 - hex.utf8.count) + hex
        } else {
          result.unicodeScalars.append(scalar)
        }
      }
    }
    return result + "\""
  }
}
