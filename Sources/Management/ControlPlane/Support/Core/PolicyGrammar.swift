// Checks the structure of an IAM policy for any service. A misspelled member would otherwise drop a denial or a condition.
import Runtime

enum PolicyGrammar {
  private static let statementMembers: [String] = [
    "Sid", "Effect", "Principal", "NotPrincipal", "Action", "NotAction", "Resource", "NotResource", "Condition",
  ]

  /// Nil if the policy is well-formed.
  static func problem(in policy: JSONValue) -> String? {
    if let problem = unknownMember(of: policy, besides: ["Version", "Id", "Statement"]) { return "the policy \(problem)" }
    let statements: JSONValue = policy["Statement"] ?? .null
    for (index, statement) in (statements.arrayValue ?? [statements]).enumerated() {
      if let problem = problem(inStatement: statement) { return "statement \(index + 1) \(problem)" }
    }
    return nil
  }

  private static func problem(inStatement statement: JSONValue) -> String? {
    if let problem = unknownMember(of: statement, besides: statementMembers) { return problem }
    guard statement["Effect"] == "Allow" || statement["Effect"] == "Deny" else { return "needs the Effect Allow or Deny" }
    let given: [JSONValue] = ["Action", "NotAction"].compactMap { statement[$0] }
    guard given.count == 1 else { return "needs either Action or NotAction" }
    for action in given[0].arrayValue ?? given where action != "*" && action.stringValue?.contains(":") != true {
      return "has the action \(Shown.text(action.text())), which is not SERVICE:NAME"
    }
    return nil
  }

  private static func unknownMember(of object: JSONValue, besides known: [String]) -> String? {
    object.objectValue?.first { !known.contains($0.name) }.map { "has the unknown member \(Shown.text($0.name))" }
  }
}
