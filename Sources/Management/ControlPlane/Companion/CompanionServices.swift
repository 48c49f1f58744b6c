// Adapts the resources of `companion.types` and the copies of functions to a stack whose other parts are on the gateway.
import APIModel
import CloudFormation
import Runtime

struct CompanionServices {
  private let context: StackContext
  private let apiIDs: Set<String>
  /// The expressions for the ARNs of the template's roles.
  private let roles: [JSONValue]
  /// The logical ids of the stack's log groups, by ARN.
  private var locals: [String: String] = [:]
  /// The logical ids of the deployed resources that a name would replace.
  private let namedByAWS: Set<String>

  init(_ outline: StackOutline, values: [String: String], _ context: StackContext) throws {
    namedByAWS = Set(try CompanionState(of: context.stack).template.resources.filter(\.givenName.isNull).map(\.logicalID))
    self.context = context
    apiIDs = Set(outline.apis.map(\.id))
    roles = outline.resources.filter { $0.type == "AWS::IAM::Role" }.map {
      CompanionResource.expression($0.logicalID, type: $0.type, attribute: "Arn")
    }
    for entry in outline.resources where entry.type == "AWS::Logs::LogGroup" {
      if let arn = values[entry.logicalID + ".Arn"] { locals[arn] = entry.logicalID }
    }
  }

  func adapted(_ given: CompanionResource) throws -> CompanionResource {
    guard DataResourceKind(given.type) == nil, !given.isIdentity, !AuxiliaryResources.monitoringTypes.contains(given.type) else {
      return named(given)
    }
    var resource: CompanionResource = given
    var problems: [String] =
      resource.type == "AWS::Lambda::Function" ? obstacles(ofFunction: FunctionProperties(json: resource.properties)) : []
    resource.properties = redirected(given.properties, &problems)
    resource.problems += Set(problems).sorted()
    try CompanionCode.locate(&resource, context)
    return named(resource)
  }

  private func named(_ given: CompanionResource) -> CompanionResource {
    let needsName: Bool = ServiceResourceKind.namedHere.contains(given.type) && given.givenName.isNull
    guard needsName, !namedByAWS.contains(given.logicalID), let property = given.nameProperty else { return given }
    // Policies for earlier releases, which had no `roles`, expect AWS's names for parameters. Parameter Store reserves two prefixes.
    let isReserved: Bool = ["aws", "ssm"].contains { context.stack.name.lowercased().hasPrefix($0) }
    if given.type == "AWS::SSM::Parameter", context.roles == nil || isReserved { return given }
    var resource: CompanionResource = given
    // A new source replaces a pipe, which CloudFormation does only under a new name.
    let source: String = resource.properties.picking(["Source"]).text()
    let suffix: String = String(StableHash.hash(context.stack.id + resource.logicalID + source), radix: 36)
    resource.properties[text: property] = ServiceResourceKind.spelled("\(context.stack.name.prefix(50))-\(suffix)", for: resource.type)
    return resource
  }

  private func obstacles(ofFunction function: FunctionProperties) -> [String] {
    let foreign: [String] = function.layers.filter {
      (try? LayerCalls.reference($0, in: context.call.store)) != nil
    }
    var problems: [String] = foreign.map { "its layer \($0) is outside the template, and exists only on this gateway" }
    let role: JSONValue = function.role
    let isOwn: Bool = roles.contains(role)
    if !isOwn, role.stringValue.map({ !$0.contains("{{") && context.call.deployer.mayAssume($0) }) != true {
      problems.append("its Role is neither in the template nor in the deployer's `aws_roles`")
    }
    return problems
  }

  /// Replaces AWS's host names of the stack's APIs, and reports what AWS cannot reach.
  private func redirected(_ value: JSONValue, _ problems: inout [String]) -> JSONValue {
    switch value {
    case .array(let items): return .array(items.map { redirected($0, &problems) })
    // Firehose delivers without its log stream.
    case .object(let members):
      return .object(members.map { $0.name == "LogStreamName" ? $0 : JSONMember($0.name, redirected($0.value, &problems)) })
    case .null, .bool, .number: return value
    case .string(var text):
      if let id = locals[text] { problems.append("it refers to \(id), which exists only on this gateway") }
      if text.hasPrefix(AuxiliaryResources.standInPrefix) || text.contains(":" + AuxiliaryResources.standInPrefix) {
        problems.append("it refers to \(Shown.text(text)), which is only recorded; bind that resource, or add it to `companion.types`")
      }
      guard text.contains("execute-api") else { return value }
      for id in apiIDs.intersection(text.split { !$0.isLetter && !$0.isNumber }.map(String.init)) {
        let host: String = "\(id).execute-api.\(context.call.scope.region).amazonaws.com"
        let address: String = context.call.scope.address(ofAPI: id)
        let served: String = String(address.trimmingPrefix("https://"))
        text = text.replacing("https://" + host, with: address)
        if text.hasPrefix("arn:") {
          problems.append("AWS cannot call the gateway's API \(id) by its ARN")
        } else if text.contains(host), served.contains(":") {
          problems.append("it needs the API on port 443 with TLS, but `execute_api` serves it at \(address)")
        }
        text = text.replacing(host, with: served)
      }
      return .string(text)
    }
  }
}
