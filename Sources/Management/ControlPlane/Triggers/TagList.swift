// The tags of rules and schedule groups, which are lists of `Key` and `Value`.
import APIModel
import Runtime

enum TagList {
  private static let countMax: Int = 50

  static func changed(_ tags: JSONValue, adding added: JSONValue, removing keys: [String] = []) throws -> JSONValue {
    let replaced: Set<String> = Set(keys + added.elements.map { $0.string("Key") })
    let all: [JSONValue] = tags.elements.filter { !replaced.contains($0.string("Key")) } + added.elements
    guard all.count <= countMax, all.allSatisfy({ (1...128).contains($0.string("Key").count) && $0.string("Value").count <= 256 }) else {
      throw ControlError.invalidMember("There are at most \(countMax) tags, with keys of 1 to 128 and values of up to 256 characters.")
    }
    return .array(all.map { ["Key": .string($0.string("Key")), "Value": .string($0.string("Value"))] })
  }
}
