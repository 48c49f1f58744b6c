// What a command must know about a `serverless.yml` before it expands it.
import APIModel
import Runtime

public struct ServerlessSummary {
  public let stackName: String
  public let region: String?
  /// The variables of `TemplateInputs.environment` that the file uses, as entries for `values`.
  public private(set) var values: [String: String] = [:]
  /// The file with its variables resolved, and the variables of its `.env` files.
  public let resolved: JSONValue
  public private(set) var dotEnv: [String: String] = [:]

  /// The settings that decide who may call a route.
  public var accessRules: [JSONValue] {
    ["provider", "functions", "stepFunctions", "resources"].flatMap { ServerlessSummary.accessRules(in: resolved[at: $0]) }
  }

  private static func accessRules(in value: JSONValue) -> [JSONValue] {
    if let items = value.arrayValue { return items.flatMap(accessRules) }
    return value.members.flatMap { member -> [JSONValue] in
      let isRule: Bool = ["authorizer", "authorizers", "private", "resourcePolicy", "apiKeys", "endpointType"].contains(member.name)
      return isRule || ProtectionSigns.names.contains(member.name) ? [member.value] : accessRules(in: member.value)
    }
  }

  public static func isService(_ root: JSONValue) -> Bool { root["service"] != nil && root["provider"] != nil && root["Resources"] == nil }

  public static func logicalID(ofFunction key: String) -> String { ServerlessNames.normalized(key) + "LambdaFunction" }

  /// Nil for any other kind of file.
  public init?(_ document: DefinitionDocument, inputs: TemplateInputs) {
    guard ServerlessSummary.isService(document.root) else { return nil }
    let variables: ServerlessVariables = ServerlessVariables(Expansion(source: document, inputs: inputs))
    stackName = variables[]["provider"]["stackName"].knownText ?? "\(variables.service)-\(variables.stage)"
    region = variables.declaredRegion
    var root: Node = variables[]
    root["provider"]["stage"] = Node(variables.stage)
    root["provider"]["region"] = Node(inputs.region)
    resolved = root.json
    for (name, _) in variables.dotEnv.entries { dotEnv[name] = variables.environment(name) }
    for name in variables.environmentNames.union(variables.dotEnv.entries.map(\.name)) { values["env:" + name] = inputs.environment[name] }
  }
}
