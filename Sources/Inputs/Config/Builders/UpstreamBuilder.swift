// Builds one upstream's settings from its checked section.
import APIModel

struct UpstreamBuilder {
  let name: String
  let section: ConfigurationSection

  func upstream() -> UpstreamDefinition {
    let limits = section.child("limits")
    let timeouts = section.child("timeouts")
    let keepalive = section.child("keepalive")
    let addresses = (section["endpoints"]?.list ?? []).compactMap { $0.text ?? $0.section?.text("address") }
    let impliedTLS: UpstreamDefinition.TLS? = addresses.contains { $0.hasPrefix("https://") } ? .init(verify: true) : nil
    return .init(
      name: name,
      endpoints: (section["endpoints"]?.list ?? []).compactMap(endpoint),
      protocol: section.word("protocol"),
      tls: section.section("tls").map(tls) ?? impliedTLS,
      balance: balance(),
      health: section.section("health").map(health),
      ejection: ejection(section.child("ejection")),
      panicThreshold: section.needNumber("panic_threshold"),
      limits: .init(
        connections: limits.needInteger("connections"), pending: limits.needInteger("pending"),
        requests: limits.needInteger("requests"), isAdaptive: limits.needFlag("adaptive")),
      retries: retries(section.child("retries")),
      timeouts: .init(
        connect: timeouts.needDuration("connect"), firstByte: timeouts.needDuration("first_byte"),
        idle: timeouts.needDuration("idle"), request: timeouts.needDuration("request")),
      slowStart: section.needDuration("slow_start"),
      keepalive: .init(connections: keepalive.needInteger("connections"), idle: keepalive.needDuration("idle")),
      zoneAware: section.needFlag("zone_aware"),
      host: !section.gives("host") && addresses.contains { $0.contains("://") } ? .endpoint : section.word("host"),
      dnsFamily: section.word("dns_family"))
  }

  private func endpoint(_ value: CheckedValue) -> UpstreamDefinition.Endpoint? {
    if let text = value.text, let address = try? EndpointAddress.parse(text) {
      return .init(address: address, weight: 1, zone: nil, priority: 0)
    }
    guard let section = value.section, let address = try? EndpointAddress.parse(section.needText("address")) else { return nil }
    let zone = section.needText("zone")
    return .init(
      address: address, weight: section.needInteger("weight"), zone: zone.isEmpty ? nil : zone,
      priority: section.needInteger("priority"))
  }

  private func tls(_ section: ConfigurationSection) -> UpstreamDefinition.TLS {
    let pair: CertificateFiles? =
      if let certificate = section.text("certificate"), let key = section.text("key") {
        .init(certificate: certificate, key: key)
      } else {
        nil
      }
    var tls: UpstreamDefinition.TLS = .init(
      verify: section.needFlag("verify"), serverName: section.text("server_name"), trust: section.text("trust"),
      clientCertificate: pair)
    tls.offersPostQuantum = section.needFlag("post_quantum")
    return tls
  }

  private func balance() -> UpstreamDefinition.Balance {
    let long = section.section("balance")
    switch long?.text("policy") ?? section.text("balance") {
    case "round_robin": return .roundRobin
    case "least_requests": return .leastRequests
    case "peak_ewma": return .peakEWMA
    case "hash":
      let name = long?.text("name") ?? ""
      let key: UpstreamDefinition.HashKey =
        switch long?.text("on") {
        case "header": .header(name)
        case "cookie": .cookie(name)
        case "path": .path
        default: .client
        }
      return .hash(on: key, loadBound: long?["load_bound"]?.number ?? 1.25)
    case let other: preconditionFailure("`\(section.path).balance` passed the check as \(other ?? "nothing")")
    }
  }

  private func health(_ section: ConfigurationSection) -> UpstreamDefinition.Health {
    let expect = section.section("expect")
    let check: UpstreamDefinition.Health.Check =
      switch section.needText("type") {
      case "tcp": .tcp
      case "grpc": .grpc(service: section.text("service") ?? "")
      default:
        .http(
          path: section.text("path") ?? "/",
          statuses: StatusSet(expect?.texts("status").compactMap { try? StatusSet.codes($0) } ?? [200...299]),
          body: expect?.text("body"))
      }
    return .init(
      check: check, host: section.text("host"), interval: section.needDuration("interval"),
      timeout: section.needDuration("timeout"), jitter: section.needNumber("jitter"),
      healthy: section.needInteger("healthy"), unhealthy: section.needInteger("unhealthy"))
  }

  private func ejection(_ section: ConfigurationSection) -> UpstreamDefinition.Ejection {
    .init(
      consecutive: section.needInteger("consecutive"), failureRatio: section.needNumber("failure_ratio"),
      minRequests: section.needInteger("min_requests"), interval: section.needDuration("interval"),
      baseTime: section.needDuration("base_time"), maxTime: section.needDuration("max_time"),
      maxShare: section.needNumber("max_share"))
  }

  private func retries(_ section: ConfigurationSection) -> UpstreamDefinition.Retries {
    let on = section.texts("on")
    let budget = section.child("budget")
    return .init(
      onConnectFailure: on.contains("connect_failure"), onReset: on.contains("reset"), onTimeout: on.contains("timeout"),
      onRefusedStream: on.contains("refused_stream"),
      onStatuses: StatusSet(
        on.compactMap { try? StatusSet.codes($0) } + (on.contains("gateway_error") ? [502...504] : [])),
      attempts: section.needInteger("attempts"), budgetRatio: budget.needNumber("ratio"),
      budgetMinPerSecond: budget.needInteger("min_per_second"), unsafeMethods: section.needFlag("unsafe_methods"))
  }
}

extension UpstreamDefinition {
  private static let defaults: ConfigurationSection = {
    var checker = ConfigurationChecker(file: "", environment: [:], checkFiles: false)
    let empty = YAMLNode(content: .mapping([]), mark: .none, expandedCount: 1)
    return checker.check(empty, .section(ConfigurationTable.upstream), at: "").mustBeSection
  }()

  /// An upstream with one endpoint and the defaults of the configuration.
  ///
  /// - Parameter address: one that `EndpointAddress.parse` accepts.
  public init(name: String, address: String) {
    var section: ConfigurationSection = UpstreamDefinition.defaults
    let endpoint = CheckedValue(content: .text(address), mark: .none, path: "", given: true)
    section.values["endpoints"] = CheckedValue(content: .list([endpoint]), mark: .none, path: "", given: true)
    self = UpstreamBuilder(name: name, section: section).upstream()
  }
}
