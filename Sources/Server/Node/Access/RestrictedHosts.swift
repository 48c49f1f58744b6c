// Compiles the restrictions of domains and APIs for this node's listeners, and reports the settings that have no effect on it.
import APIModel
import Auth
import Config
import Gateway
import Proxy
import Runtime

struct RestrictedHosts: Sendable {
  private(set) var all: [HostRestrictions.Owner: HostRestrictions] = [:]
  private(set) var warnings: [String] = []
  private var listeners: [(hasTLS: Bool, endpoint: PrivateEndpoint?)] = []

  init() {}

  init(_ node: CompiledNode, apis: [ServedAPI], domains: [DomainDefinition]) {
    listeners = node.configuration.listeners.map { ($0.tls != nil, $0.endpoint) }
    for api in node.configuration.apis where api.access.security.isRestricting && api.document == nil {
      add(.plainAPI(name: api.name), "the API \(api.name)", api.access.security, isPrivate: api.access.isPrivate)
    }
    for entry in apis {
      guard let security = entry.isManaged ? node.managed.security[entry.id] : entry.outline.stages[0].security, security.isRestricting
      else { continue }
      let isPrivate: Bool = entry.outline.stages.contains { $0.exposure != .everywhere }
      add(.deployedAPI(id: entry.id), "the API \(Shown.text(entry.api.name))", security, isPrivate: isPrivate)
    }
    for var domain in domains {
      if domain.routingMode == .mappingsOnly, !domain.rules.isEmpty { warn(of: domain, "ignores its rules because of its routing mode") }
      if domain.routingMode == .rulesOnly, !domain.mappings.isEmpty { warn(of: domain, "ignores its mappings because of its routing mode") }
      // Under `tidegate dev` every listener is private, and stands for no endpoint.
      if node.isTolerant { domain.privateAccess = nil }
      guard domain.isRestricted else { continue }
      if let reason = whyClosed(domain) { warn(of: domain, "is private and responds with 403, because \(reason)") }
      add(.domain(domain.name), "the domain \(domain.name)", domain.security, domain: domain, isPrivate: domain.privateAccess != nil)
    }
  }

  private mutating func warn(of domain: DomainDefinition, _ text: String) { warnings.append("the domain \(domain.name) \(text)") }

  private mutating func add(
    _ owner: HostRestrictions.Owner, _ subject: String, _ security: EndpointSecurity, domain: DomainDefinition? = nil, isPrivate: Bool
  ) {
    all[owner] = HostRestrictions(security, domain: domain, isPrivate: isPrivate, listeners: listeners)
    guard security.isRestricting else { return }
    guard listeners.contains(where: { $0.hasTLS }) else {
      return warnings.append("\(subject) has a security policy or a strict access mode without effect, because no listener has `tls`")
    }
    if security.policy?.isPostQuantum == true, !TLSGroup.hasPostQuantum {
      warnings.append("\(subject) has a post-quantum security policy, but that key exchange needs OpenSSL 3.5 or newer")
    }
    if security.policy?.isFIPS == true { warnings.append("\(subject) gets the ciphers of its FIPS policy, but no validated module") }
  }

  private func whyClosed(_ domain: DomainDefinition) -> String? {
    guard let access = domain.privateAccess else { return nil }
    guard let policy = access.policy else { return "it has no policy" }
    do { _ = try PolicyDocument.ofDomain(domain.name, text: policy) } catch { return "its policy is not valid: \(error)" }
    let associated = listeners.filter { $0.endpoint != nil && access.endpoints?.contains($0.endpoint?.id ?? "") != false }
    if associated.isEmpty { return "it is not associated with the `vpc_endpoint` of a private listener" }
    let needsTLS: Bool = domain.security.mode == .strict && listeners.contains { $0.hasTLS }
    return needsTLS && !associated.contains { $0.hasTLS } ? "its access mode is strict, and its private listeners have no `tls`" : nil
  }
}

extension CompiledConfiguration {
  /// For each host pattern that is served, what its handshakes accept. Empty if no host has a policy.
  var tlsPolicies: [String: TLSHostPolicy?] {
    let all: [HostRestrictions.Owner: HostRestrictions] = deployments.restrictedHosts.all
    guard all.values.contains(where: { $0.tls != nil }) else { return [:] }
    var policies: [String: TLSHostPolicy?] = [:]
    func add(_ hosts: [String], of owner: HostRestrictions.Owner) {
      for host in hosts { policies.updateValue(all[owner]?.tls, forKey: host) }
    }
    for api in plain.apis { add(api.hosts, of: .plainAPI(name: api.name)) }
    for (hosts, entry) in zip(deployments.apiHosts, deployments.entries) { add(hosts, of: .deployedAPI(id: entry.id)) }
    for domain in deployments.domains { add([domain.name], of: .domain(domain.name)) }
    return policies
  }
}
