// A role of a template, and the actions of its policies that a permissions boundary takes away.
import APIModel
import CloudFormation
import Runtime

struct BoundedRole {
  struct Gap {
    let logicalID: String
    let actions: String
    /// Whether requests would probably fail. Many policies list more actions than the code calls.
    let isObstacle: Bool
  }

  let logicalID: String
  /// The ARNs of AWS's managed policies that give it access to something at AWS.
  let managedPolicies: [String]
  private let access: DeclaredAccess
  /// The logical ids of the functions that run as it.
  private let functions: [String]
  private let servesRoute: Bool

  /// Omits the roles that need nothing at AWS.
  /// - Parameter definition: expanded with `companionRoles`, so that it has the roles that SAM generates.
  static func all(in definition: StackDefinition, values: [String: String]) -> [BoundedRole] {
    func arn(_ id: String) -> String { values[id + ".Arn"] ?? MissingValue.marker(id + ".Arn") }
    let routes: [ServiceRoute] = definition.apis.flatMap { ServiceRoute.all(in: ServiceRoute.imported($0).partialDefinition) }
    let routeRoles: Set<String> = Set(routes.compactMap(\.role))
    let withOwnKeys: Set<String> = Set(
      definition.functions.filter { $0.definition.environment["AWS_ACCESS_KEY_ID"] != nil }.map(\.logicalID))
    var functions: [String: [String]] = [:]
    // By the name or ARN of a role, and by the ARN of a managed policy.
    var policies: [String: [JSONValue]] = [:]
    for entry in definition.outline.resources {
      if entry.type.hasSuffix("::Function"), !withOwnKeys.contains(entry.logicalID) {
        let role: String = FunctionProperties(json: entry.properties).role.stringValue ?? arn(entry.logicalID + "Role")
        functions[role, default: []].append(entry.logicalID)
      } else if entry.type.hasPrefix("AWS::IAM::"), entry.type.hasSuffix("Policy") {
        let policy: IAMProperties = IAMProperties(json: entry.properties)
        for case let key? in [policy.roleName, entry.reference] + policy.roles { policies[key, default: []].append(entry.properties) }
      }
    }
    return definition.outline.resources.filter { $0.type == "AWS::IAM::Role" }.compactMap { (role: StackOutline.Entry) -> BoundedRole? in
      let own: String = arn(role.logicalID)
      let keys: [String] = [role.reference, own] + IAMProperties(json: role.properties).managedPolicies
      let access: DeclaredAccess = DeclaredAccess([role.properties] + keys.flatMap { policies[$0] ?? [] })
      guard access.example != nil else { return nil }
      let managed: [String] = keys.filter { key in key.contains(":aws:policy/") && access.grants.joined().contains { key.hasSuffix($0) } }
      return BoundedRole(
        logicalID: role.logicalID, managedPolicies: managed, access: access, functions: functions[own] ?? [],
        servesRoute: routeRoles.contains(own))
    }
  }

  /// One for each group of roles that lack the same actions.
  static func warnings(_ gaps: [Gap], boundary: String) -> [String] {
    Dictionary(grouping: gaps.filter { !$0.isObstacle }, by: \.actions).map { actions, gaps in
      "\(gaps.map(\.logicalID).joined(separator: ", ")): calls of \(actions) fail unless you extend \(boundary)"
    }.sorted()
  }

  func gaps(under boundary: PermissionsBoundary) -> [Gap] {
    var declared: Set<String> = []
    let denied: [String] = access.grants.joined().filter { declared.insert($0).inserted && !boundary.allows($0) }
    guard !denied.isEmpty else { return [] }
    let actions: String = denied.map(DeclaredAccess.shown).joined(separator: ", ")
    let allowed: Set<String> = declared.subtracting(denied)
    // A route calls one action, so it lacks access only if nothing is left.
    if functions.isEmpty { return [Gap(logicalID: logicalID, actions: actions, isObstacle: servesRoute && allowed.isEmpty)] }
    let isObstacle: Bool = losesStatement(keeping: allowed)
    return functions.map { Gap(logicalID: $0, actions: actions, isObstacle: isObstacle) }
  }

  /// Whether a statement loses all its actions of some service.
  private func losesStatement(keeping allowed: Set<String>) -> Bool {
    let usable: Set<String> = Set(allowed.map(DeclaredAccess.service))
    return access.grants.contains { statement in
      Dictionary(grouping: statement, by: DeclaredAccess.service).contains { service, actions in
        // Listings such as ssm:DescribeParameters have a statement of their own only because they take no ARN.
        let isIncidental: Bool = usable.contains(service) && actions.allSatisfy { $0.contains(":List") || $0.contains(":Describe") }
        return allowed.isDisjoint(with: actions) && !isIncidental
      }
    }
  }
}
