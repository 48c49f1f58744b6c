// Builds Configuration values from a document that has passed all checks. It validates nothing. A missing value means that this file and
// ConfigurationTable disagree, and traps.
import APIModel
import Cache
import Gateway
import Runtime

public struct ConfigurationBuilder {
  public let file: String
  let processors: Int
  public var environment: [String: String] = [:]

  public init(file: String, processors: Int, environment: [String: String] = [:]) {
    (self.file, self.processors, self.environment) = (file, processors, environment)
  }

  public func configuration(_ root: ConfigurationSection) -> Configuration {
    Configuration(
      file: file,
      node: node(root.child("node")),
      cluster: root.section("cluster").map(cluster),
      listeners: root.sections("listeners").map { listener($0, among: root.sections("listeners")) },
      admin: admin(root.child("admin")),
      upstreams: upstreams(root),
      apis: root.sections("apis").map { api($0, isOnly: root.sections("apis").count + root.sections("stacks").count == 1) },
      functions: functions(root), stacks: root.sections("stacks").map(stack),
      domains: root.sections("domains").map(domain),
      executeAPI: executeAPI(root.child("execute_api"), endpoints: root.awsEndpoints),
      acme: acme(root.child("acme")), dns: root.section("dns").map(dns),
      cache: cache(root.child("cache")),
      throttles: throttles(root) ?? [],
      apiKeys: apiKeys(root), usagePlans: (root["usage_plans"]?.map ?? []).map { usagePlan($0.key, $0.value.mustBeSection) },
      metrics: metrics(root.child("metrics")),
      openTelemetry: root.section("opentelemetry").map(openTelemetry),
      log: .init(
        access: logFile(root, "access"), execution: logFile(root, "execution"),
        level: root.child("log").word("level"), storeBytes: root.child("log").needSize("store"),
        cloudWatch: root.child("log").section("cloudwatch").flatMap { try? .init($0, environment: environment, isForLogs: true) }),
      limits: limits(root.child("limits")),
      forwarding: forwarding(root.child("forwarding")), access: Configuration.Access(root),
      authorizers: authorizers(root),
      places: ConfigurationPlaces(file: file, root: root),
      redacted: EffectiveConfiguration.shown(root), secrets: EffectiveConfiguration.secrets(root),
      definitions: StableHash.hash(
        EffectiveConfiguration.json(
          root.without { $0.isDeployedAPI },
          only: [
            "upstreams", "apis", "domains", "execute_api", "api_keys", "usage_plans", "limits", "forwarding",
          ])))
  }

  private func metrics(_ section: ConfigurationSection) -> Configuration.Metrics {
    let embedded = section.needText("emf")
    return .init(
      isByRoute: section.needFlag("by_route"), keep: section.needDuration("keep"), keepHours: section.needDuration("keep_hours"),
      bytesMax: section.needSize("size"), namespace: section.needText("namespace"), logGroup: section.needText("log_group"),
      embedded: embedded == "off" ? nil : embedded,
      cloudWatch: section.section("cloudwatch").map { service in
        guard let settings = try? Configuration.CloudWatch(service, environment: environment) else {
          preconditionFailure("`\(service.path)` passed the check without being complete")
        }
        return settings
      })
  }

  private func openTelemetry(_ section: ConfigurationSection) -> Configuration.OpenTelemetry {
    .init(
      endpoint: section.service("endpoint"), headers: fields(section["headers"]), service: section.needText("service"),
      traces: section.needNumber("traces"), interval: section.needDuration("metrics"))
  }

  private func node(_ section: ConfigurationSection) -> Configuration.LocalNode {
    let workers = section.needInteger("workers")
    let zone = section.needText("zone")
    return .init(
      name: section.needText("name"), zone: zone.isEmpty ? nil : zone, weight: section.needNumber("weight"), data: section.needText("data"),
      workers: workers == 0 ? max(1, processors) : workers, drain: section.needDuration("drain"),
      drainDelay: section.needDuration("drain_delay"), storage: StorageKeys(section))
  }

  private func cluster(_ section: ConfigurationSection) -> Configuration.Cluster {
    .init(
      name: section.needText("name"), listen: section.address("listen"),
      advertise: section.text("advertise") == nil ? nil : section.address("advertise"),
      peer: section.text("peer") == nil ? nil : section.address("peer"),
      seeds: section.texts("seeds"), keys: section.texts("keys"))
  }

  private func listener(_ section: ConfigurationSection, among all: [ConfigurationSection]) -> Configuration.Listener {
    .init(
      address: section.address("address"), tls: section.section("tls").map(serverTLS),
      proxyProtocol: section.needFlag("proxy_protocol"), http2: section.needFlag("http2"), api: section.text("api"),
      httpsRedirect: httpsRedirect(section, among: all), endpoint: section.privateEndpoint)
  }

