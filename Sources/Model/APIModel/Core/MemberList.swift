// Builds a JSON object from optional members.
import Runtime

/// Members in the order in which they were added.
package struct MemberList {
  package private(set) var members: [JSONMember] = []

  package var object: JSONValue { .object(members) }
  package var isEmpty: Bool { members.isEmpty }

  package init() {}

  package mutating func add(_ name: String, _ value: JSONValue?) {
    if let value { members.append(JSONMember(name, value)) }
  }

  package mutating func add(_ name: String, _ text: String?) { add(name, text.map { .string($0) }) }

  package mutating func add(_ name: String, _ texts: [String]) {
    if !texts.isEmpty { add(name, .array(texts.map { .string($0) })) }
  }

  package mutating func add(_ name: String, texts values: NamedValues<String>) {
    if !values.isEmpty { add(name, .object(values.map { JSONMember($0.name, .string($0.value)) })) }
  }
}
