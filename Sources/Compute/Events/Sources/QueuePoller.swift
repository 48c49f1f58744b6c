// Receives batches from a queue, as many at a time as its backlog needs and its function can take.
import APIModel
import Dispatch
import Runtime

/// Each batch is a chain of callbacks from `poll` to `end`. An idle queue has one, which waits in a long poll.
final class QueuePoller: Sendable {
  private struct Batches {
    var all: Int = 0
    var receiving: Int = 0
    /// Attempts in a row at which the function could not be called. Simultaneous ones count once.
    var refusals: Int = 0
  }

  /// Each long poll holds a connection, and deletions need connections too.
  private static let receivingMax: Int = 64
  /// In case the server does not wait.
  private static let emptyPollInterval: Duration = .milliseconds(200)
  /// Pauses grow no further after this many failures.
  private static let failuresMax: Int = 5

  private let client: QueueClient
  private let lease: SourceLease?
  private let batches: Locked<Batches> = Locked(Batches())
  private let deliveries: DispatchGroup = DispatchGroup()

  init(_ client: QueueClient, lease: SourceLease?) {
    self.client = client
    self.lease = lease
  }

  private var source: RunningSource { client.source }
  private var signal: StopSignal { lease?.signal ?? source.signal }

  func start() { begin(expectsMore: false) }

  /// Runs `step` when the poller is stopped and holds no messages.
  func onEnd(_ step: @escaping Step) {
    signal.onStop { [deliveries] in deliveries.notify(queue: SourceThreads.timers) { SourceThreads.steps.run(step) } }
  }

  /// Begins a batch if more messages are likely, or if nothing else would receive them.
  /// - Parameter failures: of the attempts before this one, in a row.
  private func begin(expectsMore: Bool, failures: Int = 0) {
    guard !signal.isStopped else { return }
    let limit: Int = min((try? source.capacity()) ?? 1, source.trigger.mapping?.concurrencyMax ?? .max)
    let slots: DispatchSemaphore = source.environment.batchSlots
    let isAdded: Bool = batches.withLock { batches in
      let isWanted: Bool = batches.all < limit && batches.receiving < (expectsMore ? QueuePoller.receivingMax : 1)
      guard batches.all == 0 || isWanted && slots.wait(timeout: .now()) == .success else { return false }
      batches.all += 1
      batches.receiving += 1
      return true
    }
    if isAdded { poll(failures: failures) }
  }

  private func end(wasReceiving: Bool) {
    let heldSlot: Bool = batches.withLock { batches in
      batches.all -= 1
      if wasReceiving { batches.receiving -= 1 }
      return batches.all > 0
    }
    if heldSlot { source.environment.batchSlots.signal() }
  }

  /// Ends a batch without messages.
  private func retry(after delay: Duration, failures: Int) {
    signal.after(delay) { [self] in
      end(wasReceiving: true)
      begin(expectsMore: false, failures: failures)
    }
  }

  private func backOff(from error: any Error, failures: Int) {
    source.report(error, in: "queue")
    let count: Int = min(failures + 1, QueuePoller.failuresMax)
    retry(after: SourceClient.delay(after: count, endingWith: error), failures: count)
  }

  private func confirmLease(_ completion: @escaping Completion<Void>) {
    if let lease { lease.confirm(then: completion) } else { SourceThreads.steps.run { completion(.success(())) } }
  }

  private func poll(failures: Int) {
    confirmLease { [self] confirmation in
      do {
        _ = try source.capacity()
        try confirmation.get()
      } catch { return backOff(from: error, failures: failures) }
      let size: Int = source.trigger.mapping?.batchSize ?? EntryRetries.entriesPerCall
      let began: MonotonicTime = SystemTime().monotonic()
      // AWS charges for each call. Other servers may not notice that a waiting client has gone, and still assign messages to it.
      client.receive(atMost: size, waitSeconds: client.service.isAWS ? 20 : 2) { [self] result in
        let first: [SourceRecord]
        do { first = try result.get() } catch { return backOff(from: error, failures: failures) }
        source.status.withLock { $0.clear("queue") }
        let now: MonotonicTime = SystemTime().monotonic()
        if first.isEmpty { return retry(after: began + QueuePoller.emptyPollInterval - now, failures: 0) }
        for group in [deliveries, source.environment.busy] { group.enter() }
        BatchWindow(client, signal: signal, size: size) { [self] in deliver($0) }.add(first)
      }
    }
  }

  private func deliver(_ batch: QueueBatch) {
    let refusals: Int = batches.withLock { $0.refusals }
    let finish: Completion<Void> = { [self, isFull = batch.isFull] result in
      for group in [deliveries, source.environment.busy] { group.leave() }
      if case .failure(let error) = result { return noteRefusal(error, earlier: refusals) }
      batches.withLock { $0.refusals = 0 }
      source.status.withLock { $0.stalls.clear("call") }
      end(wasReceiving: false)
      begin(expectsMore: isFull)
    }
    confirmLease { [self] confirmation in
      batches.withLock { $0.receiving -= 1 }
      guard !signal.isStopped, case .success = confirmation else { return client.release(batch.messages) { finish(confirmation) } }
      if refusals == 0 {
        begin(expectsMore: batch.isFull)
      } else {
        // Each receipt counts towards a message's redrive, so this call gets time to be refused too.
        signal.after(BatchRetries.delay(after: refusals)) { self.begin(expectsMore: false) }
      }
      QueueDelivery(client, then: finish).deliver(batch.messages)
    }
  }

  private func noteRefusal(_ error: any Error, earlier: Int) {
    batches.withLock { batches in
      // The pause counts as receiving, so that no other batch takes its place.
      batches.receiving += 1
      batches.refusals = min(earlier + 1, QueuePoller.failuresMax)
    }
    // It is an activity of its own, because receiving more messages is no progress.
    if !signal.isStopped { source.status.withLock { $0.stalls.noteFailure(of: "call", reason: "\(error)", now: SystemTime().monotonic()) } }
    backOff(from: error, failures: earlier)
  }
}

/// Receives more messages until a batch is full or its window ends.
private final class BatchWindow: Sendable {
  private let client: QueueClient
  private let signal: StopSignal
  private let end: MonotonicTime
  private let batch: Locked<QueueBatch>
  private let completion: @Sendable (QueueBatch) -> Void

  init(_ client: QueueClient, signal: StopSignal, size: Int, then completion: @escaping @Sendable (QueueBatch) -> Void) {
    self.client = client
    self.signal = signal
    self.completion = completion
    end = SystemTime().monotonic() + .seconds(client.source.trigger.mapping?.windowSeconds ?? 0)
    batch = Locked(QueueBatch(size: size))
  }

  func add(_ received: [SourceRecord]) {
    batch.withLock { $0.add(received) }
    if batch.withLock({ $0.isFull }) || SystemTime().monotonic() >= end { return close() }
    signal.after(received.isEmpty ? .milliseconds(50) : .zero) { [self] in
      guard !signal.isStopped else { return close() }
      client.receive(atMost: batch.withLock { $0.missing }, waitSeconds: 1) { [self] result in
        if case .success(let more) = result { add(more) } else { close() }
      }
    }
  }

  private func close() { completion(batch.withLock { $0 }) }
}
