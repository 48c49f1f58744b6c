// The types that a property of a `JSONRecord` can have.
import APIModel
import Runtime

protocol JSONMemberValue: Equatable, Sendable {
  /// Nil if the value has another type.
  static func decoded(from json: JSONValue) -> Self?
  var json: JSONValue { get }
}

extension JSONMemberValue where Self: RawRepresentable, RawValue == String {
  static func decoded(from json: JSONValue) -> Self? { json.stringValue.flatMap(Self.init(rawValue:)) }
  var json: JSONValue { .string(rawValue) }
}

extension JSONValue: JSONMemberValue {
  static func decoded(from json: JSONValue) -> JSONValue? { .some(json) }
  var json: JSONValue { self }
}

extension String: JSONMemberValue {
  static func decoded(from json: JSONValue) -> String? { json.stringValue }
  var json: JSONValue { .string(self) }
}

extension Bool: JSONMemberValue {
  static func decoded(from json: JSONValue) -> Bool? { json.boolValue }
  var json: JSONValue { .bool(self) }
}

extension Int: JSONMemberValue {
  /// Some clients write whole numbers as `5.0`.
  static func decoded(from json: JSONValue) -> Int? {
    if let whole = json.intValue { return Int(whole) }
    return json.doubleValue.flatMap { Int(exactly: $0.rounded()) }
  }

  var json: JSONValue { JSONValue(self) }
}

extension Int64: JSONMemberValue {
  static func decoded(from json: JSONValue) -> Int64? { json.intValue }
  var json: JSONValue { JSONValue(self) }
}

extension Double: JSONMemberValue {
  static func decoded(from json: JSONValue) -> Double? { json.doubleValue }
  var json: JSONValue { JSONValue(self) }
}

extension Optional: JSONMemberValue where Wrapped: JSONMemberValue {
  static func decoded(from json: JSONValue) -> Wrapped?? { Wrapped.decoded(from: json).map(Optional.some) }
  var json: JSONValue { if let self { self.json } else { JSONValue.null } }
}

extension Array: JSONMemberValue where Element: JSONMemberValue {
  static func decoded(from json: JSONValue) -> [Element]? { json.arrayValue?.compactMap(Element.decoded(from:)) }
  var json: JSONValue { .array(map { $0.json }) }
}

/// Written in the order of the keys.
extension Dictionary: JSONMemberValue where Key == String, Value: JSONMemberValue {
  static func decoded(from json: JSONValue) -> [String: Value]? {
    json.objectValue?.reduce(into: [:]) { $0[$1.name] = Value.decoded(from: $1.value) }
  }

  var json: JSONValue { .object(sorted { $0.key < $1.key }.map { JSONMember($0.key, $0.value.json) }) }
}

extension NamedValues: JSONMemberValue where Value: JSONMemberValue {
  static func decoded(from json: JSONValue) -> NamedValues? {
    json.objectValue?.reduce(into: NamedValues()) { $0[$1.name] = Value.decoded(from: $1.value) }
  }

  var json: JSONValue { .object(map { JSONMember($0.name, $0.value.json) }) }
}
