// The tags of rules and schedule groups, which are lists of `Key` and `Value`.
import APIModel
import Runtime

enum TagList {
  private static let countMax: Int = 50

  static func changed(_ tags: JSONValue, adding added: JSONValue, removing keys: [String] = []) throws -> JSONValue {
    let new: [ResourceTag] = added.elements.map(ResourceTag.init(json:))
    let replaced: Set<String> = Set(keys + new.map(\.key))
    let all: [ResourceTag] = tags.elements.map(ResourceTag.init(json:)).filter { !replaced.contains($0.key) } + new
    guard all.count <= countMax, all.allSatisfy({ (1...128).contains($0.key.count) && $0.value.count <= 256 }) else {
      throw ControlError.invalidMember("There are at most \(countMax) tags, with keys of 1 to 128 and values of up to 256 characters.")
    }
    return .array(all.map(\.json))
  }
}
