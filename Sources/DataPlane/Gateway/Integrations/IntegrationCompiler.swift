// Builds the integrations of one API.
import APIModel
import AWSWire
import Proxy
import Runtime

/// Makes integrations from their plans, and records what they use of the snapshot. Use it only while the API is compiled.
final class IntegrationCompiler {
  let cache: CacheService?
  /// The response caches in front of operations' backends.
  private(set) var backendCaches: BackendCaches = BackendCaches()
  /// The indexes that were looked up, by the upstream's name.
  private(set) var usedUpstreams: [String: Int32?] = [:]
  private(set) var usesDefinitions: Bool = false
  private(set) var usesServices: Bool = false
  private var upstreams: [String: Int32]
  private let gatewayServices: GatewayServices
  private let definitionsHash: UInt64

  init(_ environment: RouteEnvironment) {
    (upstreams, cache) = (environment.upstreamIndexes, environment.cache)
    (definitionsHash, gatewayServices) = (environment.definitions, environment.services)
  }

  var services: GatewayServices {
    usesServices = true
    return gatewayServices
  }

  private var definitions: UInt64 {
    usesDefinitions = true
    return definitionsHash
  }

  /// Releases the table of all upstreams, which the API's routes may outlive.
  func finish() { upstreams = [:] }

  /// The integration of an operation, behind the response cache if it has one. Nil if its backend cannot be called.
  func integration(of operation: OperationPlan, in stage: StagePlan) -> (any RouteIntegration)? {
    let integration = operation.integration.flatMap { self.integration(for: $0, in: stage, priority: operation.admission.priority) }
    if let http = integration as? HTTPIntegration, let cache, let caching = operation.backendCaching {
      http.cache = backendCaches.add(caching, backend: http.upstream, http.forward, cache, definitions: definitions)
    }
    return integration
  }

  /// Nil if the backend cannot be called.
  func integration(for plan: IntegrationPlan, in stage: StagePlan, priority: RequestPriority = .normal) -> (any RouteIntegration)? {
    switch plan.kind {
    case .mock: return MockIntegration()
    case .service, .serviceProxy:
      if let called = plan.service { return service(called, timeoutNanoseconds: plan.timeout, priority: priority) }
      return plan.function?.invoker.map { function($0, timeoutNanoseconds: plan.timeout) }
    case .http, .httpProxy:
      return plan.backend.flatMap { http(upstream: stage.backends[$0].name, timeoutNanoseconds: plan.timeout, priority: priority) }
    }
  }

  /// Sends complete request heads to an upstream. Nil if the snapshot has no upstream of this name.
  func http(upstream: String, timeoutNanoseconds: UInt64, priority: RequestPriority = .normal) -> HTTPIntegration? {
    guard let index = index(ofUpstream: upstream) else { return nil }
    var forward = ForwardPlan(upstream: index, requestTimeout: timeoutNanoseconds)
    forward.isVerbatim = true
    forward.isPatient = timeoutNanoseconds > UInt64(APIDefinition.defaultTimeoutMilliseconds(.http)) * 1_000_000
    forward.priority = priority
    return HTTPIntegration(upstream: upstream, forward)
  }

  func service(_ plan: ServicePlan, timeoutNanoseconds: UInt64, priority: RequestPriority = .normal) -> (any RouteIntegration)? {
    http(upstream: plan.server.name, timeoutNanoseconds: timeoutNanoseconds, priority: priority).map {
      ServiceIntegration($0, signer: plan.signer)
    }
  }

  func function(_ invoker: any FunctionInvoker, timeoutNanoseconds: UInt64) -> any RouteIntegration {
    FunctionIntegration(invoker, timeoutNanoseconds: timeoutNanoseconds)
  }

  func index(ofUpstream name: String) -> Int32? {
    usedUpstreams.updateValue(upstreams[name], forKey: name)
    return upstreams[name]
  }

  /// The response cache of a forwarded route. Nil if the node has no cache.
  func cachePlan(_ caching: RouteCaching, upstream: String, host: String?, isNamed: Bool = false) -> CachePlan? {
    cache.map { CachePlan(caching, definitions: definitions, $0.fillGates.gate(of: upstream), host: host, isNamed: isNamed) }
  }
}
