// Checks and edits tags that are stored as a list of `Key` and `Value`, as S3, IAM and Parameter Store return them.
import Runtime

struct TagRules: Sendable {
  static let bucket: TagRules = TagRules(countMax: 50, status: 400, code: "InvalidTag")
  static let object: TagRules = TagRules(countMax: 10, status: 400, code: "InvalidTag")
  static let iam: TagRules = TagRules(countMax: 50, status: 409, code: "LimitExceeded")
  static let parameter: TagRules = TagRules(countMax: 50, status: 400, code: "ValidationException")
  static let firewall: TagRules = TagRules(countMax: 50, status: 400, code: "WAFInvalidParameterException")

  private let countMax: Int
  private let status: Int
  private let code: String

  /// Returns null if no tag is left.
  func apply(to stored: JSONValue = .null, adding added: [JSONValue], removing removed: [String] = []) throws -> JSONValue {
    let new: [ResourceTag] = added.map(ResourceTag.init(json:))
    let names: Set<String> = Set(new.map(\.key))
    let replaced: Set<String> = names.union(removed)
    let tags: [JSONValue] = stored.elements.filter { !replaced.contains(ResourceTag(json: $0).key) } + new.map(\.json)
    guard tags.count <= countMax, names.count == new.count, names.allSatisfy({ (1...128).contains($0.unicodeScalars.count) }),
      new.allSatisfy({ $0.value.unicodeScalars.count <= 256 })
    else {
      throw ControlError(
        status, code, "There are at most \(countMax) tags, with distinct keys of 1 to 128 and values of up to 256 characters.")
    }
    return JSONValue.array(tags).unlessEmpty
  }
}

struct ResourceTag {
  let key: String
  let value: String

  init(json: JSONValue) {
    key = json.string("Key")
    value = json[at: "Value"].scalarText ?? ""
  }

  var json: JSONValue { ["Key": .string(key), "Value": .string(value)] }
}
