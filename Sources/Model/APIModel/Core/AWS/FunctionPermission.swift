// Turns the parameters of `AddPermission`, or the properties of `AWS::Lambda::Permission`, into a statement of a function's policy.
import Runtime

public enum FunctionPermission {
  private static let conditions: [(property: String, test: String, key: String)] = [
    ("SourceAccount", "StringEquals", "AWS:SourceAccount"), ("PrincipalOrgID", "StringEquals", "aws:PrincipalOrgID"),
    ("FunctionUrlAuthType", "StringEquals", FunctionURL.authTypeKey), ("EventSourceToken", "StringEquals", "lambda:EventSourceToken"),
    ("SourceArn", "ArnLike", "AWS:SourceArn"), ("InvokedViaFunctionUrl", "Bool", "lambda:InvokedViaFunctionUrl"),
  ]

  /// Lets everybody call a function URL without authentication.
  public static let publicURL: JSONValue = ["Action": .string(FunctionURL.action), "Principal": "*", "FunctionUrlAuthType": "NONE"]

  public static func statement(id: String, _ properties: JSONValue, resource: String) throws(FunctionURL.Invalid) -> JSONValue {
    func text(_ name: String) -> String? { properties[name].flatMap { $0.isNull ? nil : $0.stringValue ?? $0.text() } }
    guard let action = text("Action"), let principal = text("Principal") else {
      throw FunctionURL.Invalid(message: "Action and Principal are required")
    }
    let isService: Bool = principal.hasSuffix(".com") && !principal.hasPrefix("arn:")
    let isAccount: Bool = (1...12).contains(principal.utf8.count) && principal.utf8.allSatisfy { (0x30...0x39).contains($0) }
    let isARN: Bool = principal.hasPrefix("arn:") && principal.count { $0 == ":" } >= 5 && !principal.contains("*")
    guard principal == "*" || isService || isAccount || isARN || !FunctionURL.concernsURL(action: action) else {
      throw FunctionURL.Invalid(message: "Principal must be *, an account, a service, or the ARN of a user or a role")
    }
    let named: JSONValue = principal == "*" ? "*" : .object([JSONMember(isService ? "Service" : "AWS", .string(principal))])
    var block: JSONValue = .null
    for (property, test, key) in conditions {
      if let value = text(property) { block = block.setting(test, (block[test] ?? JSONValue.null).setting(key, .string(value))) }
    }
    let statement: JSONValue = [
      "Sid": .string(id), "Effect": "Allow", "Principal": named, "Action": .string(action), "Resource": .string(resource),
    ]
    return block.isNull ? statement : statement.setting("Condition", block)
  }
}
