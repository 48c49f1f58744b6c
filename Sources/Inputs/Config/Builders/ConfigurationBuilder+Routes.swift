// Builds plain routes, and the upstreams that they name by address, from a checked configuration.
import APIModel

extension ConfigurationSection {
  /// Of an API: each entry of each route, in the order of the file.
  var routeEntries: [(key: String, section: ConfigurationSection)] {
    (self["routes"]?.map ?? []).flatMap { member in (member.value.list ?? []).compactMap(\.section).map { (member.key, $0) } }
  }

  /// Of a route entry: the upstreams that it names, each with its place.
  var upstreamReferences: [(text: String, mark: YAMLMark, path: String)] {
    let values =
      [self["upstream"], section("mirror")?["upstream"] ?? self["mirror"]].compactMap { $0 }
      + aggregateParts.compactMap { $0.section["upstream"] }
    return values.compactMap { value in value.text.map { ($0, value.mark, value.path) } }
      + (self["split"]?.map ?? []).map { ($0.key, $0.mark, $0.value.path) }
  }

  /// The members of a mapping of texts.
  public func pairs(_ key: String) -> [(name: String, value: String)] {
    (self[key]?.map ?? []).compactMap { member in member.value.text.map { (member.key, $0) } }
  }

  /// Of a route entry. Nil without `when`.
  public var condition: RouteCondition? { section("when").map { RouteCondition(headers: $0.pairs("headers"), query: $0.pairs("query")) } }
}

extension ConfigurationBuilder {
  public func routes(of api: ConfigurationSection) -> [PlainRoute] {
    let shared = sharedOptions(api, inheriting: RouteOptions())
    return api.routeEntries.map { key, section in
      var entry: PlainRoute = route(key, section, shared)
      entry.authorizer = section.authorizerChoice(in: api)
      return entry
    }
  }

  private func route(_ key: String, _ section: ConfigurationSection, _ shared: RouteOptions) -> PlainRoute {
    var route: PlainRoute = PlainRoute(key: key, target: target(section))
    (route.timeout, route.host) = (section["timeout"]?.duration, section.text("host"))
    (route.cache, route.throttles) = (section.section("cache").map(routeCache), throttles(section))
    (route.cost, route.priority) = (UInt32(section.needInteger("cost")), section.word("priority"))
    route.needsKey = section["api_key_required"]?.flag
    route.options = sharedOptions(section, inheriting: shared)
    route.options.condition = section.condition
    route.options.mirrors = mirror(section).map { [$0] } ?? []
    (route.addresses, route.webACL) = (section.addressFilter, section.webACL)
    route.rewrite = section.text("rewrite")
    return route
  }

  private func target(_ section: ConfigurationSection) -> PlainRoute.Target {
    if let upstream = section.text("upstream") { return .upstream(upstreamName(upstream)) }
    if let split = section["split"]?.map {
      return .split(split.map { .init(upstream: upstreamName($0.key), weight: $0.value.integer ?? 0) })
    }
    if let function = section.text("function") { return .function(function) }
    if let aggregate = section.aggregate(upstreamName: upstreamName) { return .aggregate(aggregate) }
    if let target = section.text("redirect") { return .redirect(to: target, status: 302) }
    if let redirect = section.section("redirect") { return .redirect(to: redirect.needText("to"), status: redirect.statusCode) }
    if let status = section["mock"]?.integer { return .mock(.init(status: status)) }
    let mock = section.child("mock")
    let headers = NamedValues(mock.pairs("headers").map { ($0.name, $0.value) })
    return .mock(.init(status: mock.needInteger("status"), headers: headers, body: mock.needText("body")))
  }