  private func admin(_ section: ConfigurationSection) -> Configuration.Admin {
    .init(
      listen: section.address("listen"), token: section.text("token"), readToken: section.text("read_token"),
      operators: section.texts("operators"), tls: section.section("tls").map(serverTLS),
      client: section.section("client_certificate").map { .init(certificate: $0.needText("certificate"), key: $0.needText("key")) },
      accessKeys: fields(section["access_keys"]), deployers: section.texts("deployers"))
  }

  private func serverTLS(_ section: ConfigurationSection) -> Configuration.ServerTLS {
    let client = section.section("client")
    return .init(
      certificates: section.sections("certificates").map {
        .init(certificate: $0.needText("certificate"), key: $0.needText("key"))
      },
      clientMode: client?.word("mode") ?? .off, clientTrust: client?.text("trust"),
      minVersion: section.word("min_version"), alpn: section.texts("alpn"), ticketKeys: section.texts("ticket_keys"),
      acme: section.acmeNames)
  }

  fileprivate func api(_ section: ConfigurationSection, isOnly: Bool) -> Configuration.API {
    // A document has a host of its own; beside other APIs it takes no other unasked.
    let takesHosts = !section.isDeployedAPI || section["hosts"]?.given ?? false || isOnly
    let hosts = takesHosts ? section.texts("hosts").map { $0.lowercased() } : []
    return .init(
      name: section.text("name") ?? "",
      flavour: section.text("protocol").flatMap { Configuration.API.Flavour(rawValue: $0) },
      hosts: hosts, document: document(of: section, hosts),
      routes: routes(of: section), routeDefaults: sharedOptions(section, inheriting: RouteOptions()),
      throttles: throttles(section) ?? [], needsKey: section.needFlag("api_key_required"), cache: section.section("cache").map(routeCache),
      accessLog: section.text("access_log"), access: section.accessSettings, authorizer: section.authorizerChoice(),
      webSocket: WebSocketSection(api: section).settings)
  }

  private func document(of api: ConfigurationSection, _ hosts: [String]) -> Configuration.Document? {
    if let path = api.text("openapi") { return document(path, api, hosts) }
    guard api.isDeployedAPI else { return nil }
    var result: Configuration.Document = document("\(file)#\(api.text("name") ?? "")", api, hosts)
    result.generated = WebSocketSection(api: api).document
    return result
  }

  private func executeAPI(_ section: ConfigurationSection, endpoints: [String: String]) -> Configuration.ExecuteAPI {
    .init(
      suffix: section.needText("suffix").lowercased(), account: section.needText("account"), payloadBytesMax: section.needSize("payload"),
      isAdaptive: section.needFlag("adaptive"), region: section.needText("region"), endpoints: endpoints)
  }

  private func document(_ path: String, _ section: ConfigurationSection, _ hosts: [String]) -> Configuration.Document {
    let (portable, files) = EffectiveConfiguration.portable(section, hosts: hosts)
    return .init(
      path: path, id: section.text("id"), basePath: section.word("basepath"),
      stages: (section["stages"]?.map ?? []).map { member in
        let stage = member.value.mustBeSection
        return .init(
          name: member.key, variables: fields(stage["variables"]), canary: stage.section("canary").map(canary),
          remapsHeaders: stage.needFlag("remap_headers"), accessLog: stage.text("access_log"),
          execution: execution(stage), throttles: throttles(stage),
          caching: stage.section("cache").flatMap(stageCaching), isDetailed: stage["detailed_metrics"]?.flag,
          methods: (stage["methods"]?.map ?? []).map { member in
            let method = member.value.mustBeSection
            return .init(
              operation: member.key, throttles: throttles(method), cost: UInt32(method.needInteger("cost")),
              needsKey: method["api_key_required"]?.flag, priority: method.word("priority"),
              isDetailed: method["detailed_metrics"]?.flag, caching: method.section("cache").map(stageCaching),
              httpCache: method.section("http_cache").map(routeCache), execution: execution(stage, method),
              authorizer: method.gives("authorizer") || method.gives("scopes") ? method.authorizerChoice(in: section) : nil)
          })
      }, portable: portable, files: files, values: section.textMap("values"))
  }

  private func execution(_ stage: ConfigurationSection, _ method: ConfigurationSection? = nil) -> ExecutionLogging? {
    ExecutionLogging.Level(rawValue: method?.text("execution_log") ?? stage.needText("execution_log")).map {
      ExecutionLogging(level: $0, tracesData: method?["data_trace"]?.flag ?? stage.needFlag("data_trace"))
    }
  }

