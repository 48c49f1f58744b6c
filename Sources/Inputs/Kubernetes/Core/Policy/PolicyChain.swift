// Combines the TidegatePolicies of a Gateway, ListenerSet, listener, route and rule.
import APIModel

/// Limits add up. For each other section, the narrowest policy wins.
struct PolicyChain: Equatable {
  /// The request path has room for so many, besides the node's own and those of an API key.
  static let limitsMax: Int = 4

  private struct Link: Equatable {
    let policy: TidegatePolicy
    /// Nil for an ExtensionRef filter.
    let target: PolicyTarget?
    var problem: Problem?
  }

  /// From the widest to the narrowest.
  private var links: [Link] = []

  func targets(_ key: ObjectKey) -> Bool { links.contains { $0.target?.key == key } }

  /// - Parameter section: a listener or rule; nil for the policies on the whole object.
  func adding(on key: ObjectKey, section: String?, in context: TranslationContext) -> PolicyChain {
    let target: PolicyTarget = PolicyTarget(key: key, section: section)
    var chain: PolicyChain = self
    for policy in context.members(.policies(on: key)).compactMap({ context.value(TidegatePolicy.self, of: $0) }) {
      if key.kind == .httpRoute || key.kind == .grpcRoute { context.count(key, under: .attachedTargets(of: policy.key)) }
      // A misspelled or renamed section could be any, so the whole object fails.
      let missed: Problem? = section == nil ? policy.missedTargets[key] : nil
      if missed != nil || policy.targets.contains(target) { chain.links.append(Link(policy: policy, target: target, problem: missed)) }
    }
    return chain
  }

  func adding(named keys: [ObjectKey], in context: TranslationContext) throws(Problem) -> PolicyChain {
    var chain: PolicyChain = self
    for key in keys {
      guard let policy = context.value(TidegatePolicy.self, of: key) else { throw Problem("InvalidPolicy", "\(key) does not exist") }
      chain.links.append(Link(policy: policy, target: nil))
    }
    return chain
  }

  /// For the status of the policies of a rule that is not served.
  func countUse(on gateway: ObjectKey, in context: TranslationContext) {
    for link in links { context.count(gateway, under: .gateways(using: link.policy.key)) }
  }

  /// Also records the outcome for each policy's status.
  /// - Throws: if any policy cannot be applied. The route must then not be served.
  func apply(to route: inout PlainRoute, gateway: ObjectKey, in context: TranslationContext) throws(Problem) {
    var (authorizer, keys, cache): (Link?, Link?, Link?)
    var failure: Problem?
    for link in links {
      var problem: Problem? = link.policy.refusal ?? link.problem
      do throws(Problem) {
        if link.policy.authorizer != nil { try PolicyChain.replace(&authorizer, with: link, "authorizer", isProtection: true) }
        if link.policy.needsKey { try PolicyChain.replace(&keys, with: link, "apiKeys", isProtection: true) }
        if link.policy.cache != nil { try PolicyChain.replace(&cache, with: link, "cache", isProtection: false) }
        let limits: [RateLimit] = (route.limits + link.policy.limits).unique { $0 }
        guard limits.count <= PolicyChain.limitsMax else {
          throw Problem("Conflicted", "with those of other policies, a route would have more than \(PolicyChain.limitsMax) limits")
        }
        route.limits = limits
      } catch { problem = problem ?? error }
      context.count(gateway, problem: problem, under: .gateways(using: link.policy.key))
      if problem != nil, failure == nil { failure = Problem("InvalidPolicy", "\(link.policy.key) cannot be applied; see its status") }
    }
    if let failure { throw failure }
    if let policy = authorizer?.policy, policy.authorizer?.name != AuthorizerChoice.open { route.authorizer = policy.authorizer }
    // A backend trusts these headers, so clients cannot send them on a route that has another authorizer or none.
    var headers: HeaderChanges = authorizer?.policy.backendHeaders ?? HeaderChanges()
    headers.remove = links.filter { $0.policy.key != authorizer?.policy.key }.flatMap(\.policy.backendHeaders.set).map(\.name)
    if !headers.isEmpty { route.options.requestHeaders = headers.applied(after: route.options.requestHeaders) }
    if let keys { (route.needsKey, route.keyScope) = (true, keys.policy.name) }
    route.cache = cache?.policy.cache
  }

  private static func replace(_ holder: inout Link?, with link: Link, _ section: String, isProtection: Bool) throws(Problem) {
    if let wider = holder, wider.policy.key != link.policy.key {
      if wider.target == link.target { throw Problem("Conflicted", "\(wider.policy.key) also sets `\(section)` for the same target") }
      let isOpen: Bool = section == "authorizer" && wider.policy.authorizer?.name == AuthorizerChoice.open
      if isProtection, !isOpen, wider.policy.key.namespace != link.policy.key.namespace {
        throw Problem("Conflicted", "`\(section)` of \(wider.policy.key) cannot be replaced from another namespace")
      }
    }
    holder = link
  }
}
