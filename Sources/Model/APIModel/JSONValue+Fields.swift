// Reads and edits the members of JSON objects, which is the form of calls and stored records.
import Runtime

extension JSONValue {
  /// A member, or null if it is missing. Assigning null removes it, and assigning to a member of null creates the object.
  public subscript(at name: String) -> JSONValue {
    get { self[name] ?? JSONValue.null }
    set {
      var members: [JSONMember] = objectValue ?? []
      if newValue.isNull {
        guard objectValue != nil else { return }
        members.removeAll { $0.name == name }
      } else if let index = members.lastIndex(where: { $0.name == name }) {
        members[index].value = newValue
      } else {
        members.append(JSONMember(name, newValue))
      }
      self = .object(members)
    }
  }

  /// A member that is a string. Assigning nil removes it.
  public subscript(text name: String) -> String? {
    get { self[name]?.stringValue }
    set { self[at: name] = newValue.map(JSONValue.string) ?? JSONValue.null }
  }

  /// Whether a member is `true`.
  public func isTrue(_ name: String) -> Bool { self[name]?.boolValue == true }

  /// The members of an object; empty for any other value.
  public var members: [JSONMember] { objectValue ?? [] }

  /// The elements of an array; empty for any other value.
  public var elements: [JSONValue] { arrayValue ?? [] }

  /// The strings of an array.
  public var strings: [String] { elements.compactMap(\.stringValue) }

  public init(strings: [String]) { self = .array(strings.map(JSONValue.string)) }

  /// An object with only these members.
  public func picking(_ names: [String]) -> JSONValue { .object(members.filter { names.contains($0.name) && !$0.value.isNull }) }

  /// An object without these members.
  public func omitting(_ names: [String]) -> JSONValue { .object(members.filter { !names.contains($0.name) }) }

  /// This object with the members of another one, which replace those of the same name.
  public func merging(_ other: JSONValue) -> JSONValue {
    var merged: [JSONMember] = members
    var indices: [String: Int] = Dictionary(merged.enumerated().map { ($1.name, $0) }) { _, last in last }
    for member in other.members where !member.value.isNull {
      if let index = indices[member.name] {
        merged[index] = member
      } else {
        indices[member.name] = merged.count
        merged.append(member)
      }
    }
    return .object(merged)
  }

  /// This value, or `fallback` if it is null.
  public func or(_ fallback: JSONValue) -> JSONValue { isNull ? fallback : self }

  /// Null if this is an empty object, array or string.
  public var unlessEmpty: JSONValue { self == .object([]) || self == .array([]) || self == .string("") ? JSONValue.null : self }
}
