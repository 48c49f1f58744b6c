// Owns: what the fast check asks of a value: a JSONValue answers, and a document's view, of which nothing has to be built.
import Runtime
import VTL

/// The name of a member.
protocol SchemaName {
  var text: String { get }
  /// Its index in a table, or -1.
  func index(in table: NameTable) -> Int
}

/// A value that can be held against a schema.
protocol SchemaValue {
  associatedtype Name: SchemaName
  associatedtype Elements: IteratorProtocol<Self>
  associatedtype Members: IteratorProtocol<SchemaMember<Self>>

  /// The name of a member as a value, for `propertyNames`.
  static func string(named name: Name) -> Self

  var kind: JSONKind { get }
  /// Elements or members; 0 for all else.
  var count: Int { get }
  /// Those of an array; none for all else.
  var elements: Elements { get }
  /// Those of an object, each of several of one name by itself; none for all else.
  var members: Members { get }
  /// Of a string or a number; empty for all else.
  var text: String { get }
  /// Bytes of `text`.
  var textBytes: Int { get }
  /// Whether a number is written without a fraction or an exponent.
  var isWrittenWhole: Bool { get }
  /// A number's value.
  var decimal: JSONDecimal { get }
  /// That of a number that is written as a few digits; may be nil for any.
  var smallInteger: Int? { get }
  /// The same by itself, for what compares values.
  var built: JSONValue { get }
}

struct SchemaMember<Value: SchemaValue> {
  let name: Value.Name
  let value: Value
}

extension String: SchemaName {
  var text: String { self }
  func index(in table: NameTable) -> Int { table.index(of: self) }
}

extension JSONValue: SchemaValue {
  struct Members: IteratorProtocol {
    var members: IndexingIterator<[JSONMember]>

    mutating func next() -> SchemaMember<JSONValue>? { members.next().map { SchemaMember(name: $0.name, value: $0.value) } }
  }

  static func string(named name: String) -> JSONValue { .string(name) }

  var count: Int {
    switch self {
    case .array(let elements): elements.count
    case .object(let members): members.count
    case .null, .bool, .number, .string: 0
    }
  }

  var elements: IndexingIterator<[JSONValue]> { (arrayValue ?? []).makeIterator() }
  var members: Members { Members(members: (objectValue ?? []).makeIterator()) }

  var text: String {
    switch self {
    case .string(let text), .number(let text): text
    case .null, .bool, .array, .object: ""
    }
  }

  var textBytes: Int { text.utf8.count }
  var isWrittenWhole: Bool { text.utf8.allSatisfy { $0 != UInt8(ascii: ".") && $0 | 0x20 != UInt8(ascii: "e") } }
  var decimal: JSONDecimal { JSONDecimal(text) }
  var smallInteger: Int? { nil }
  var built: JSONValue { self }
}

extension JSONView: SchemaName {
  @inline(__always)
  func index(in table: NameTable) -> Int { hasEscapes ? table.index(of: text) : table.index(of: raw) }
}

extension JSONView: SchemaValue {
  struct Elements: IteratorProtocol {
    var coming: JSONView?
    var left: Int

    mutating func next() -> JSONView? {
      guard left > 0, let element = coming else { return nil }
      left -= 1
      if left > 0 { coming = element.next }
      return element
    }
  }

  struct Members: IteratorProtocol {
    var coming: JSONView?
    var left: Int

    mutating func next() -> SchemaMember<JSONView>? {
      guard left > 0, let name = coming else { return nil }
      let value = name.next
      left -= 1
      if left > 0 { coming = value.next }
      return SchemaMember(name: name, value: value)
    }
  }

  static func string(named name: JSONView) -> JSONView { name }

  var kind: JSONKind {
    switch type {
    case .null: return .null
    case .bool: return .boolean
    case .number: return .number
    case .string: return .string
    case .array: return .array
    case .object: return .object
    }
  }

  var elements: Elements { kind == .array ? Elements(coming: first, left: count) : Elements(coming: nil, left: 0) }
  var members: Members { kind == .object ? Members(coming: first, left: count) : Members(coming: nil, left: 0) }

  var textBytes: Int { hasEscapes ? text.utf8.count : raw.count }
  var decimal: JSONDecimal { JSONDecimal(raw.span) }

  var smallInteger: Int? {
    guard isWrittenWhole, raw.count <= 18, raw[0] != UInt8(ascii: "-") else { return nil }
    return raw.reduce(0) { $0 &* 10 &+ Int($1 &- UInt8(ascii: "0")) }
  }

  var built: JSONValue {
    switch kind {
    case .null: return .null
    case .boolean: return .bool(isTrue)
    case .number: return .number(text)
    case .string: return .string(text)
    case .array:
      var (result, elements) = ([JSONValue](), elements)
      while let element = elements.next() { result.append(element.built) }
      return .array(result)
    case .object:
      var (result, members) = ([JSONMember](), members)
      while let member = members.next() { result.append(JSONMember(member.name.text, member.value.built)) }
      return .object(result)
    }
  }
}