  private func logFile(_ root: ConfigurationSection, _ name: String) -> String? {
    let path = root.child("log").needText(name)
    return path == "off" ? nil : path
  }

  private func stageCaching(_ section: ConfigurationSection) -> StageCaching? {
    guard section.needFlag("enabled") else { return nil }
    var caching = StageCaching(
      seconds: section.needDuration("ttl").components.seconds, errorSeconds: section.needDuration("error_ttl").components.seconds,
      statusTTLs: statusTTLs(section["status_ttl"]), invalidation: section.word("invalidation"))
    caching.ignoredCredentials = Set(section.texts("ignore_credentials"))
    return caching
  }

  private func canary(_ section: ConfigurationSection) -> Configuration.Canary {
    .init(
      percent: section.needNumber("percent"), path: section.text("openapi"), variables: fields(section["variables"]),
      stickyHeader: section.text("sticky"))
  }

  private func fields(_ value: CheckedValue?) -> [Configuration.Field] {
    (value?.map ?? []).map { .init(name: $0.key, value: $0.value.text ?? "") }
  }

  public func domain(_ section: ConfigurationSection) -> Configuration.Domain {
    // The service's name for the empty base path (API Gateway API reference, "CreateBasePathMapping").
    let mappings = fields(section["mappings"]).map { Configuration.Field(name: $0.name == "(none)" ? "" : $0.name, value: $0.value) }
    return .init(
      name: section.needText("name").lowercased(), mappings: mappings, rules: routingRules(section), trustStore: section.text("mutual_tls"))
  }

  func routeCache(_ section: ConfigurationSection) -> Configuration.RouteCache {
    let key = section.child("key")
    return .init(
      isEnabled: section.needFlag("enabled"), defaultTTL: section["default_ttl"]?.duration, maximumTTL: section["maximum_ttl"]?.duration,
      negativeTTL: section["negative_ttl"]?.duration, statusTTLs: statusTTLs(section["status_ttl"]),
      heuristics: section.needFlag("heuristics"),
      staleWhileRevalidate: section["stale_while_revalidate"]?.duration ?? .zero,
      staleIfError: section["stale_if_error"]?.duration ?? .zero, bodyBytesMax: section["body_max"]?.size ?? 0,
      keyMethod: key.needFlag("method"), keyHost: key.needFlag("host"), keyQuery: key["query"].map { _ in key.texts("query") },
      keyHeaders: key.texts("headers"),
      bypass: section.texts("bypass"), allowsPurgeMethod: section.needFlag("purge_method"),
      ignoredCredentials: section.texts("ignore_credentials"))
  }

  private func statusTTLs(_ value: CheckedValue?) -> [StatusTTL] {
    let all = (value?.map ?? []).compactMap { member in
      (try? StatusSet.codes(member.key)).map { StatusTTL(statuses: $0, ttl: (member.value.duration ?? .zero).components.seconds) }
    }
    return all.sorted { ($0.statuses.count, $0.statuses.lowerBound) < ($1.statuses.count, $1.statuses.lowerBound) }
  }

  private func cache(_ section: ConfigurationSection) -> Configuration.CacheSizes {
    .init(
      ramBytes: section["ram"]?.size ?? 0, diskBytes: section["disk"]?.size, diskKey: section["disk_key"]?.text,
      replicas: section.needInteger("replicas"), hotCopies: section.needFlag("hot_copies"), fills: section.needInteger("fills"))
  }

  public func throttles(_ section: ConfigurationSection) -> [Configuration.Throttle]? {
    section["throttle"].map { _ in section.sections("throttle").map { $0.throttle() } }
  }

  private func forwarding(_ section: ConfigurationSection) -> Configuration.Forwarding {
    .init(
      trusted: section.texts("trusted").compactMap { AddressRange($0) }, hops: section.needInteger("hops"),
      mode: section.word("mode"), forwarded: section.needFlag("forwarded"), via: section.needFlag("via"))
  }

  private func limits(_ section: ConfigurationSection) -> Configuration.Limits {
    let http2 = section.child("http2")
    return .init(
      targetBytes: section.needSize("target"), headerBytes: section.needSize("header_bytes"),
      headerCount: section.needInteger("header_count"), bodyBytes: section.needSize("body"),
      headTimeout: section.needDuration("head_timeout"), bodyTimeout: section.needDuration("body_timeout"),
      halfCloseTimeout: section.needDuration("half_close_timeout"),
      idleTimeout: section.needDuration("idle_timeout"), tunnelTimeout: section.needDuration("tunnel_timeout"),
      connections: section.needInteger("connections"),
      http2: .init(
        maxStreams: http2.needInteger("max_streams"), controlFrames: http2.needInteger("control_frames"),
        streamBufferBytes: http2.needSize("stream_buffer")))
  }
}

