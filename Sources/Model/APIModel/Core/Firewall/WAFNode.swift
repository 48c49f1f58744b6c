// A value that has passed `WAFSchema`, with its path for errors.
import Runtime

struct WAFNode {
  let json: JSONValue
  var path: [String] = []

  subscript(name: String) -> WAFNode { WAFNode(json: json[at: name], path: path + [name]) }

  var name: String { path.last ?? "" }
  var given: WAFNode? { json.isNull ? nil : self }
  var text: String { json.stringValue ?? "" }
  var integer: Int { Int(json.intValue ?? 0) }
  var items: [WAFNode] { json.elements.enumerated().map { WAFNode(json: $1, path: path + ["\($0)"]) } }
  var unsupported: WAFError { error("is not supported by this version") }

  func error(_ reason: String) -> WAFError { WAFError(path: path, reason: reason) }

  func word<Word: RawRepresentable<String>>() throws(WAFError) -> Word {
    guard let word = Word(rawValue: text) else { throw unsupported }
    return word
  }

  /// The member of a map that is a choice between its members.
  func only(_ what: String) throws(WAFError) -> WAFNode {
    let names: [String] = json.members.map(\.name)
    guard names.count == 1 else {
      throw error("needs exactly one \(what), and has \(names.isEmpty ? "none" : names.joined(separator: ", "))")
    }
    return self[names[0]]
  }

  /// The items of a list, no two of which may have the same value in this member.
  func items(distinctIn member: String) throws(WAFError) -> [WAFNode] {
    var seen: [JSONValue: String] = [:]
    for item in items {
      guard let other = seen.updateValue(item.name, forKey: item[member].json) else { continue }
      throw item[member].error("\(Shown.text(item[member].json.text())) is also the \(member) of \(name)[\(other)]")
    }
    return items
  }
}
