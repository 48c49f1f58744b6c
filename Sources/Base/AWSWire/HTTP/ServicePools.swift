// The state of the client's thread: one upstream pool per origin, added on first use, and the exchanges in flight.
import Proxy
import Runtime

/// SAFETY: (@unchecked Sendable) other threads only call `post`. Everything else runs on the thread that called `run`.
final class ServicePools: @unchecked Sendable {
  private static let originsMax: Int = 256
  /// Shorter than the idle timeout of AWS's front ends. A call that meets a closing connection cannot be repeated.
  private static let idleTimeout: UInt64 = 20_000_000_000

  /// Nothing reads them, and a client may last for only one call.
  private let cells: MetricCells = MetricCells()
  private let worker: Worker
  private let registry: UpstreamRegistry
  private let tlsOptions: TLSClientOptions
  private let serverName: String?
  private let denied: [AddressRange]
  private var tls: TLSClientContext?
  private var upstreams: [UpstreamOptions] = []
  private var revision: UInt64 = 0
  private var exchanges: [ObjectIdentifier: ServiceExchange] = [:]
  /// Exchanges that wait for the first resolution of their host name.
  private var unresolved: [(exchange: ServiceExchange, upstream: Int)] = []

  init(tls: TLSClientOptions, serverName: String?, denying denied: [AddressRange]) throws {
    self.denied = denied
    var random: SeededRandom = SeededRandom.fromSystem()
    worker = try Worker(WorkerOptions(index: 0, count: 1, seed: random.next(), cells: cells, metrics: EngineMetrics(MetricRegistry())))
    registry = UpstreamRegistry(worker: worker)
    (tlsOptions, self.serverName) = (tls, serverName)
  }

  // SAFETY: the thread holds this object until the worker has stopped, and only that thread writes to the cells.
  deinit { cells.deallocate() }

  func post(_ work: @escaping @Sendable (ServicePools) -> Void) { worker.post { [self] _ in work(self) } }

  func run() {
    registry.onChange = { [unowned self] index, listing in
      worker.update(upstream: index, revision: revision, to: listing)
      post { $0.sendResolved() }
    }
    registry.onEvent = { [unowned self] _, _ in post { $0.sendResolved() } }
    worker.run()
  }

  func start(_ operation: any ServiceOperation) {
    do {
      let request: ServiceRequest = try operation.makeRequest()
      let upstream: Int = try pool(for: request.endpoint)
      let key = ObjectIdentifier(operation)
      let exchange = ServiceExchange(request, operation, on: worker) { [unowned self] in exchanges[key] = nil }
      exchanges[key] = exchange
      if registry.keepers[upstream].isResolved { send(exchange, upstream) } else { unresolved.append((exchange, upstream)) }
    } catch {
      operation.finish(error)
    }
  }

  func cancel(_ operation: any ServiceOperation) { exchanges[ObjectIdentifier(operation)]?.abort(AWSFailure("the call was cancelled")) }

  func resume(_ operation: any ServiceOperation) { exchanges[ObjectIdentifier(operation)]?.resume() }

  func stop() {
    for exchange in Array(exchanges.values) { exchange.abort(ServiceClient.shutDown) }
    unresolved = []
    registry.stop()
    worker.stop()
  }

  private func sendResolved() {
    let waiting: [(exchange: ServiceExchange, upstream: Int)] = unresolved
    unresolved = []
    for entry in waiting {
      if registry.keepers[entry.upstream].isResolved { send(entry.exchange, entry.upstream) } else { unresolved.append(entry) }
    }
  }

  private func send(_ exchange: ServiceExchange, _ upstream: Int) {
    let keeper: UpstreamKeeper = registry.keepers[upstream]
    if keeper.listing.addresses.isEmpty, let failure = keeper.resolveFailures.first {
      return exchange.abort(AWSFailure("cannot resolve the host of \(keeper.name): \(failure)"))
    }
    exchange.send(upstream: upstream)
  }

  /// Returns the index of the origin's pool. Existing pools keep their connections when one is added.
  private func pool(for endpoint: ServiceEndpoint) throws(AWSFailure) -> Int {
    let origin: String = endpoint.origin
    if let index = upstreams.firstIndex(where: { $0.name == origin }) { return index }
    guard upstreams.count < ServicePools.originsMax else {
      throw AWSFailure("cannot call \(origin): \(ServicePools.originsMax) other AWS endpoints are in use; check the regions in your ARNs")
    }
    var options = UpstreamOptions(name: origin, endpoints: [EndpointOptions(host: endpoint.host, port: endpoint.port)])
    if endpoint.isSecure { (options.tls, options.serverName) = (try tlsContext(), serverName) }
    // Each request has its own deadline, and an error from one function says nothing about the endpoint.
    (options.timeouts.firstByte, options.timeouts.idle, options.ejection.consecutiveFailures) = (0, 0, 0)
    // The engine repeats a POST only if none of it was sent.
    options.retry = RetryPolicy(conditions: [.connect, .resetBeforeResponse])
    (options.idleTimeout, options.idleConnections) = (ServicePools.idleTimeout, 1024)
    options.deniedAddresses = denied
    upstreams.append(options)
    revision += 1
    let snapshot = Snapshot(
      application: Application(), upstreams: upstreams, listeners: [], limits: Limits(), forwarding: ForwardingOptions(), revision: revision
    )
    worker.adopt(snapshot, listings: registry.update(to: upstreams))
    return upstreams.count - 1
  }

  private func tlsContext() throws(AWSFailure) -> TLSClientContext {
    if let tls { return tls }
    var options: TLSClientOptions = tlsOptions
    options.alpn = ["http/1.1"]
    do {
      let context = try TLSClientContext(options)
      tls = context
      return context
    } catch {
      if options.pinnedCertificates != nil { throw AWSFailure("\(error)") }
      throw AWSFailure("cannot load the certificate authorities\(options.trustPath == nil ? "" : " of AWS_CA_BUNDLE"): \(error)")
    }
  }
}
