// Receives batches from a queue, on as many threads as its backlog needs and its function can take.
import APIModel
import Catalog
import Dispatch
import Runtime

/// The queue hides a received message from other pollers and locks its FIFO group, so every node polls without a lease. Only a limit
/// for the whole cluster needs one.
final class QueuePoller: Sendable {
  private static let backlogInterval: Int = 15

  private let source: RunningSource
  private let client: SourceClient
  private let lease: SourceLease?
  private let signal: StopSignal
  private let threads: Locked<(all: Int, receiving: Int)> = Locked((1, 0))
  private let deliveries: DispatchGroup = DispatchGroup()

  private init(_ source: RunningSource, _ client: SourceClient, lease: SourceLease?) {
    (self.source, self.client, self.lease, signal) = (source, client, lease, lease?.signal ?? source.signal)
  }

  /// Returns when the source is stopped.
  static func run(_ source: RunningSource, queue: ResourceARN) {
    let (client, leases): (SourceClient, SourceLeases) = (SourceClient(queue, for: source), SourceLeases(source))
    defer { leases.stop() }
    let isLimited: Bool = source.trigger.isLimited
    if !isLimited { QueuePoller(source, client, lease: nil).start() }
    checkVisibility(source, client)
    for second in 0... {
      if isLimited {
        source.attempt("leases") {
          try leases.balance((try? source.capacity()) == nil ? [] : ["queue"]) { QueuePoller(source, client, lease: $1).runWhileLeased() }
          _ = try source.capacity()
        }
      }
      if second % backlogInterval == 0 {
        let backlog: Int? = try? client.attribute("ApproximateNumberOfMessages")
        source.status.withLock { $0.backlog = backlog }
      }
      guard (try? source.signal.pause(.seconds(1))) != nil else { return }
    }
  }

  /// Lambda refuses such a mapping.
  private static func checkVisibility(_ source: RunningSource, _ client: SourceClient) {
    guard source.trigger.mapping != nil, let seconds = try? client.attribute("VisibilityTimeout"),
      let version = source.catalogFunction?.version(source.trigger.qualifier ?? CatalogFunction.latest),
      version.definition.timeoutMilliseconds / 1_000 > seconds
    else { return }
    source.host.warn(
      "the queue's visibility timeout of \(seconds) s is below the function's timeout, so a slow call's messages are delivered again",
      about: source.trigger)
  }

  private func runWhileLeased() {
    start()
    while (try? signal.pause(.seconds(60))) != nil {}
    deliveries.wait()
    source.status.withLock { $0.problems = [:] }
  }

  /// The first thread stays. Others come and go with the load.
  private func start() {
    source.environment.readers.run { [self] in
      var failures: Int = 0
      while (try? signal.pause(BatchRetries.delay(after: failures))) != nil {
        failures = source.attempt("queue", poll) == nil ? min(failures + 1, 5) : 0
      }
    }
  }

  private func limit() throws -> Int { min(try source.capacity(), source.trigger.mapping?.concurrencyMax ?? .max) }

  /// Adds a thread if more messages are likely, or if no other thread would receive them.
  private func grow(afterFullBatch isFull: Bool, limit: Int) {
    let isAdded: Bool = threads.withLock { threads in
      guard threads.all < limit, isFull || threads.receiving == 0 else { return false }
      threads.all += 1
      return true
    }
    guard isAdded else { return }
    source.environment.helpers.run { [self] in
      while !signal.isStopped, let wasFull = source.attempt("queue", poll), let limit = try? self.limit(),
        threads.withLock({ $0.all <= limit && (wasFull || $0.receiving == 0) })
      {}
      threads.withLock { $0.all -= 1 }
    }
  }

  /// Receives one batch and delivers it.
  /// - Returns: whether the batch was full.
  private func poll() throws -> Bool {
    let limit: Int = try limit()
    try lease?.confirm()
    let size: Int = source.trigger.mapping?.batchSize ?? SourceClient.messagesPerCall
    let began: MonotonicTime = SystemTime().monotonic()
    // AWS charges for each call. Other servers may not notice that a waiting client has gone, and still assign messages to it.
    let first: [SourceRecord] = try receiving { try client.receive(atMost: size, waitSeconds: client.isAWS ? 20 : 2) }
    guard !first.isEmpty else {
      // In case the server does not wait.
      try signal.pause(began + .milliseconds(200) - SystemTime().monotonic())
      return false
    }
    let groups: [DispatchGroup] = [deliveries, source.environment.busy]
    for group in groups { group.enter() }
    defer { for group in groups { group.leave() } }
    let messages: [SourceRecord] = receiving { fill(first, to: size) }
    guard !signal.isStopped, lease == nil || (try? lease?.confirm()) != nil else {
      try client.release(messages)
      return false
    }
    grow(afterFullBatch: messages.count >= size, limit: limit)
    try QueueDelivery(source: source, client: client).deliver(messages)
    return messages.count >= size
  }

  private func receiving<Value>(_ body: () throws -> Value) rethrows -> Value {
    threads.withLock { $0.receiving += 1 }
    defer { threads.withLock { $0.receiving -= 1 } }
    return try body()
  }

  /// Adds messages until the batch is full or its window ends.
  private func fill(_ first: [SourceRecord], to size: Int) -> [SourceRecord] {
    let end: MonotonicTime = SystemTime().monotonic() + .seconds(source.trigger.mapping?.windowSeconds ?? 0)
    var (messages, indices, bytes, received): ([SourceRecord], [String: Int], Int, [SourceRecord]) = ([], [:], 0, first)
    while true {
      for message in received {
        // A message whose visibility timeout ends within the window arrives again. Only its last receipt handle is valid.
        if let index = indices[message.id] {
          messages[index] = message
          continue
        }
        (indices[message.id], bytes) = (messages.count, bytes + message.bytes.count)
        messages.append(message)
      }
      guard messages.count < size, bytes < SourceRecord.batchBytesMax, SystemTime().monotonic() < end,
        (try? signal.pause(received.isEmpty ? .milliseconds(50) : .zero)) != nil,
        let more = try? client.receive(atMost: size - messages.count, waitSeconds: 1)
      else { return messages }
      received = more
    }
  }
}
