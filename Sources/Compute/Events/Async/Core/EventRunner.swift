// Takes this node's events through their phases: the claim, the attempts, the reports, and the list of failed events.
import AWSWire
import Runtime

final class EventRunner {
  /// Nothing new is started while it is set.
  var isPaused: Bool = false
  private let store: EventStore
  private let replication: EventReplication
  private unowned let host: any AsyncHost
  private var callsInFlight: Int = 0
  private var requestsInFlight: Int = 0

  init(_ store: EventStore, _ replication: EventReplication, host: any AsyncHost) {
    (self.store, self.replication, self.host) = (store, replication, host)
  }

  var isIdle: Bool { callsInFlight + requestsInFlight == 0 }

  func startDueWork() {
    guard !isPaused else { return }
    let now: Int = host.now
    for backlog in store.backlogs.values {
      while let event = backlog.calls.first(dueBy: now).flatMap(store.owned), startCall(event, backlog) {}
      while backlog.requestsInFlight < AsyncLimits.functionRequests, requestsInFlight < AsyncLimits.nodeRequests,
        let event = backlog.requests.first(dueBy: now).flatMap(store.owned)
      {
        startRequest(event, backlog)
      }
      while let (expiry, id) = backlog.failed.first,
        expiry <= now || backlog.failed.count > AsyncLimits.failedEvents || backlog.failedBytes > AsyncLimits.failedBytes,
        let event = store.owned(id)
      {
        replication.remove(event, now: now)
      }
    }
  }

  /// Gives a failed event new retries and a new age. If the function had succeeded, only its result is sent again.
  func runAgain(_ failed: AsyncEvent) {
    var event: AsyncEvent = failed
    event.deliveryError = nil
    if event.condition == .success { return conclude(event, .success) }
    (event.phase, event.condition, event.error, event.attempts, event.rejections) = (.waiting, nil, nil, 0, 0)
    (event.accepted, event.due) = (host.now, host.now)
    replication.put(event, response: [])
  }

  // MARK: attempts

  /// - Returns: false if the function is busy.
  private func startCall(_ event: AsyncEvent, _ backlog: FunctionBacklog) -> Bool {
    let policy: AsyncPolicy = policy(of: event)
    if let condition = policy.obstacle(to: event, now: host.now) {
      conclude(event, condition)
      return true
    }
    guard backlog.running.count < policy.concurrency ?? 1 else { return false }
    do {
      host.start(.invoke(event, payload: try store.read(.payload, of: event)))
      host.observe(.started(ageMilliseconds: max(host.now - event.accepted, 0)), function: event.function.name)
      store.setHeld(event.id, true)
      backlog.running.insert(event.id)
      callsInFlight += 1
    } catch { postpone(event, reason: "the event cannot be read: \(error)") }
    return true
  }

  func didInvoke(_ started: AsyncEvent, _ outcome: Result<FunctionResult, FunctionRejection>) {
    callsInFlight -= 1
    store.backlogs[started.function]?.running.remove(started.id)
    defer { store.setHeld(started.id, false) }
    guard var event = current(started) else { return }
    switch outcome {
    case .failure(let rejection): postpone(event, reason: rejection.reason)
    case .success(let result):
      (event.attempts, event.rejections, event.executedVersion) = (event.attempts + 1, 0, result.executedVersion)
      event.error = result.isFunctionError ? InvocationRecord.errorMessage(in: result.payload) : nil
      guard result.isFunctionError else { return conclude(event, .success, response: result.payload) }
      guard let time = policy(of: event).retryTime(of: event, now: host.now) else {
        return conclude(event, .retriesExhausted, response: result.payload)
      }
      event.due = time
      replication.put(event, response: result.payload)
    }
  }

