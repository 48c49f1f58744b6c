// The APIs that one template of a project creates and others add routes to.
import APIModel
import CloudFormation
import Runtime

/// The added routes are served as an API of their own, so they would lose any protection of the whole API.
struct SharedAPIs {
  let stacks: [ProjectStack]

  /// The names in `values` of those in `stack` that are known to have no such protection.
  func unprotected(in stack: ProjectStack) -> [String] {
    guard !stacks.contains(where: \.definition.firewall.concernsOtherStack) else { return [] }
    let owners: [StackDefinition] = stacks.map(\.definition).filter { owner in
      owner.firewall.associations.isEmpty && owner.findings.allSatisfy { $0.kind == .warning }
    }
    let names: [String] = owners.flatMap(\.apis).filter(SharedAPIs.isOpen).map { StackDefinition.API.externalName(of: $0.id) }
    // A logical id in a nested stack begins with that stack's.
    return names.filter { name in stack.definition.apis.contains { $0.logicalID == name || $0.logicalID.hasSuffix("." + name) } }
  }

  private static func isOpen(_ api: StackDefinition.API) -> Bool {
    let policy: JSONValue = api.document.root[at: "x-amazon-apigateway-policy"]
    let endpoint: JSONValue = api.document.root[at: "x-amazon-apigateway-endpoint-configuration"]
    let isPrivate: Bool = endpoint[at: "types"].text().contains("PRIVATE")
    let isDisabled: Bool = endpoint[at: "disableExecuteApiEndpoint"].text().lowercased().contains("true")
    return policy.members.isEmpty && (policy.stringValue ?? "").isEmpty && !isPrivate && !isDisabled
  }
}
