// Decides which of a stack's resources outlive their removal, by `DeletionPolicy` and `UpdateReplacePolicy`.
import CloudFormation
import Runtime

struct StackRetention: JSONRecord {
  /// By `OwnedResource.text`: the logical id that it was created for.
  var claims: [String: String] = [:]
  /// The policies by logical id.
  var deletion: [String: String] = [:]
  var replacement: [String: String] = [:]
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("claims", &claims)
    map("deletion", &deletion)
    map("replacement", &replacement)
  }
}

extension StackRetention {

  init(_ plan: StackPlan, claims: [String: String] = [:]) {
    self.init(claims: claims)
    for resource in plan.resources { set(resource.policies, for: resource.logicalID) }
  }

  /// As of the stack's last successful operation. Release 0.2.0 did not store it, so it is then derived from the template.
  init(of stack: StackRecord, _ client: StackClient) throws {
    self = stack.retention ?? StackRetention()
    guard stack.retention == nil, let outline = try StackPlan.appliedOutline(of: stack, client) else { return }
    for entry in outline.resources {
      set(entry.policies, for: entry.logicalID)
      if entry.type == "AWS::Serverless::Function", !FunctionProperties(json: entry.properties).hasRole {
        set(entry.policies, for: entry.logicalID + "Role")
      }
      claim(StackRetention.owned(by: entry, stack), for: entry.logicalID)
    }
    for api in outline.apis {
      if let id = api.logicalID { claim([OwnedResource(.gateway, api.path)], for: id) }
      for stage in api.stages {
        claim([OwnedResource(.gateway, "\(api.path)/stages/\(StackClient.segment(stage.settings.name))")], for: stage.logicalID)
      }
    }
  }

  private mutating func set(_ policies: StackOutline.Policies, for id: String) {
    (deletion[id], replacement[id]) = (policies.deletion, policies.updateReplace)
  }

  private mutating func claim(_ resources: [OwnedResource], for id: String) { for resource in resources { claims[resource.text] = id } }

  /// What release 0.2.0 may have created for a resource, apart from APIs and stages.
  private static func owned(by entry: StackOutline.Entry, _ stack: StackRecord) -> [OwnedResource] {
    let (name, given): (String, JSONValue) = (entry.reference, entry.properties)
    let gateway: GatewayProperties = GatewayProperties(json: given)
    let domain: String = "/v2/domainnames/" + StackClient.segment(gateway.domain ?? "")
    switch entry.type.split(separator: ":").last {
    case "Function":
      let role: String? = !FunctionProperties(json: given).hasRole ? stack.values[entry.logicalID + "Role"] : nil
      return [FunctionRecord.prefix + name, role.map { IAMService.prefix + $0 }].compactMap { $0.map { OwnedResource(.record, $0) } }
    case "Role": return [OwnedResource(.record, IAMService.prefix + name)]
    case "LayerVersion": return [OwnedResource(.layerVersion, name)]
    case "LogGroup": return [OwnedResource(.logGroup, name)]
    case "Bucket": return [OwnedResource(.bucket, name)]
    case "ApiKey": return [OwnedResource(.gateway, "/apikeys/\(name)")]
    case "UsagePlan": return [OwnedResource(.gateway, "/usageplans/\(name)")]
    case "UsagePlanKey": return [OwnedResource(.gateway, "/usageplans/\(gateway.planID)/keys/\(gateway.keyID)")]
    case "DomainName": return [OwnedResource(.gateway, domain)]
    case "BasePathMapping", "ApiMapping": return stack.owned.filter { $0.name.hasPrefix(domain + "/") }
    case "Api", "HttpApi":
      let ids: [String] = ["UsagePlan", "ApiKey"].compactMap { stack.physicalIDs[entry.logicalID + $0] }
      return stack.owned.filter { ($0.name + "/").hasPrefix(domain + "/") || ids.contains(where: $0.name.hasSuffix) }
    case _: return []
    }
  }

  func hasSamePolicies(as other: StackRetention, for id: String) -> Bool {
    deletion[id] == other.deletion[id] && replacement[id] == other.replacement[id]
  }

  /// Whether a resource that leaves the template is kept, by its own policy or by that of a nested stack that leaves with it.
  /// - Parameter next: nil if the stack is deleted.
  func keeps(removed id: String, next: StackPlan?) -> Bool {
    let parts: [Substring] = id.split(separator: ".")
    return parts.indices.map { parts[...$0].joined(separator: ".") }.contains {
      next?[$0] == nil && deletion[$0]?.hasPrefix("Retain") == true
    }
  }

  /// Whether something is kept that the stack no longer needs.
  func keeps(_ resource: OwnedResource, next: StackPlan?) -> Bool {
    claims[resource.text].map { keeps($0, next: next) } ?? false
  }

  /// The same for a logical id, whose resource is replaced if `next` has it, and otherwise removed.
  func keeps(_ id: String, next: StackPlan?) -> Bool {
    next?[id].map { $0.policies.updateReplace == "Retain" } ?? keeps(removed: id, next: next)
  }
}
