// Owns the form in which AWS's older clients speak: names with dots and numbers in a form's fields, and XML back ("AWS query protocol").
// Pure.
import Runtime

extension AWSValue {
  private static let depthMax = 16

  /// Reads a form such as `Action=ListMetrics&Dimensions.member.1.Name=ApiId`.
  public init(form: String) {
    var fields: [(path: ArraySlice<Substring>, value: String)] = []
    for field in form.split(separator: "&") {
      let parts = field.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      let path = Substring(AWSValue.decoded(parts[0])).split(separator: ".", maxSplits: AWSValue.depthMax)
      // An empty list is said as `Name=`.
      fields.append((path[...], parts.count == 2 ? AWSValue.decoded(parts[1]) : ""))
    }
    self = AWSValue.tree(fields)
  }

  /// Undoes the encoding of a form's field (URL standard, "application/x-www-form-urlencoded"); what is no encoding stays.
  private static func decoded(_ text: Substring) -> String { PercentEncoding.decodedString(text, plusIsBlank: true) }

  private static func tree(_ fields: [(path: ArraySlice<Substring>, value: String)]) -> AWSValue {
    if let leaf = fields.first(where: { $0.path.isEmpty }) { return .text(leaf.value) }
    var names: [Substring] = []
    var parts: [Substring: [(path: ArraySlice<Substring>, value: String)]] = [:]
    for field in fields {
      let name = field.path.first!
      if parts[name] == nil { names.append(name) }
      parts[name, default: []].append((field.path.dropFirst(), field.value))
    }
    if names == ["member"] {
      guard case .members(let members) = tree(parts["member"]!) else { return .list([]) }
      return .list(members.sorted { Int($0.name) ?? 0 < Int($1.name) ?? 0 }.map(\.value))
    }
    return .members(names.map { AWSMember(String($0), tree(parts[$0]!)) })
  }

  /// XML of what the member of a name holds.
  func xml(_ name: String, to text: inout String) {
    switch self {
    case .null: return
    case .bool(let value): text += "<\(name)>\(value)</\(name)>"
    case .integer(let value): text += "<\(name)>\(value)</\(name)>"
    case .number(let value): text += "<\(name)>\(value)</\(name)>"
    case .text(let value): text += "<\(name)>\(AWSValue.escaped(value))</\(name)>"
    case .moment(let value):
      text += "<\(name)>\(WallTime(nanoseconds: UInt64(min(max(0, value), 1e10) * 1000) * 1_000_000).rfc3339)</\(name)>"
    case .list(let elements):
      text += "<\(name)>"
      for element in elements { element.xml("member", to: &text) }
      text += "</\(name)>"
    case .map(let members):
      text += "<\(name)>"
      for member in members {
        AWSValue.members([AWSMember("key", .text(member.name)), AWSMember("value", member.value)]).xml("entry", to: &text)
      }
      text += "</\(name)>"
    case .members(let members):
      text += "<\(name)>"
      for member in members { member.value.xml(member.name, to: &text) }
      text += "</\(name)>"
    }
  }

  static func escaped(_ text: String) -> String {
    var result = ""
    for character in text.unicodeScalars {
      switch character {
      case "&": result += "&amp;"
      case "<": result += "&lt;"
      case ">": result += "&gt;"
      case "\"": result += "&quot;"
      case _: result.unicodeScalars.append(character.value < 0x20 && !"\t\n\r".unicodeScalars.contains(character) ? " " : character)
      }
    }
    return result
  }
}
