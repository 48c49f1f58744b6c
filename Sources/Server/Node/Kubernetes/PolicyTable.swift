// The authorizers and API keys of policies. They are kept apart from those of the node's configuration and of other policies.
import APIModel
import Auth
import Catalog
import Config
import Gateway
import Kubernetes
import Runtime

struct PolicyTable {
  private let reserved: ReservedAddresses
  private var authorizers: [String: AuthorizerSettings] = [:]
  /// By key set: the ids of its keys in the catalog.
  private var keyIDs: [String: Set<String>] = [:]

  init(reserved: ReservedAddresses) { self.reserved = reserved }

  /// It has no functions, and of the node's configuration only the way to reach token issuers.
  func compiler(_ configuration: Configuration) -> APICompiler {
    var compiler: APICompiler = APICompiler(shared: configuration.executeAPI)
    (compiler.authorizers.authorizers, compiler.authorizers.issuers) = (authorizers, configuration.authorizers.issuers)
    return compiler
  }

  /// - Returns: why the authorizer is refused. Its routes then respond with 500.
  mutating func set(_ authorizer: PolicyAuthorizer?, named name: String) -> String? {
    authorizers[name] = nil
    guard let authorizer else { return nil }
    var settings: AuthorizerSettings = authorizer.settings
    let urls: [String?]
    let files: [String?]
    if case .jwt(var jwt) = settings.kind {
      jwt.sources += authorizer.issuers
      settings.kind = .jwt(jwt)
      urls = jwt.sources.flatMap { [$0.address, $0.keySetURL] } + jwt.issuers.map { Optional($0.url) }
      files = jwt.sources.map(\.trustPath)
    } else if case .introspection(let source) = settings.kind {
      (urls, files) = ([source.endpoint.url], [source.endpoint.trustPath])
    } else if case .forward(let source) = settings.kind {
      (urls, files) = ([source.endpoint.url], [source.endpoint.trustPath])
    } else {
      return "this type of authorizer is not available in Kubernetes"
    }
    if files.contains(where: { $0 != nil }) { return "an authorizer in Kubernetes cannot read the node's files" }
    if urls.contains(where: { $0.map(reserved.contains(url:)) ?? false }) { return "the authorizer's address \(ReservedAddresses.reason)" }
    authorizers[name] = settings
    return nil
  }

  mutating func set(_ keySet: APIKeySet?, named name: String, in catalog: inout KeyCatalog) {
    let planID: String = "\(ResourceOrigin.kubernetes.label):\(name)"
    let scope: KeyScope = KeyScope(name)
    let keys: [APIKey] = (keySet?.keys ?? [:]).map {
      APIKey(name: "\(planID)/\($0.key)", digest: scope.digest(of: $0.value), plans: [planID])
    }
    let ids: Set<String> = Set(keys.map(\.name))
    for id in keyIDs[name, default: []].subtracting(ids) { catalog.set(key: nil, id: id, from: .kubernetes) }
    for key in keys { catalog.set(key: CatalogKey(key), id: key.name, from: .kubernetes) }
    keyIDs[name] = ids.isEmpty ? nil : ids
    func scoped(_ limit: RateLimit) -> RateLimit {
      var limit: RateLimit = limit
      limit.scope = "\(ResourceOrigin.kubernetes.label) \(limit.scope)"
      return limit
    }
    let plan: UsagePlan? = keySet.map {
      UsagePlan(name: planID, apis: [name], limits: $0.plan?.limits.map(scoped) ?? [], quota: $0.plan?.quota.map(scoped))
    }
    catalog.set(plan: plan.map { CatalogPlan($0) }, id: planID, from: .kubernetes)
  }
}
