// The AWS managed policies that grant actions of `execute-api`, or calls of function URLs. Only those grants are reproduced.
import Runtime

extension PolicyDocument {
  /// By name.
  public static let managed: [String: PolicyDocument] = {
    let grants: [String: JSONValue] = [
      "AmazonAPIGatewayInvokeFullAccess": [.string(PolicyRequest.invoke), .string(PolicyRequest.manageConnections)],
      "AdministratorAccess": "*", "PowerUserAccess": "*", "AWSLambda_FullAccess": "lambda:*",
    ]
    var policies: [String: PolicyDocument] = [:]
    for (name, actions) in grants {
      let json: JSONValue = ["Statement": ["Effect": "Allow", "Action": actions, "Resource": "*"]]
      policies[name] = try? PolicyDocument(json: json, kind: .identity, name: "the policy \(name)")
    }
    return policies
  }()
}
