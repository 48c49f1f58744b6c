// Runs an `AsyncQueue` on a thread of its own, with the real disk, clock, link and functions.
import AWSWire
import Catalog
import Dispatch
import Records
import Runtime

/// SAFETY: (@unchecked Sendable) `store`, `queue`, `policies` and `isFlushPlanned` are used only on `thread`.
final class AsyncDriver: AsyncHost, @unchecked Sendable {
  /// The payloads that may wait in memory for a slow disk.
  private static let inboxBytesMax: Int = 128 << 20

  let status: Locked<AsyncCalls.Status> = Locked(AsyncCalls.Status())
  let catalog: SharedCatalog
  let firings: FiringRecords
  private let thread: DispatchQueue = DispatchQueue(label: "async-calls")
  private let disk: any RecordDisk
  private let store: EventStore
  private let node: Locked<(any AsyncEnvironment)?> = Locked(nil)
  private let inboxBytes: Locked<Int> = Locked(0)
  private var queue: AsyncQueue?
  private var policies: PolicyTable = PolicyTable()
  private var isFlushPlanned: Bool = false

  init(disk: any RecordDisk, catalog: SharedCatalog, firings: FiringRecords) throws {
    (self.disk, self.catalog, self.firings, store) = (disk, catalog, firings, try EventStore(disk, newIdentity: .random()))
  }

  var environment: (any AsyncEnvironment)? { node.withLock { $0 } }

  func start(_ environment: any AsyncEnvironment) {
    node.withLock { $0 = environment }
    thread.async { [self] in
      queue = AsyncQueue(store, node: environment.membership.own, host: self)
      queue?.runner.isPaused = true
      tick()
    }
  }

  func close() { thread.sync { queue.take()?.close() } }

  /// `work` gets nil before the start and after the end. All work that has arrived meanwhile shares one flush.
  func post(_ work: @escaping @Sendable (AsyncQueue?) -> Void) {
    thread.async { [self] in
      work(queue)
      guard !exchange(&isFlushPlanned, with: true) else { return }
      thread.async { [self] in
        isFlushPlanned = false
        queue?.flush(mayWait: true)
      }
    }
  }

  func read<Value>(_ body: (AsyncQueue) -> Value) -> Value? { thread.sync { queue.map(body) } }

  func submit(_ event: AsyncEvent, payload: [UInt8], completion: @escaping @Sendable (FunctionEvent) -> Void) {
    let size: Int = payload.count + 1_024
    let fits: Bool = inboxBytes.withLock { bytes in
      guard bytes + size <= AsyncDriver.inboxBytesMax else { return false }
      bytes += size
      return true
    }
    guard fits else { return completion(.rejected(.throttled)) }
    post { [self] queue in
      inboxBytes.withLock { $0 -= size }
      if let queue {
        // Without a partner the event is accepted at once, so a node that has just joined must be known.
        if queue.replication.isAlone { queue.replication.use(liveNodes: environment?.membership.peers ?? []) }
        return queue.submit(event, payload: payload) { rejection in
          completion(rejection.map { .rejected($0) } ?? .completed(FunctionResult(status: 202, payload: [], requestID: "\(event.id)")))
        }
      }
      guard let environment, event.firing == nil else { return completion(.rejected(.unavailable(reason: "the node is not running"))) }
      environment.invoke(event.function, FunctionRequest(event, payload: payload, mode: .event), completion: completion)
    }
  }

  private func tick() {
    guard let queue, let membership = environment?.membership else { return }
    queue.tick(liveNodes: membership.peers)
    queue.flush()
    let current: AsyncCalls.Status = AsyncCalls.Status(
      counts: store.backlogs.mapValues(\.counts), copies: store.copyCount,
      uncopied: membership.own.id == 0 ? 0 : queue.replication.uncopiedCount, diskFailure: queue.diskFailure)
    status.withLock { $0 = current }
    thread.asyncAfter(deadline: .now() + .milliseconds(1_000 / AsyncLimits.ticksPerSecond)) { [self] in tick() }
  }

