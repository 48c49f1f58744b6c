// Translates the `url` of a function in a `serverless.yml` into the resources that the Serverless Framework generates.
import APIModel
import Runtime

struct ServerlessURL {
  private static let corsKeys: [(key: String, property: String, fallback: Node)] = [
    ("allowedOrigins", "AllowOrigins", ["*"]), ("allowedMethods", "AllowMethods", ["*"]),
    (
      "allowedHeaders", "AllowHeaders",
      ["Content-Type", "X-Amz-Date", "Authorization", "X-Api-Key", "X-Amz-Security-Token", "X-Amzn-Trace-Id"]
    ),
    ("allowCredentials", "AllowCredentials", .null), ("exposedResponseHeaders", "ExposeHeaders", .null), ("maxAge", "MaxAge", .null),
  ]

  let service: ServerlessService
  let url: Node

  /// - Parameter id: the logical id of the function.
  func add(to id: String) {
    guard !url.isNull, url.flag != false else { return }
    let (cors, target): (Node, Node) = (url["cors"], ["Ref": Node(id)])
    let isPublic: Bool = !url.members.contains { $0.name == "authorizer" }
    var doubts: [String] = url.unresolved
    if doubts.isEmpty {
      doubts = mistakes(in: url, "url", keys: ["authorizer", "cors", "invokeMode"])
      doubts += mistakes(in: cors, "url.cors", keys: ServerlessURL.corsKeys.map(\.key))
      if !isPublic, url["authorizer"].text != "aws_iam" {
        doubts.append(service.expansion.mistake(at: url["authorizer"].origin ?? url.origin, "`url.authorizer` must be aws_iam"))
      }
    }
    var properties: Node = ["TargetFunctionArn": target, "AuthType": isPublic ? "NONE" : "AWS_IAM", "InvokeMode": url["invokeMode"]]
    for (key, property, fallback) in ServerlessURL.corsKeys where cors.isMap || cors.flag == true {
      // A key that is null removes the default.
      properties["Cors"][property] = cors.members.contains { $0.name == key } ? cors[key] : fallback
    }
    service.add(id + "Url", "Lambda::Url", at: url, doubts: doubts, properties)
    var permission: Node = Node(FunctionPermission.publicURL, at: url.origin)
    permission["FunctionName"] = target
    if isPublic { service.add(id.dropLast("Function".count) + "PermissionFnUrl", "Lambda::Permission", at: url, permission) }
  }

  /// An unknown key may be a misspelled protection.
  private func mistakes(in value: Node, _ path: String, keys: [String]) -> [String] {
    guard value.isMap || value.isNull || value.flag != nil else {
      return [service.expansion.mistake(at: value.origin, "`\(path)` must be true or a map")]
    }
    return value.members.filter { !keys.contains($0.name) }.map { name, member in
      service.expansion.mistake(at: member.origin, "`\(path)` has no key \(Shown.text(name)); its keys are \(keys.joined(separator: ", "))")
    }
  }
}
