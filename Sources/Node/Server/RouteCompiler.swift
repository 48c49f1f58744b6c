// Turns the plain routes of a configuration into the gateway's definitions.
import APIModel
import Config
import Gateway
import Runtime

struct RouteCompiler {
  private let configuration: Configuration
  private let aggregates: RouteAggregates
  /// By upstream: the hosts that its endpoints may name themselves by.
  private let authorities: [String: Set<String>]

  init(configuration: Configuration, aggregates: RouteAggregates) {
    (self.configuration, self.aggregates) = (configuration, aggregates)
    let pairs = configuration.upstreams.map { ($0.name, Set($0.endpoints.flatMap { RouteCompiler.authorities(of: $0.address) })) }
    authorities = Dictionary(pairs) { first, _ in first }
  }

  /// - Parameter functions: finds the functions of Lambda authorizers.
  func definitions(functions: FunctionResolver) throws(CompileFault) -> [HTTPAPIDefinition] {
    let authorizers = AuthorizerCompiler(style: .plain, catalog: configuration.authorizers, functions: functions)
    return try configuration.apis.filter { $0.document == nil }.map { api throws(CompileFault) in try definition(api, authorizers) }
  }

  private func definition(_ api: APISettings, _ authorizers: AuthorizerCompiler) throws(CompileFault) -> HTTPAPIDefinition {
    var definition = HTTPAPIDefinition(name: api.name, hosts: api.hosts, routes: [])
    (definition.account, definition.region) = (configuration.executeAPI.account, configuration.executeAPI.region)
    definition.restrictions = api.access
    guard let restrictions = try? StageRestrictions(api.access, identity: definition.identity) else {
      preconditionFailure("the policy of `\(api.name)` passed the check without being valid")
    }
    for route in api.routes {
      let callers: CallerChecks
      do { callers = try authorizers.checks(for: route.authorizer) } catch {
        throw CompileFault(faults: [configuration.places.fault("authorizers.\(route.authorizer?.name ?? "")", error.message)])
      }
      var access: AccessRules = AccessRules(authorizers: callers.plans)
      restrictions.apply(to: &access, callers.authentication, routeAddresses: route.addresses)
      for (integration, share) in targets(route, of: api) {
        definition.routes.append((route.key, integration))
        definition.access.append(access)
        definition.admissions.append(AdmissionRules(route, of: api))
        definition.options.append(options(route, integration, share))
      }
    }
    definition.accessLog = api.accessLog
    (definition.unmatchedOptions, definition.payloadBytesMax) = (api.routeDefaults, configuration.executeAPI.payloadBytesMax)
    return definition
  }

  /// One for each upstream of a split, and otherwise one.
  private func targets(_ route: PlainRoute, of api: APISettings) -> [(Integration, RouteOptions.Share?)] {
    let timeout = route.timeout.map { UInt64($0.wholeNanoseconds) }
    func upstream(_ name: String) -> Integration {
      let caching = RouteCaching(route.cache ?? api.cache, api: api.name, needsKey: route.needsKey ?? api.needsKey)
      return .upstream(name: name, timeoutNanoseconds: timeout, host: route.host, caching: caching)
    }
    switch route.target {
    case .upstream(let name): return [(upstream(name), nil)]
    case .split(let split):
      let total = split.reduce(0) { $0 + $1.weight }
      var end = 0
      return split.map { target in
        end += target.weight
        return (upstream(target.upstream), RouteOptions.Share(range: end - target.weight..<end, total: total))
      }
    case .redirect(let target, let status): return [(.redirect(to: template(target, route, allowsURL: true), status: status), nil)]
    case .function(let name): return [(.function(name, timeoutNanoseconds: timeout), nil)]
    case .aggregate(let definition): return [(.aggregate(aggregates.plan(definition, of: route.key)), nil)]
    case .mock(let mock):
      return [(.mock(status: mock.status, fields: mock.headers.map { ($0.name, $0.value) }, body: Array(mock.body.utf8)), nil)]
    }
  }

  private func options(_ route: PlainRoute, _ integration: Integration, _ share: RouteOptions.Share?) -> RouteOptions {
    var options = route.options
    options.share = share
    options.rewrite = route.rewrite.map { template($0, route, allowsURL: false) }
    if case .upstream(let name, _, let host, _) = integration, options.rewrite != nil {
      options.upstreamAuthorities = authorities[name] ?? []
      if let host { options.upstreamAuthorities.insert(host.lowercased()) }
    }
    return options
  }

  private func template(_ text: String, _ route: PlainRoute, allowsURL: Bool) -> PathTemplate {
    guard let template = try? PathTemplate(text, for: RouteKey(route.key), allowsURL: allowsURL) else {
      preconditionFailure("the target `\(text)` of `\(route.key)` passed the check without being valid")
    }
    return template
  }

  private static func authorities(of address: EndpointAddress) -> [String] {
    switch address {
    case .host(let host):
      let hasDefaultPort = host.port == 80 || host.port == 443
      return [host.description] + (hasDefaultPort ? [String(host.description.dropLast(":\(host.port)".count))] : [])
    case .socket: return ["localhost"]
    case .service: return []
    }
  }
}
