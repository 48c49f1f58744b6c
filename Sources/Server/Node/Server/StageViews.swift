// The response to `/stages`: the stages of OpenAPI documents and of APIs with plain routes, and the domains of all origins.
import APIModel
import Catalog
import Config
import Gateway
import Glibc
import Logs
import Runtime

enum StageViews {
  /// For tests that compare ways of deploying: `/stages` also shows the compiled plans, masked with this key.
  private static let planKey: String = getenv("TIDEGATE_DEBUG_PLANS").map { String(cString: $0) } ?? ""

  /// Renders when it is called, so that a deployment does not pay for describing every other API.
  static func stages(
    _ compiled: CompiledConfiguration, secrets: ServedSecrets, resources: SharedCatalog, logs: LogCollector
  ) -> @Sendable () -> JSONValue {
    let (apis, configuration) = (compiled.deployments.apis, compiled.node.configuration)
    let (catalog, rootStage): (SiteCatalog, String?) = (compiled.deployments.catalog, compiled.node.rootStage)
    return {
      let (mask, domains): (SecretMask, [DomainDefinition]) = (secrets.mask, catalog.orderedDomains.map(\.value))
      let deployed = apis.flatMap { api in api.stages.map { stage(of: api, $0, urls: urls(of: api, $0, domains), mask: mask) } }
      let own = configuration.apis.filter { $0.document == nil }.map(defaultStage)
      let origins: [ResourceOrigin?] = deployed.map { catalog.apis[$0["api_id"]?.stringValue ?? ""]?.origin } + own.map { _ in .file }
      let exposures: [StageRestrictions.Exposure] = apis.flatMap(\.stages).map(\.plan.restrictions.exposure) + own.map { _ in .everywhere }
      let stages: [JSONValue] = (deployed + own).enumerated().map { index, stage in
        let found: [String] = addresses(of: stage, exposures[index], on: configuration.listeners, rootStage: rootStage)
        let origin: JSONValue = origins[index].map { .string($0.label) } ?? .null
        return .object(stage.members + [JSONMember("origin", origin), JSONMember("addresses", JSONValue(strings: found))])
      }
      let unserved: [JSONValue] = catalog.unservedDomains.claims { _ in true }.map { domain($0, isServed: false) }
      var view: JSONValue = [
        "stages": .array(stages), "domains": .array(catalog.orderedDomains.map { domain($0, isServed: true) } + unserved),
        "listeners": .array(configuration.listeners.map(listener)),
      ]
      guard planKey.utf8.count >= PlanMask.keyBytesMin else { return view }
      let groups: [String] = apis.flatMap(\.stages).map(\.plan).filter(\.hasAccessLog).map(\.identity).map {
        "\($0.apiID)/\($0.stage) \(logs.accessLogGroup(api: $0.apiID, stage: $0.stage))"
      }
      var planMask: PlanMask = PlanMask(key: planKey)
      view[at: "resources"] = planMask.json(resources.read { $0 }.structure.merging(["access_logs": JSONValue(strings: groups)]))
      return view
    }
  }

  private static func listener(_ listener: Configuration.Listener) -> JSONValue {
    [
      "address": .string(listener.address.description), "tls": .bool(listener.tls != nil),
      "client_certificates": .string(listener.tls?.clientMode.rawValue ?? "off"), "api": listener.api.map { .string($0) } ?? .null,
      "private": .bool(listener.endpoint != nil), "proxy_protocol": .bool(listener.proxyProtocol),
      "redirects_to_https": .bool(listener.httpsRedirect != nil),
    ]
  }

  /// Whole URLs, with the schemes and ports of the listeners that serve the stage.
  private static func addresses(
    of stage: JSONValue, _ exposure: StageRestrictions.Exposure, on listeners: [Configuration.Listener], rootStage: String?
  ) -> [String] {
    let isPrivate: Bool = exposure == .privateListeners || exposure != .everywhere && listeners.contains { $0.endpoint != nil }
    var seen: Set<String> = []
    return listeners.filter { $0.httpsRedirect == nil && ($0.endpoint != nil || !isPrivate) }.flatMap { listener -> [String] in
      var places: [String] = stage[at: "urls"].strings.filter { !$0.hasPrefix("*.") }
      if let api = listener.api {
        guard [stage[text: "api"], stage[text: "api_id"]].contains(api), let name = stage[text: "stage"] else { return [] }
        places = [name == "$default" || name == rootStage ? "*" : "*/\(name)"]
      }
      let scheme: String = (stage[text: "protocol"] == "websocket" ? "ws" : "http") + (listener.tls == nil ? "" : "s")
      let port: String = listener.address.port == (listener.tls == nil ? 80 : 443) ? "" : ":\(listener.address.port)"
      return places.map { place in
        let host: Substring = place.prefix { $0 != "/" }
        return "\(scheme)://\(host == "*" ? listener.address.description : host + port)\(place[host.endIndex...])"
      }
    }.filter { seen.insert($0).inserted }
  }

