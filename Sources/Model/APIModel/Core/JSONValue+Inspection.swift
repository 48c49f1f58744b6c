// What is checked of a JSON value from a client before it is used: repeated member names and its size.
import Runtime

extension JSONValue {
  /// The first name that an object has twice, at any depth.
  public var repeatedName: String? {
    if case .array(let elements) = self {
      for element in elements { if let name = element.repeatedName { return name } }
    }
    guard case .object(let members) = self else { return nil }
    // Request bodies pass through here. Most objects are small, and comparing their names in pairs allocates nothing.
    let isSmall: Bool = members.count <= JSONValue.pairwiseMembersMax
    if !isSmall, let name = duplicateName { return name }
    for (index, member) in members.enumerated() {
      if isSmall, members[..<index].contains(where: { $0.name == member.name }) { return member.name }
      if let name = member.value.repeatedName { return name }
    }
    return nil
  }

  private static let pairwiseMembersMax: Int = 32

  /// A lower bound on the length of the value's text. Shared strings count each time, and nothing is serialized.
  public var textBytesMin: Int {
    switch self {
    case .null, .bool: 4
    case .number(let text): text.utf8.count
    case .string(let text): text.utf8.count + 2
    case .array(let elements): elements.reduce(1) { $0 + $1.textBytesMin + 1 }
    case .object(let members): members.reduce(1) { $0 + $1.name.utf8.count + $1.value.textBytesMin + 4 }
    }
  }
}
