// Explains a request against a compiled configuration: that of the files, or the one that a node serves.
import APIModel
import Admin
import Auth
import Catalog
import Config
import Gateway
import Proxy
import Runtime

public struct RequestExplainer {
  let compiled: CompiledConfiguration
  let keys: KeyCatalog
  let identities: IdentityDirectory
  let mask: SecretMask
  /// Both are set only in a running node.
  var kubernetes: KubernetesStatus?
  var application: GatewayApplication?

  /// The response to `/explain`.
  public func explain(_ typed: TypedRequest) throws(Quantities.Refusal) -> JSONValue {
    let request: TypedRequest.Parsed = try typed.parsed(for: ProbedListener.all(compiled.configuration, kubernetes: kubernetes))
    let isConfigured: Bool = request.listener < compiled.configuration.listeners.count
    if SocketAddress(host: typed.client, port: 0) == nil { throw .init("--client: \"\(Shown.text(typed.client))\" is not an IP address") }
    var circumstances: RequestExplanation.Circumstances = RequestExplanation.Circumstances(
      RequestOrigin(
        id: (0, 0), trace: (0, 0), time: SystemTime().wall(), client: typed.client, port: request.port, isSecure: request.isSecure))
    (circumstances.body, circumstances.listener, circumstances.choosesCanary) = (typed.body ?? [], request.listener, typed.choosesCanary)
    circumstances.origin.explained = try caller(typed.caller, listener: request.listener)
    let digest: SHA256Digest? = typed.apiKey.map { SHA256Hasher().digest($0) }
    circumstances.keyOwner = isConfigured ? digest.map(owner) : nil
    circumstances.application = application
    let sockets: [Int] = groupListeners(for: request.port)
    let explanations: [RequestExplanation] = (sockets.isEmpty ? [request.listener] : sockets).map { listener in
      circumstances.listener = listener
      return RequestExplanation(
        request.text, circumstances, compiled.apis, compiled.deployments.served, limits: compiled.configuration.limitsOfAll, mask: mask,
        firewalls: compiled.deployments.firewalls.table)
    }
    let explanation: RequestExplanation = explanations.first(where: \.isRouted) ?? explanations[0]
    let sites: SiteCatalog = compiled.deployments.catalog
    let host: String = AdminGate.split(request.host)?.0 ?? ""
    let api: String = explanation.stations.first { $0.name == "api" }?.value[text: "id"] ?? String(host.prefix { $0 != "." })
    let origins: [ResourceOrigin?] =
      [sites.apis[api]?.origin, sites.domains[host]?.origin] + (digest.map(keys.claims(to:)) ?? []).map(\.origin)
    return [
      "routed": .bool(explanation.isRouted), "from_files": .bool(isConfigured && origins.allSatisfy { $0?.isConfigured ?? true }),
      "steps": .array(explanation.stations.map { ["name": .string($0.name), "value": $0.value, "text": .string($0.text)] }),
    ]
  }

  /// The Gateways and Ingress sockets that clients reach on a port, unless the configuration has a listener there.
  private func groupListeners(for port: UInt16) -> [Int] {
    if compiled.configuration.listeners.contains(where: { $0.address.port == port }) { return [] }
    return application?.groupListeners.filter { $0.value.port == port }.keys.sorted() ?? []
  }

  /// - Parameter name: of a user or a role. Nil for an unsigned request.
  private func caller(_ name: String?, listener: Int) throws(Quantities.Refusal) -> ExplainedCaller {
    let principals: [IAMPrincipal] = identities.principals.values.sorted { $0.arn > $1.arn }
    let principal: IAMPrincipal? = principals.first { $0.name == name || $0.arn == name }
    if let name, principal == nil {
      let near: String = NearMiss.nearest(to: name, among: principals.map(\.name)).map { "; did you mean \($0)?" } ?? ""
      throw .init("--caller: the configuration and its stacks have no user or role \"\(Shown.text(name))\"\(near)")
    }
    let listeners: [Configuration.Listener] = compiled.configuration.listeners
    return ExplainedCaller(
      identity: principal.map { IAMIdentity($0, accessKeyID: "") }, endpoint: listeners.dropFirst(listener).first?.endpoint,
      hasPrivateListener: listeners.contains { $0.endpoint != nil })
  }

  private func owner(ofKey digest: SHA256Digest) -> (value: JSONValue, text: String, plans: [UsagePlan]) {
    guard let key = keys.key(with: digest), let first = keys.claims(to: digest).first else {
      return (.null, "none in the configuration or its stacks", [])
    }
    let (origin, displayName): (String, String) = (first.origin.label, first.value.displayName)
    let label: String = displayName == key.name ? "\(key.name) (\(origin))" : "\(Shown.text(displayName)) (\(key.name), \(origin))"
    let shown: JSONValue = [
      "name": .string(key.name), "display_name": .string(displayName), "origin": .string(origin), "enabled": .bool(key.isEnabled),
      "plans": .array(key.plans.map { .string($0) }),
    ]
    return (
      shown, "\(label), \(key.isEnabled ? "enabled" : "disabled"), plans: \(key.plans.joined(separator: ", "))",
      key.isEnabled ? key.plans.compactMap(keys.plan(named:)) : []
    )
  }
}

extension RequestExplainer {
  public init(files compiled: CompiledConfiguration) {
    var (keys, builder): (KeyCatalog, DirectoryBuilder) = (KeyCatalog(), DirectoryBuilder())
    keys.configure(compiled.deployments.declarations)
    let identities: IdentityDirectory = builder.directory(
      compiled.configuration.access, roles: compiled.deployments.resources.roles, account: compiled.configuration.executeAPI.account)
    let secrets: ServedSecrets = ServedSecrets()
    secrets.use(compiled, records: nil)
    self.init(compiled: compiled, keys: keys, identities: identities, mask: secrets.mask)
  }
}
