// Reads the custom domain names of a template and their mappings.
import APIModel
import Runtime

/// Collects the domains of a stack, both from their own resources and from SAM's `Domain`.
struct DomainSettings {
  private let catalog: APICatalog
  private var mappings: OrderedMap<NamedValues<StageReference>> = OrderedMap()
  /// By host name. It includes domains without a mapping, because another stack may map them.
  private var trustStores: OrderedMap<String> = OrderedMap()
  private var declaredHosts: [String] = []
  /// The host names that the stack maps and does not declare.
  private(set) var borrowedHosts: [String] = []
  /// As `StackOutline.domainOwners`.
  private(set) var owners: [String: String] = [:]

  private var expansion: Expansion { catalog.stack.expansion }

  init(_ catalog: APICatalog) {
    self.catalog = catalog
    for (_, draft) in catalog.drafts.entries { addSAMDomain(of: draft) }
    var doubtsByHost: [String: [String]] = [:]
    // A domain whose name is not known may be that of any mapping.
    var sharedDoubts: [String] = []
    for domain in catalog.stack.take("AWS::ApiGateway::DomainName", "AWS::ApiGatewayV2::DomainName") {
      let unread: [String] = domain.written.doubts + domain.properties.doubts + domain.flaws
      let doubts: [String] = unread + readMutualTLS(domain["MutualTlsAuthentication"], host: domain["DomainName"], of: domain)
      expansion.demand(doubts)
      doubtsByHost[DomainSettings.host(domain["DomainName"]) ?? "", default: []] += doubts
      if domain["DomainName"].knownText == nil { sharedDoubts += doubts }
      declare(domain)
    }
    for mapping in catalog.stack.take("AWS::ApiGateway::BasePathMapping", "AWS::ApiGatewayV2::ApiMapping") {
      let api: Node = mapping["RestApiId"].or(mapping["ApiId"])
      let draft: APIDraft? = catalog.drafts[api.text ?? ""]
      let host: String = DomainSettings.host(mapping["DomainName"]) ?? ""
      let doubts: [String] = sharedDoubts + doubtsByHost[host, default: []]
      draft?.block(doubts)
      if doubtsByHost[host] == nil { borrowedHosts.append(host) }
      var path: Node = mapping["BasePath"].or(mapping["ApiMappingKey"]).or("")
      path.doubts += mapping.doubts
      // An API outside the stack cannot be blocked, so any doubt leaves its mapping out.
      if draft == nil { path.doubts += doubts + api.unresolved + mapping["Stage"].unresolved }
      let stage: String? = mapping["Stage"].unresolved.isEmpty ? mapping["Stage"].knownText : draft?.stages.first?.name
      add(mapping["DomainName"], path: path, to: StageReference(api: draft?.id ?? api.text ?? "", stage: stage), draft, owner: mapping)
    }
  }

  var domains: [DomainDefinition] {
    (mappings.entries.map(\.name) + trustStores.entries.map(\.name) + declaredHosts).distinct.map { host in
      let targets: [DomainDefinition.Mapping] = (mappings[host] ?? [:]).map { DomainDefinition.Mapping(path: $0.name, target: $0.value) }
      return DomainDefinition(name: host, mappings: targets, trustStore: trustStores[host])
    }
  }

  private mutating func declare(_ domain: Resource) {
    let name: Node = domain["DomainName"]
    if let unresolved = (name.unresolved + domain.doubts).first {
      return domain.omit(at: name, unresolved: [unresolved], "the domain is not created: \(expansion.explanation(of: unresolved))")
    }
    guard let host = DomainSettings.host(name), DomainDefinition(name: host).faults().isEmpty else {
      return domain.omit(at: name, "DomainName is not a valid domain name")
    }
    declaredHosts.append(host)
    owners[host] = domain.id
  }

