// Creates and updates a stack's roles.
import APIModel
import Runtime

struct RoleProvisioner {
  private static let lambdaTrust: String =
    #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"Service":"lambda.amazonaws.com"},"Action":"sts:AssumeRole"}]}"#

  let operation: StackOperation

  /// The role gets the policies that the engine has collected for its functions, and the stored managed policies that it names.
  func write(_ role: StackPlan.Resource, _ plan: StackPlan) throws {
    operation.current = role
    let (call, properties): (ControlCall, JSONValue) = (operation.client.call, role.properties)
    let collected: ExecutionRole? = plan.definition.functions.compactMap(\.definition.role).first { $0.name == role.physicalID }
    if collected == nil { warnOfUnusedPolicies(of: role, plan) }
    let trust: String = properties["AssumeRolePolicyDocument"].map { $0.stringValue ?? $0.text() } ?? RoleProvisioner.lambdaTrust
    var managed: JSONValue = .null
    for arn in properties[at: "ManagedPolicyArns"].strings
      + (properties[text: "Policies"].map { [$0] } ?? properties[at: "Policies"].strings)
    {
      managed[at: arn] = try ManagedPolicy.attachment(arn, in: call.store)
    }
    let storedNames: Set<String> = Set(managed.members.map { IAMService.policyName($0.name) })
    let others: [String] = (collected?.managedPolicies ?? []).filter { !storedNames.contains($0) }.map {
      "\(ManagedPolicy.publishedPrefix)/\($0)"
    }
    let inline: [JSONMember] = (collected?.documents ?? []).enumerated().map { JSONMember("policy-\($0)", .string($1)) }
    let seconds: Int = properties[at: "MaxSessionDuration"].scalarText.flatMap { Int($0) } ?? 3_600
    let settings: JSONValue = [
      "inline": .object(inline), "attached": JSONValue(strings: others + managed.members.map(\.name)), "managed": managed,
      "AssumeRolePolicyDocument": .string(trust), "MaxSessionDuration": JSONValue(seconds),
      "Description": properties[text: "Description"].map(JSONValue.string) ?? .null,
      "Tags": try TagRules.iam.apply(adding: properties[at: "Tags"].elements),
    ]
    try operation.write(IAMService.prefix + role.physicalID) { stored in
      var record: JSONValue = stored ?? IAMService.record(name: role.physicalID, trust: trust, scope: call.scope, time: call.time)
      for setting in settings.members { record[at: setting.name] = setting.value }
      return record
    }
  }

  /// Refuses a policy about APIs for a role that another stack or the IAM API has created here, because it would have no effect.
  func refuseForeignPolicies(_ plan: StackPlan) throws {
    let own: Set<String> = Set(plan.resources(ofType: "AWS::IAM::Role").map(\.physicalID))
    for policy in ["Policy", "RolePolicy", "ManagedPolicy"].flatMap({ plan.resources(ofType: "AWS::IAM::" + $0) }) {
      let document: JSONValue = policy.properties[at: "PolicyDocument"]
      let asRole: JSONValue = ["inline": ["policy": .string(document.stringValue ?? document.text())]]
      guard !IAMService.executionRole(asRole, policies: nil).documents.isEmpty else { continue }
      let names: [String] = policy.properties[text: "RoleName"].map { [$0] } ?? policy.properties[at: "Roles"].strings
      operation.current = policy
      for name in names where !own.contains(name) {
        guard try operation.client.call.store.read(IAMService.prefix + name) != nil else { continue }
        throw ControlError.validation(
          "the policy has no effect on \(Shown.text(name)), a role outside this stack; move it to the role's stack, "
            + "or do without it with the stack tag \(StackPlan.bindingPrefix)\(policy.logicalID)=ignore")
      }
    }
  }

  private func warnOfUnusedPolicies(of role: StackPlan.Resource, _ plan: StackPlan) {
    let sources: [JSONValue] = plan.resources.map(\.properties).filter {
      $0[at: "Roles"].strings.contains(role.physicalID) || $0[text: "RoleName"] == role.physicalID
    }
    let text: String = JSONValue.array(sources + [role.properties]).text()
    guard text.contains("execute-api:") || text.contains("AmazonAPIGatewayInvokeFullAccess") else { return }
    operation.warn("the template's policies for calling APIs have no effect, because no function of this stack has the role")
  }
}