  /// The copy is not updated, because a node that takes over may try at once.
  private func postpone(_ rejected: AsyncEvent, reason: String?) {
    var event: AsyncEvent = rejected
    event.rejections += 1
    event.due = host.now + AsyncPolicy.backoff(event.phase == .unclaimed ? min(event.rejections, 3) : event.rejections)
    if event.phase == .waiting { event.due = min(event.due, policy(of: event).deadline(of: event)) }
    if let reason { event.error = InvocationRecord.shortened(reason) }
    if event.isCopied { store.put(event) } else { replication.put(event) }
  }

  private func conclude(_ ended: AsyncEvent, _ condition: AsyncEvent.Condition, response: [UInt8]? = nil) {
    var event: AsyncEvent = ended
    let policy: AsyncPolicy = policy(of: event)
    (event.condition, event.reports) = (condition, [.destination, .deadLetter].filter { policy.target(of: $0, after: condition) != nil })
    if condition != .success { host.observe(.dropped(id: "\(event.id)", condition: condition.rawValue), function: event.function.name) }
    advance(event, response: response)
  }

  /// Moves a concluded event to its next report, to the failed events, or out of the store.
  private func advance(_ concluded: AsyncEvent, response: [UInt8]? = nil) {
    var event: AsyncEvent = concluded
    if event.reports.isEmpty && event.condition == .success && event.deliveryError == nil {
      return replication.remove(event, now: host.now)
    }
    (event.phase, event.due) = event.reports.isEmpty ? (.failed, host.now + AsyncLimits.retentionMilliseconds) : (.reporting, host.now)
    event.rejections = 0
    replication.put(event, response: response)
  }

  // MARK: claims and reports

  private func startRequest(_ event: AsyncEvent, _ backlog: FunctionBacklog) {
    store.setHeld(event.id, true)
    backlog.requestsInFlight += 1
    requestsInFlight += 1
    if event.phase == .unclaimed, let firing = event.firing { return host.start(.claim(event, firing)) }
    guard let report = event.reports.first, let target = policy(of: event).target(of: report, after: event.condition) else {
      return didReport(event, nil)
    }
    do {
      let (payload, response): ([UInt8], [UInt8]) = try (store.read(.payload, of: event), store.read(.response, of: event))
      host.start(.report(InvocationRecord(event: event, payload: payload, response: response), report, to: target))
    } catch { didReport(event, DeliveryFailure("the event cannot be read: \(error)", isTransient: true)) }
  }

  /// - Parameter isWon: nil if the record store did not decide.
  func didClaim(_ started: AsyncEvent, isWon: Bool?) {
    guard var event = endRequest(started) else { return }
    guard let isWon else { return postpone(event, reason: "the firing waits for a majority of the nodes") }
    guard isWon else { return replication.remove(event, now: host.now) }
    (event.phase, event.rejections, event.error) = (.waiting, 0, nil)
    host.observe(.received, function: event.function.name)
    replication.put(event)
  }

  func didReport(_ started: AsyncEvent, _ failure: DeliveryFailure?) {
    guard var event = endRequest(started) else { return }
    if let failure {
      if failure.isTransient && event.rejections + 1 < AsyncLimits.deliveryAttempts { return postpone(event, reason: nil) }
      event.deliveryError = InvocationRecord.shortened(failure.description)
      host.observe(
        .undelivered(isDeadLetter: event.reports.first == .deadLetter, reason: failure.description), function: event.function.name)
    }
    event.reports = Array(event.reports.dropFirst())
    advance(event)
  }

  private func endRequest(_ started: AsyncEvent) -> AsyncEvent? {
    requestsInFlight -= 1
    store.backlogs[started.function]?.requestsInFlight -= 1
    store.setHeld(started.id, false)
    return current(started)
  }

  /// Nil if the event was deleted while its work was in flight, or another node has moved it on.
  private func current(_ started: AsyncEvent) -> AsyncEvent? {
    store.owned(started.id).flatMap { $0.phase == started.phase && $0.reports == started.reports ? $0 : nil }
  }

  private func policy(of event: AsyncEvent) -> AsyncPolicy { host.policy(of: event.function, qualifier: event.qualifier) }
}
