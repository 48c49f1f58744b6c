// The statements of an IAM policy. Wherever a policy has a list, it may have a single item.
import APIModel
import Runtime

struct IAMDocument {
  struct Statement {
    let allows: Bool
    let principals: JSONValue?
    let conditions: JSONValue
    let actions: [String]?
    let hasNotAction: Bool

    init(json: JSONValue) {
      allows = json["Effect"] == "Allow"
      principals = json["Principal"].map { $0["AWS"] ?? $0 }
      conditions = json["Condition"] ?? [:]
      actions = json["Action"].map { IAMDocument.list($0).compactMap(\.scalarText) }
      hasNotAction = json["NotAction"] != nil
    }
  }

  let statements: [JSONValue]

  init(json: JSONValue) {
    statements = IAMDocument.list(json[at: "Statement"])
  }

  private static func list(_ value: JSONValue) -> [JSONValue] { value.arrayValue ?? (value.isNull ? [] : [value]) }
}