  // MARK: AsyncHost

  var now: Int { SystemTime().wall().unixMilliseconds }

  func policy(of function: FunctionID, qualifier: String?) -> AsyncPolicy {
    catalog.read { policies.policy(of: function, qualifier: qualifier, in: $0) }
  }

  func write(_ batch: StorageBatch) throws { try disk.write(batch) }

  func observe(_ observation: AsyncObservation, function: String) { environment?.observe(observation, function: function) }

  func start(_ work: AsyncWork) {
    guard let environment else { return }
    switch work {
    case .send(let message, let node):
      environment.send(.copies, message.encoded, to: node.id) { [self] response in
        post { [self] in $0?.replication.receive(PeerResult(response), from: node, now: now) }
      }
    case .invoke(let event, let payload):
      environment.invoke(event.function, FunctionRequest(event, payload: payload, mode: .buffered)) { [self] outcome in
        post { $0?.runner.didInvoke(event, outcome.result) }
      }
    // These block. `AsyncLimits.nodeRequests` bounds the number of their threads.
    case .claim(let event, let firing):
      DispatchQueue(label: "event-claim").async { [self] in
        let isWon: Bool? = try? firings.claim(firing, for: event.id)
        post { $0?.runner.didClaim(event, isWon: isWon) }
      }
    case .report(let record, let report, let target):
      DispatchQueue(label: "event-report").async { [self] in
        deliver(record, report, to: target, environment) { [self] failure in post { $0?.runner.didReport(record.event, failure) } }
      }
    }
  }

  private func deliver(
    _ record: InvocationRecord, _ report: AsyncEvent.Report, to target: String, _ environment: any AsyncEnvironment,
    completion: @escaping @Sendable (DeliveryFailure?) -> Void
  ) {
    let (source, prefix): (AsyncEvent, String) = (record.event, environment.functionARNPrefix)
    let message: DestinationMessage = record.message(report, arnPrefix: prefix, now: SystemTime().wall())
    switch catalog.read({ DestinationTarget(target, of: source.function, arnPrefix: prefix, in: $0) }) {
    case .outside(let arn):
      let client: DestinationClient = DestinationClient { try environment.caller(for: source.function, service: $0, region: $1) }
      do { try client.send(message, to: arn) } catch { return completion(error) }
      completion(nil)
    case .function(let function, let qualifier):
      guard source.depth + 1 < AsyncLimits.chainLength else {
        return completion(DeliveryFailure("\(AsyncLimits.chainLength) functions have passed this event on; their destinations form a loop"))
      }
      var next: AsyncEvent = AsyncEvent(id: .random(), function: function)
      (next.qualifier, next.traceID, next.depth) = (qualifier, source.traceID, source.depth + 1)
      next.tenantID = source.tenantID
      submit(next, payload: message.body) { outcome in
        guard case .failure(let rejection) = outcome.result else { return completion(nil) }
        completion(
          DeliveryFailure("\(function.name) did not take the record: \(rejection.reason)", isTransient: rejection != .payloadTooLarge))
      }
    }
  }
}

extension PeerResult {
  fileprivate init(_ response: RecordResponse) {
    switch response {
    case .done(let bytes): self = (try? EventMessage.decode(bytes)).map(PeerResult.response) ?? .failed
    case .unsupported: self = .unsupported
    case .failed: self = .failed
    }
  }
}

extension FunctionRequest {
  fileprivate init(_ event: AsyncEvent, payload: [UInt8], mode: Mode) {
    self.init(payload: payload, mode: mode)
    tenantID = event.tenantID
    (qualifier, traceID, requestID) = (event.qualifier, event.traceID, event.id.description)
  }
}

extension FunctionEvent {
  /// Of a call that is not streamed.
  var result: Result<FunctionResult, FunctionRejection> {
    switch self {
    case .completed(let result): .success(result)
    case .rejected(let rejection): .failure(rejection)
    case .streamBegan, .streamData, .streamEnded: .failure(.unavailable(reason: "the function streamed its response"))
    }
  }
}
