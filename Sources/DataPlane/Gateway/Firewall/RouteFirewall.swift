// Connects the web ACLs of one API to the node's counters and evaluators.
import APIModel
import Runtime
import WAF

final class RouteFirewall: Sendable {
  let firewall: Firewall
  /// By the index of the rate-based rule.
  let limiters: [RateLimiter]
  let secret: KeyedHash.Key
  let access: AccessServices
  /// The headers that a rule may insert, and that a client therefore must not send. Nil if there are none.
  let insertedHeaders: IdentityHeaders?

  fileprivate init(_ firewall: Firewall, _ counters: RateLimiters?, secret: KeyedHash.Key?, access: AccessServices) {
    (self.firewall, self.secret, self.access) = (firewall, secret ?? KeyedHash.Key(low: 0, high: 0), access)
    limiters = (firewall.program?.rateLimits ?? []).map { counters?.limiter(for: $0) ?? RateLimiter() }
    let actions: [WAFAction] = firewall.program.map { $0.rules.compactMap(\.action) + [$0.acl.defaultAction] } ?? []
    let names: [String] = actions.flatMap(\.insertedHeaders).map { WebACLProgram.headerPrefix + $0.name }
    insertedHeaders = names.isEmpty ? nil : IdentityHeaders(names)
  }
}

struct RouteFirewallCompiler {
  /// It is needed only while the API compiles, and would keep replaced web ACLs alive.
  private weak var table: FirewallTable?
  private let counters: RateLimiters?
  private let secret: KeyedHash.Key?
  private let access: AccessServices
  private var compiled: [ObjectIdentifier: RouteFirewall] = [:]
  private var assignments: [(stage: StagePlan, operation: OperationPlan?, firewall: Firewall?)] = []

  init(_ environment: RouteEnvironment) {
    (counters, secret, access) = (environment.limiters, environment.limitSecret, environment.services.access)
    table = environment.services.firewalls
  }

  /// Gives the blueprint its web ACL, if it has one.
  mutating func assign(to blueprint: inout RouteBlueprint) -> RouteFirewall? {
    guard blueprint.takesClientRequests else { return nil }
    blueprint.firewall = table?.find(blueprint.stage, blueprint.operation)
    assignments.append((blueprint.stage, blueprint.operation, blueprint.firewall))
    guard let firewall = blueprint.firewall else { return nil }
    let result: RouteFirewall = compiled[ObjectIdentifier(firewall)] ?? RouteFirewall(firewall, counters, secret: secret, access: access)
    compiled[ObjectIdentifier(firewall)] = result
    return result
  }

  func isCurrent(with table: FirewallTable?) -> Bool { assignments.allSatisfy { table?.find($0.stage, $0.operation) === $0.firewall } }
}