  private mutating func addSAMDomain(of draft: APIDraft) {
    let api: Resource = draft.resource
    let domain: Node = api["Domain"]
    guard !domain.isNull, api.type.hasPrefix("AWS::Serverless::") else { return }
    draft.block(readMutualTLS(domain["MutualTlsAuthentication"], host: domain["DomainName"], of: api))
    // Of the two branches of an unknown condition, only one is here.
    if ProtectionSigns.holdsProtection(api.properties["Domain"]) { draft.block(domain.ownDoubts) }
    if !domain["Policy"].isNull { draft.block(domain["EndpointConfiguration"].unresolved) }
    guard domain["EndpointConfiguration"].text?.uppercased() != "PRIVATE" else {
      return api.warn(at: domain, "a private domain is not served here")
    }
    let paths: [Node] = domain["BasePath"].items
    for var path in paths.isEmpty ? [""] : paths {
      // Unless told otherwise, SAM removes all but letters and digits from the base path of a REST API.
      if draft.kind == .rest, domain["NormalizeBasePath"].flag != false, let text = path.knownText { path = Node(text.words().joined()) }
      path.doubts += domain.doubts
      add(
        domain.isMap ? domain["DomainName"] : domain, path: path, to: StageReference(api: draft.id, stage: api.stageName), draft, owner: api
      )
    }
  }

  /// The node finds the trust store by its URI in `trust_stores`.
  /// - Returns: the doubts for the APIs behind the domain.
  private mutating func readMutualTLS(_ settings: Node, host: Node, of owner: Resource) -> [String] {
    // A condition can turn it off by leaving out its members.
    guard !settings.isNull, !(settings.isMap && settings.doubts.isEmpty && settings.members.isEmpty) else { return [] }
    // Without its domain, the API could be served at that host name by `*`.
    let unresolved: [String] = settings.ownDoubts + settings["TruststoreUri"].unresolved + host.unresolved
    guard unresolved.isEmpty else { return unresolved }
    guard let uri = settings["TruststoreUri"].knownText, let name = DomainSettings.host(host) else {
      return [owner.mistake(at: settings, "MutualTlsAuthentication needs a TruststoreUri, and a host name as its DomainName")]
    }
    guard trustStores[name] ?? uri == uri else { return [owner.mistake(at: settings, "\(Shown.text(name)) has two trust stores")] }
    trustStores.set(name, uri)
    return []
  }

  /// In lower case and without a trailing dot, as host names are compared. Nil if it is not a host name.
  private static func host(_ name: Node) -> String? {
    guard let text = name.text, (text.after("*.") ?? text).isWord(allowing: ".-_") else { return nil }
    return String(text.hasSuffix(".") ? text.dropLast() : text[...]).lowercased()
  }

  /// A domain is one more way to reach an API, so a file leaves out one that is unresolved.
  /// - Parameter draft: nil for an API outside the stack.
  private mutating func add(_ name: Node, path: Node, to target: StageReference, _ draft: APIDraft?, owner: Resource) {
    if let unresolved = (name.unresolved + path.unresolved).first {
      return owner.omit(at: name, unresolved: [unresolved], "its domain is not served: \(expansion.explanation(of: unresolved))")
    }
    guard let host = DomainSettings.host(name), let written = path.text else {
      return owner.omit(at: name, "its domain is not served, because DomainName is not a host name or the base path is not a string")
    }
    if expansion.inputs.isUploaded, !DomainDefinition(name: host).faults().isEmpty {
      return owner.fail(at: name, "DomainName is not a valid domain name")
    }
    // A deployed API may have stages that its template does not declare.
    if !expansion.inputs.isUploaded, let draft, let stage = target.stage, !draft.stages.contains(where: { $0.name == stage }) {
      return owner.warn(
        at: name, "its domain is not served, because \(Shown.text(draft.logicalID)) has no stage \(Shown.text(stage))")
    }
    let key: String = written.parts(separatedBy: "/").filter { !$0.isEmpty }.joined(separator: "/")
    var entries: NamedValues<StageReference> = mappings[host] ?? [:]
    expansion.charge(entries.count * 8, at: name.origin)
    entries[key == "(none)" ? "" : key] = target
    mappings.set(host, entries)
    owners[host + "/" + (key == "(none)" ? "" : key)] = owner.id
    owners[host] = owners[host] ?? owner.id
  }
}