  /// The options that both an API and a route may have.
  func sharedOptions(_ section: ConfigurationSection, inheriting inherited: RouteOptions, hasDocument: Bool = false) -> RouteOptions {
    var options = inherited
    options.requestHeaders = headerRules(section.section("request_headers")).applied(after: inherited.requestHeaders)
    options.responseHeaders = headerRules(section.section("response_headers")).applied(after: inherited.responseHeaders)
    if let section = section.section("cors") {
      var cors = APIDefinition.CORS()
      (cors.allowOrigins, cors.allowMethods) = (section.texts("allow_origins"), section.texts("allow_methods").map { $0.uppercased() })
      (cors.allowHeaders, cors.exposeHeaders) = (section.texts("allow_headers"), section.texts("expose_headers"))
      (cors.allowCredentials, cors.maxAgeSeconds) = (section.needFlag("allow_credentials"), section["max_age"]?.integer)
      options.cors = cors
    }
    if let compression = section["compression"] {
      let types = compression.section?.texts("types").map { $0.lowercased() } ?? ConfigurationTable.compressedTypes
      // A document may turn compression on by itself.
      let off: RouteOptions.Compression? = hasDocument ? .off : nil
      options.compression =
        compression.flag == false ? off : .init(bytesMin: compression.section?.needSize("min_size") ?? 1024, types: types)
    }
    return options
  }

  private func headerRules(_ section: ConfigurationSection?) -> HeaderChanges {
    guard let section else { return HeaderChanges() }
    func headers(_ key: String) -> [HeaderChanges.Header] {
      section.pairs(key).compactMap { name, value in (try? HeaderValue(value)).map { HeaderChanges.Header(name: name, value: $0) } }
    }
    return HeaderChanges(set: headers("set"), add: headers("add"), remove: section.texts("remove"))
  }

  private func mirror(_ route: ConfigurationSection) -> RouteOptions.Mirror? {
    if let upstream = route.text("mirror") { return .init(upstream: upstreamName(upstream), percent: 100, bodyBytesMax: 1 << 20) }
    return route.section("mirror").map {
      .init(upstream: upstreamName($0.needText("upstream")), percent: $0.needNumber("percent"), bodyBytesMax: $0.needSize("body_max"))
    }
  }

  /// An upstream that is written as an address is named after it. The names of the others have no colon.
  private func upstreamName(_ reference: String) -> String {
    guard reference.contains(":"), let address = try? EndpointAddress.parse(EndpointAddress.resolved(reference, besides: file)) else {
      return reference
    }
    return (reference.hasPrefix("https://") ? "tls:" : "") + address.description
  }

  /// Those under `upstreams`, then those that routes write as an address.
  public func upstreams(_ root: ConfigurationSection) -> [UpstreamDefinition] {
    var upstreams = (root["upstreams"]?.map ?? []).map { member in
      member.value.text.map { UpstreamDefinition(name: member.key, address: $0) }
        ?? UpstreamBuilder(name: member.key, section: member.value.mustBeSection).upstream()
    }
    var names: Set<String> = []
    for reference in root.sections("apis").flatMap(\.routeEntries).flatMap(\.section.upstreamReferences).map(\.text) {
      guard reference.contains(":"), names.insert(upstreamName(reference)).inserted else { continue }
      upstreams.append(UpstreamDefinition(name: upstreamName(reference), address: EndpointAddress.resolved(reference, besides: file)))
    }
    return upstreams
  }

  /// - Parameter listeners: all of the configuration.
  public func httpsRedirect(_ listener: ConfigurationSection, among listeners: [ConfigurationSection]) -> HTTPSRedirect? {
    guard let value = listener["redirect_to_https"], value.flag != false else { return nil }
    let secure = listeners.first { $0["tls"] != nil }?.address("address").port
    let port = value.section?["port"]?.integer ?? secure.flatMap { $0 == 0 ? nil : Int($0) } ?? 443
    return HTTPSRedirect(port: port, status: value.section?.statusCode ?? 308)
  }

  func routingRules(_ domain: ConfigurationSection) -> [DomainDefinition.Rule] {
    domain.sections("rules").enumerated().map { index, rule in
      .init(
        priority: rule["priority"]?.integer ?? index + 1, condition: RouteCondition(headers: rule.pairs("headers")),
        basePath: rule.text("base_path").map { $0.split(separator: "/").joined(separator: "/") } ?? "",
        stripsBasePath: rule.needFlag("strip_base_path"), target: StageReference(rule.needText("to")))
    }
  }
}

extension ConfigurationSection {
  fileprivate var statusCode: Int { Int(needText("status")) ?? 302 }
}
