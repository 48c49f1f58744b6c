// The statements of an IAM policy. Wherever a policy has a list, it may have a single item.
import APIModel
import Runtime

struct IAMDocument {
  struct Statement {
    let actions: [String]
    let hasNotAction: Bool

    init(json: JSONValue) {
      actions = IAMDocument.list(json[at: "Action"]).compactMap(\.stringValue)
      hasNotAction = json["NotAction"] != nil
    }
  }

  let statements: [JSONValue]

  init(json: JSONValue) {
    statements = IAMDocument.list(json[at: "Statement"])
  }

  private static func list(_ value: JSONValue) -> [JSONValue] { value.arrayValue ?? (value.isNull ? [] : [value]) }
}
