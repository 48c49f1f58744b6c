// What deploying a template through CloudFormation's API takes, as far as the template alone shows it. For `tidegate import`.
import APIModel
import CloudFormation
import OpenAPI
import Runtime

public struct DeploymentNeeds {
  /// The beginnings of the types that the cluster creates even if a template in a file has no use for them.
  private static let localTypes: [String] = ["AWS::Logs::LogGroup", "AWS::WAFv2::", "AWS::SSM::Parameter", "Custom::LogRetention"]
  private static let key: String = "KEY"

  /// Each obstacle for a deployer without grants, with the setting that removes it.
  public private(set) var lines: [String] = []
  private let definition: StackDefinition
  /// The names of the values that a deployment replaces with a public layer.
  private var layerOutputs: Set<String> = []

  /// - Parameter boundary: the policy document that `init --cluster` writes by default.
  public init(template: DefinitionDocument, inputs: TemplateInputs, boundary: JSONValue) {
    var inputs: TemplateInputs = inputs
    inputs.takesOutline = true
    inputs.startsTriggers = true
    definition = StackDefinition(template: template, inputs: inputs)
    addResources(region: inputs.region)
    addRoles()
    for layer in Set(definition.recipes.flatMap(\.remoteLayers)).sorted() where !MissingValue.occurs(in: layer) {
      lines.append(RemoteLayers.advice(for: layer, key: DeploymentNeeds.key))
    }
    for function in Set(definition.triggers.filter { $0.sourceARN != nil }.map(\.function)).sorted() {
      lines.append(SourcePreflight.advice(function: function, key: DeploymentNeeds.key))
    }
    for uri in Set(definition.domains.compactMap(\.trustStore)).sorted() where !MissingValue.occurs(in: uri) {
      lines.append("the trust store is not read from S3; add \(JSONValue.string(uri).text()) to `trust_stores` on every node")
    }
    for api in definition.apis { addRoutes(of: api) }
    inputs.companionRoles = CompanionRoles(prefix: "", boundary: "", principal: "")
    let withRoles: StackDefinition = StackDefinition(template: template, inputs: inputs)
    for entry in withRoles.outline.resources where entry.type.hasPrefix("AWS::IAM::") { lines += MalformedPolicies.problems(of: entry) }
    let roles: [BoundedRole] = BoundedRole.all(in: withRoles, values: inputs.values)
    addGaps(of: roles, under: PermissionsBoundary(json: boundary))
  }

  /// Rewords the finding for a layer that a deployment replaces. A node that serves the file fetches no layers, so it still needs a value.
  public func clarified(_ finding: TemplateFinding) -> TemplateFinding {
    guard case .missing(let name, _) = finding.kind, layerOutputs.contains(name) else { return finding }
    var result: TemplateFinding = finding
    result.message =
      "serving this file needs a local copy of the Powertools layer; add `values: { \(name): /PATH/TO/LAYER }`; "
      + "a deployment with AWS's tools needs no value"
    return result
  }

  private mutating func addGaps(of roles: [BoundedRole], under boundary: PermissionsBoundary) {
    let gaps: [BoundedRole.Gap] = roles.flatMap { $0.gaps(under: boundary) }
    let name: String = "the default boundary of `init --cluster`"
    lines += gaps.filter(\.isObstacle).map { "\($0.logicalID): \(name) does not allow \($0.actions); extend it in iam.yaml" }
    lines += BoundedRole.warnings(gaps, boundary: name)
  }

  private mutating func addResources(region: String) {
    let functions: Set<String> = Set(definition.outline.resources.filter { $0.type.hasSuffix("::Function") }.map(\.reference))
    var data: [String] = []
    let operational: OperationalServices = OperationalServices(definition.outline)
    for entry in definition.outline.resources where !DeploymentNeeds.localTypes.contains(where: entry.type.hasPrefix) {
      let isSchedule: Bool = entry.type == "AWS::Events::Rule" && !entry.properties.picking(["ScheduleExpression"]).members.isEmpty
      if DataResourceKind(entry.type) != nil, !(isSchedule && entry.isUsed) {
        data.append(entry.logicalID)
        if let action = CompanionPreflight.creations[entry.type], entry.type.hasPrefix("AWS::AppConfig::") {
          lines.append("\(entry.logicalID): `companion.role` needs \(action), which the iam.yaml of `init --cluster` lacks")
        }
        let names: [Substring] = entry.properties.text().split(separator: ":function:").dropFirst().map {
          $0.prefix { !":\"\\".contains($0) }
        }
        let bare: String? =
          AuxiliaryResources.isStateMachine(entry.type) ? AuxiliaryResources.function(among: functions, namedBy: entry.properties) : nil
        guard let name = names.map(String.init).first(where: { functions.contains($0) }) ?? bare else { continue }
        lines.append("\(entry.logicalID): " + AuxiliaryResources.callAdvice(function: name, caller: entry.logicalID))
      } else if let layer = RepositoryLayer(entry, region: region) {
        layerOutputs.insert("\(entry.logicalID).\(RepositoryLayer.attribute)")
        lines += ["\(entry.logicalID): \(layer.warning)", RemoteLayers.advice(for: layer.reference, key: DeploymentNeeds.key)]
      } else if let advice = AuxiliaryResources.advice(for: entry.type) ?? operational.warnings[entry.logicalID] {
        lines.append("\(entry.logicalID) is optional: " + (AuxiliaryResources.exportAdvice(entry.type, entry.properties) ?? advice))
      } else if entry.isFromRepository || entry.type.hasSuffix("VpcLink") || !entry.isUsed && !StackPlan.isBuiltIn(entry.type) {
        lines.append(CompanionPlan.refusal(of: entry.logicalID, entry.type, Deployer(keyID: DeploymentNeeds.key)))
      }
    }
    guard !data.isEmpty else { return }
    let setting: String = functions.isEmpty ? "`companion`" : "`companion`, with `roles` for the functions,"
    lines.append("\(data.joined(separator: ", ")): add \(setting) under `admin.permissions.\(DeploymentNeeds.key)`")
  }

  private mutating func addRoles() {
    let place: String = "under `admin.permissions.\(DeploymentNeeds.key)`"
    let holders: [String] = definition.outline.resources.filter {
      ["AWS::Serverless::Function", "AWS::IAM::Role", "AWS::IAM::Policy"].contains($0.type)
        && DeclaredAccess([$0.properties]).example != nil
    }.map(\.logicalID)
    if !holders.isEmpty { lines.append("\(holders.joined(separator: ", ")): policies for AWS need `companion.roles` \(place)") }
    for arn in Set(definition.functions.compactMap { $0.definition.role?.arn }).sorted() where !MissingValue.occurs(in: arn) {
      lines.append("the role \(arn) is outside the template; add it to `aws_roles` \(place)")
    }
  }

  private mutating func addRoutes(of api: StackDefinition.API) {
    for route in ServiceRoute.all(in: ServiceRoute.imported(api).partialDefinition) {
      let role: String? = MissingValue.names(in: route.role ?? "").first { $0.hasSuffix(".Arn") }.map { String($0.dropLast(4)) }
      let advice: String? = role.map { route.advice(forRole: $0, key: DeploymentNeeds.key) }
      lines.append(advice ?? "\(route.name) calls AWS; add `aws_credentials: true` under `admin.permissions.\(DeploymentNeeds.key)`")
    }
  }
}
