// Writes JSON that a configuration can be read from. Digests of revisions depend on this layout, so it must not change.
import Runtime

extension JSONValue {
  /// Two spaces a level; empty collections and lists of scalars on one line.
  public var configurationText: String { written(indent: "") }

  /// As `configurationText`, with dollar signs doubled so that none starts an environment variable.
  public var literalConfigurationText: String { mappingStrings { $0.replacing("$", with: "$$") }.configurationText }

  func mappingStrings(_ transform: (String) -> String) -> JSONValue {
    switch self {
    case .string(let text): .string(transform(text))
    case .array(let items): .array(items.map { $0.mappingStrings(transform) })
    case .object(let members): .object(members.map { JSONMember($0.name, $0.value.mappingStrings(transform)) })
    case .null, .bool, .number: self
    }
  }

  private func written(indent: String) -> String {
    let inner: String = indent + "  "
    switch self {
    case .string(let text): return Self.quoted(text)
    case .number(let text): return text
    case .null, .bool: return text()
    case .array(let items):
      let lines: [String] = items.map { $0.written(indent: inner) }
      guard items.contains(where: { $0.arrayValue != nil || $0.objectValue != nil }) else {
        return "[" + lines.joined(separator: ", ") + "]"
      }
      return "[\n" + lines.map { inner + $0 }.joined(separator: ",\n") + "\n\(indent)]"
    case .object(let members):
      guard !members.isEmpty else { return "{}" }
      let lines: [String] = members.map { "\(inner)\(Self.quoted($0.name)): \($0.value.written(indent: inner))" }
      return "{\n" + lines.joined(separator: ",\n") + "\n\(indent)}"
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
        if scalar.value < 0x20 || scalar.value >= 0x7F && [0x7F, 0x85, 0x2028, 0x2029, 0xFEFF].contains(scalar.value) {
          result += "\\u" + String(UInt64(scalar.value), radix: 16, width: 4)
        } else {
          result.unicodeScalars.append(scalar)
        }
      }
    }
    return result + "\""
  }
}
