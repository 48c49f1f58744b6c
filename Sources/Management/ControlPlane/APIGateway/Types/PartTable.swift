// The parts of one kind in an API's record, by their ids or names.
import APIModel
import Runtime

/// A part is decoded when it is read, so a call that edits one method does not decode the other 2,000.
struct PartTable<Part: JSONRecord>: JSONMemberValue, Sendable {
  private(set) var json: JSONValue = .null

  init() {}

  init(_ entries: [(key: String, part: Part)]) { json = .object(entries.map { JSONMember($0.key, $0.part.json) }) }

  init(_ parts: [Part], by key: (Part) -> String) { json = .object(parts.map { JSONMember(key($0), $0.json) }) }

  static func decoded(from json: JSONValue) -> PartTable? {
    var table = PartTable()
    table.json = json
    return json.objectValue == nil ? nil : table
  }

  subscript(key: String) -> Part? {
    get { Part.decoded(from: json[at: key]) }
    set { json[at: key] = newValue.json }
  }

  var isEmpty: Bool { json.members.isEmpty }
  var keys: [String] { json.members.map { $0.name } }
  var all: [Part] { json.members.map { Part(json: $0.value) } }
  var entries: [(key: String, part: Part)] { json.members.map { ($0.name, Part(json: $0.value)) } }
  /// For listings, which return the parts as they are stored.
  var encoded: [JSONValue] { json.members.map { $0.value } }

  /// Narrows a search to the parts that have this text in any member, without decoding the others.
  func all(having text: String) -> [Part] {
    let wanted: JSONValue = .string(text)
    return json.members.filter { part in part.value.members.contains { $0.value == wanted } }.map { Part(json: $0.value) }
  }

  func require(_ key: String, missing message: String) throws -> Part {
    guard let part = self[key] else { throw ControlError.notFound(message) }
    return part
  }

  mutating func merge(_ other: PartTable) { json = json.merging(other.json) }

  mutating func removeAll(where isRemoved: (Part) -> Bool) { json = .object(json.members.filter { !isRemoved(Part(json: $0.value)) }) }

  mutating func updateAll(_ change: (inout Part) -> Void) {
    guard !isEmpty else { return }
    json = .object(
      json.members.map { member in
        var part = Part(json: member.value)
        change(&part)
        return JSONMember(member.name, part.json)
      })
  }
}

extension MemberMap {
  private struct Texts: JSONMemberValue {
    let values: NamedValues<String>

    static func decoded(from json: JSONValue) -> Texts? { json.objectValue == nil ? nil : Texts(values: json.texts) }
    var json: JSONValue { JSONValue(texts: values) }
  }

  /// A map of strings in which null counts as the empty string. AWS's clients write an empty template that way.
  mutating func texts(_ name: String, _ value: inout NamedValues<String>, omitEmpty: Bool = false) {
    var texts = Texts(values: value)
    self(name, &texts, omitEmpty: omitEmpty)
    value = texts.values
  }
}