  private static func domain(_ entry: CatalogEntry<DomainDefinition>, isServed: Bool) -> JSONValue {
    let mappings: [JSONValue] = entry.value.mappings.map { ["path": .string($0.path), "to": .string($0.target.description)] }
    return [
      "name": .string(entry.id), "origin": .string(entry.origin.label), "served": .bool(isServed), "mappings": .array(mappings),
      "rules": JSONValue(entry.value.rules.count), "mutual_tls": .bool(entry.value.trustStore != nil),
      "private": .bool(entry.value.privateAccess != nil), "strict": .bool(entry.value.security.mode == .strict),
      "security_policy": entry.value.security.policy.map { .string($0.rawValue) } ?? .null,
    ]
  }

  /// Hosts with what leads to the stage in their paths.
  private static func urls(of api: DeployedAPI, _ stage: DeployedStage, _ domains: [DomainDefinition]) -> [String] {
    let (name, identity) = (stage.plan.identity.stage, stage.plan.identity)
    let part = name == "$default" ? "" : "/\(name)"
    var urls = api.hosts.map { $0 + part }
    for var domain in domains {
      if domain.routingMode == .mappingsOnly { domain.rules = [] }
      if domain.routingMode == .rulesOnly { domain.mappings = [] }
      let unconditional = domain.rules.filter { $0.condition.headers.isEmpty }
      for mapping in unconditional.map({ .init(path: $0.stripsBasePath ? $0.basePath : "", target: $0.target) }) + domain.mappings {
        let target: StageReference = mapping.target
        guard target.api == api.name || target.api == identity.apiID, target.stage == nil || target.stage == name else { continue }
        urls.append(domain.name + (mapping.path.isEmpty ? "" : "/\(mapping.path)") + (target.stage == nil ? part : ""))
      }
    }
    return urls
  }

  private static func stage(of api: DeployedAPI, _ stage: DeployedStage, urls: [String], mask: SecretMask) -> JSONValue {
    let plan = stage.plan
    let limits = plan.operations.flatMap(\.admission.limits)
    let canary = stage.canary.map { canary -> JSONValue in
      .object([
        JSONMember("percent", JSONValue(stage.canaryPercent)), JSONMember("deployment", .string(canary.identity.deploymentID)),
        JSONMember("sticky", stage.stickyName.map { .string($0) } ?? .null), JSONMember("variables", variables(canary, mask)),
      ])
    }
    let members: [JSONMember] = [
      JSONMember("api", .string(api.name)), JSONMember("api_id", .string(plan.identity.apiID)),
      JSONMember("stage", .string(plan.identity.stage)),
      JSONMember("protocol", .string(plan.webSocket == nil ? plan.kind.rawValue.lowercased() : "websocket")),
      JSONMember("urls", .array(urls.map { .string($0) })), JSONMember("deployment", .string(plan.identity.deploymentID)),
      JSONMember("operations", JSONValue(plan.operations.count)), JSONMember("variables", variables(plan, mask)),
      JSONMember("canary", canary ?? .null), JSONMember("limits", self.limits(limits)),
      JSONMember("cached_operations", JSONValue(plan.operations.count { $0.cacheSeconds > 0 })),
      JSONMember("access_log", .string(plan.hasAccessLog ? "own format" : "as all")),
      JSONMember("execution_log", .string(plan.execution?.level.rawValue ?? "off")),
    ]
    guard planKey.utf8.count >= PlanMask.keyBytesMin else { return .object(members) }
    var planMask: PlanMask = PlanMask(key: planKey)
    let plans: [JSONValue] = [plan, stage.canary].compactMap { $0?.structure }.map { planMask.json($0) }
    return .object(members + [JSONMember("plans", .array(plans)), JSONMember("closed", .bool(!api.closedHosts.isEmpty))])
  }

  private static func variables(_ plan: StagePlan, _ mask: SecretMask) -> JSONValue {
    .object(plan.variables.map { JSONMember($0.name, .string(mask.value($0.value, named: $0.name))) })
  }

  /// The only stage of an API of routes.
  private static func defaultStage(_ api: APISettings) -> JSONValue {
    let limits = api.routes.flatMap { AdmissionRules($0, of: api).limits }
    return .object([
      JSONMember("api", .string(api.name)), JSONMember("api_id", .string(api.name)), JSONMember("stage", "$default"),
      JSONMember("protocol", "http"), JSONMember("urls", .array(api.hosts.map { .string($0) })), JSONMember("deployment", .null),
      JSONMember("operations", JSONValue(Set(api.routes.map(\.key)).count)), JSONMember("variables", .object([])),
      JSONMember("canary", .null),
      JSONMember("limits", self.limits(limits)),
      JSONMember("cached_operations", JSONValue(api.routes.count { ($0.cache ?? api.cache)?.isEnabled ?? false })),
      JSONMember("access_log", .string(api.accessLog == nil ? "as all" : "own format")), JSONMember("execution_log", "off"),
    ])
  }

  /// Each once, however many operations it stands before.
  private static func limits(_ limits: [RateLimit]) -> JSONValue {
    var seen: Set<RateLimit> = []
    return .array(
      limits.filter { seen.insert($0).inserted }.map { limit in
        .object([
          JSONMember("of", .string(limit.scope)), JSONMember("algorithm", .string(limit.algorithm.rawValue)),
          JSONMember("units", JSONValue(UInt64(limit.units))), JSONMember("period_ms", JSONValue(limit.period / 1_000_000)),
          JSONMember("burst", JSONValue(UInt64(limit.burst))), JSONMember("by", .array(limit.subjects.map { .string($0.text) })),
        ])
      })
  }
}