extension ConfigurationSection {
  /// The same but for some of its APIs: a document is deployed on all nodes, whatever their files say.
  fileprivate func without(_ isLeftOut: (ConfigurationSection) -> Bool) -> ConfigurationSection {
    guard let apis = self["apis"], let list = apis.list else { return self }
    var copy = self
    let rest = list.filter { !($0.section.map(isLeftOut) ?? false) }
    copy.values["apis"] = CheckedValue(content: .list(rest), mark: apis.mark, path: apis.path, given: apis.given)
    return copy
  }
}

extension Configuration.API {
  /// An API as another node gives it (`Configuration.Document.portable`).
  ///
  /// - Throws: what this build does not know in it.
  public init(portable text: String) throws(CompileFault) {
    var checker = ConfigurationChecker(file: "", environment: [:], checkFiles: false)
    guard let tree = try? YAMLTree.compose(Array(text.utf8), limits: YAMLLimits()) else {
      throw CompileFault(description: "its settings cannot be read")
    }
    let section = checker.check(tree, .section(ConfigurationTable.api), at: "").section
    if let section {
      ConfigurationRules(root: section, checkRouteKeys: ConfigurationRules.basicRouteKeyCheck).throttles(of: section, [], &checker)
    }
    guard let section, checker.faults.isEmpty else {
      throw CompileFault(faults: checker.faults.map { "its settings: \($0.path): \($0.reason)" })
    }
    if section["openapi"] == nil { throw CompileFault(description: "its settings name no document") }
    self = ConfigurationBuilder(file: "", processors: 1).api(section, isOnly: false)
  }
}

extension ConfigurationSection {
  /// A section `throttle` that passed the check.
  func throttle() -> Configuration.Throttle {
    let (ipv4Bits, ipv6Bits) = (needInteger("ipv4_prefix"), needInteger("ipv6_prefix"))
    let atOnce = self["concurrent"]?.integer.map { UInt32($0) }
    guard let rate = atOnce.map({ RequestRate(atOnce: $0) }) ?? text("rate").flatMap({ try? RequestRate($0) }) else {
      preconditionFailure("`\(path)` passed the check without being a limit")
    }
    return .init(
      units: rate.units, period: rate.period, burst: self["burst"]?.integer.map { UInt32($0) } ?? rate.whole,
      algorithm: atOnce != nil ? .concurrent : text("algorithm") == "sliding_window" ? .slidingWindow : .tokenBucket,
      subjects: texts("by").compactMap { try? LimitSubject($0, ipv4Bits: ipv4Bits, ipv6Bits: ipv6Bits).subject },
      exempt: texts("except").compactMap { AddressRange($0) }, isShared: needText("scope") == "cluster", isDryRun: needFlag("dry_run"),
      tellsClients: needFlag("fields"))
  }
}

/// Values that a checked document without faults always has.
extension ConfigurationSection {
  private func must<Value>(_ key: String, _ value: Value?) -> Value {
    guard let value else { preconditionFailure("`\(path).\(key)` passed the check without a value of its type") }
    return value
  }

  func child(_ key: String) -> ConfigurationSection { must(key, self[key]?.section) }
  func needText(_ key: String) -> String { must(key, self[key]?.text) }
  func needInteger(_ key: String) -> Int { must(key, self[key]?.integer) }
  func needNumber(_ key: String) -> Double { must(key, self[key]?.number) }
  func needFlag(_ key: String) -> Bool { must(key, self[key]?.flag) }
  func needDuration(_ key: String) -> Duration { must(key, self[key]?.duration) }
  func needSize(_ key: String) -> Int { must(key, self[key]?.size) }
  public func address(_ key: String) -> HostPort { must(key, self[key]?.text.flatMap { try? HostPort.parse($0, portMin: 0) }) }
  public func service(_ key: String) -> ServiceURL { must(key, self[key]?.text.flatMap { try? ServiceURL.parse($0, takesPath: true) }) }
  public func word<Word: RawRepresentable<String>>(_ key: String) -> Word { must(key, self[key]?.text.flatMap(Word.init(rawValue:))) }
}

extension CheckedValue {
  public var mustBeSection: ConfigurationSection {
    guard let section else { preconditionFailure("`\(path)` passed the check without being a mapping") }
    return section
  }
}
