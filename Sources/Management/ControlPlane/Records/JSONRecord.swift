// Structs that are decoded from JSON objects, and written back without losing what this build does not know.
import APIModel
import Runtime

/// A struct with a default for each property. `members` is both its decoder and its encoder, so each key is spelled once.
///
/// Encoding a decoded record rewrites only the members whose properties have changed. All others keep their text and their order.
protocol JSONRecord: JSONMemberValue {
  init()
  var source: JSONSource { get set }
  /// Calls `map` for each property, always in the same order.
  mutating func members(_ map: inout MemberMap)
}

/// What a record was decoded from. Empty in a new record.
struct JSONSource: Sendable {
  fileprivate var object: JSONValue = .object([])
  /// The properties after decoding, in the order of `members`. A list or a table that is unchanged compares in constant time.
  fileprivate var values: [any Sendable] = []

  init() {}
}

extension JSONRecord {
  /// A member that is missing or has another type leaves its property at the default.
  init(json: JSONValue) {
    self.init()
    var map = MemberMap(isDecoding: true, source: JSONSource())
    map.source.object = .object(json.members)
    members(&map)
    source = map.source
  }

  static func decoded(from json: JSONValue) -> Self? { json.objectValue == nil ? nil : Self(json: json) }

  var json: JSONValue {
    var copy: Self = self
    var map = MemberMap(isDecoding: false, source: source)
    copy.members(&map)
    return map.source.object
  }

  static func == (left: Self, right: Self) -> Bool { left.json == right.json }
}

/// Connects the properties of a `JSONRecord` with the members of its object.
struct MemberMap {
  /// A cast would unwrap a bare optional.
  private struct Decoded<Value: Sendable>: Sendable { let value: Value }
  fileprivate let isDecoding: Bool
  fileprivate var source: JSONSource
  fileprivate var index: Int = 0

  /// Nil is written as a missing member.
  /// - Parameter omitEmpty: so is an empty string, list or object.
  mutating func callAsFunction<Value: JSONMemberValue>(_ name: String, _ value: inout Value, omitEmpty: Bool = false) {
    if isDecoding { return decode(source.object[at: name], &value) }
    if hasChanged(value) { source.object[at: name] = omitEmpty ? value.json.unlessEmpty : value.json }
  }

  /// A member of nested objects that need no type of their own.
  mutating func callAsFunction<Value: JSONMemberValue>(_ path: [String], _ value: inout Value, omitEmpty: Bool = false) {
    if isDecoding { return decode(source.object[path: path[...]], &value) }
    if hasChanged(value) { source.object[path: path[...]] = omitEmpty ? value.json.unlessEmpty : value.json }
  }

  /// Also reads a number or a flag, as its text. Templates write them both with and without quotes.
  mutating func scalar(_ name: String, _ value: inout String?) {
    let stored: String? = source.object[at: name].scalarText
    if isDecoding { value = stored } else if value != stored { source.object[text: name] = value }
  }

  private mutating func decode<Value: JSONMemberValue>(_ stored: JSONValue, _ value: inout Value) {
    if let decoded = Value.decoded(from: stored), !stored.isNull { value = decoded }
    source.values.append(Decoded(value: value))
  }

  private mutating func hasChanged<Value: JSONMemberValue>(_ value: Value) -> Bool {
    defer { index += 1 }
    guard index < source.values.count, let decoded = source.values[index] as? Decoded<Value> else { return true }
    return decoded.value != value
  }
}

extension RecordReader {
  func read<Record: JSONRecord>(_ key: String, as type: Record.Type) throws -> Record? { try read(key).map(Record.init(json:)) }

  func readAll<Record: JSONRecord>(prefix: String, as type: Record.Type) throws -> [Record] {
    try readAll(prefix: prefix).map(Record.init(json:))
  }
}
