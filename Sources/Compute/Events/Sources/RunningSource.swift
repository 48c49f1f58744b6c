// What all callbacks that work for one trigger share: its settings, its function, its status and the signal to stop.
import APIModel
import AWSWire
import Catalog
import Dispatch
import Records
import Runtime

/// What all sources of a node share.
struct SourceEnvironment: Sendable {
  static let shardsMax: Int = 1_024

  let host: any SourceHost
  let catalog: SharedCatalog
  let replica: RecordReplica
  /// The work that a stopping node waits for. A long poll is not part of it.
  let busy: DispatchGroup = DispatchGroup()
  let leaseSlots: DispatchSemaphore = DispatchSemaphore(value: SourceEnvironment.shardsMax)
  /// For each queue's batches beyond its first. It bounds the memory of received messages.
  let batchSlots: DispatchSemaphore = DispatchSemaphore(value: 1_024)
}

final class RunningSource: Sendable {
  private static let warningInterval: Duration = .seconds(60)

  let environment: SourceEnvironment
  let signal: StopSignal = StopSignal()
  let startTime: WallTime = SystemTime().wall()
  let status: Locked<SourceStatus> = Locked(SourceStatus())
  private let entry: Locked<CatalogEntry<FunctionTrigger>>
  private let lastWarning: Locked<MonotonicTime?> = Locked(nil)
  private let lastFailureWarning: Locked<MonotonicTime?> = Locked(nil)
  private let checkedFilters: Locked<[EventPattern]> = Locked([])

  init(_ entry: CatalogEntry<FunctionTrigger>, _ environment: SourceEnvironment) {
    self.environment = environment
    self.entry = Locked(entry)
  }

  var host: any SourceHost { environment.host }
  var trigger: FunctionTrigger { entry.withLock { $0.value } }
  var function: FunctionID { entry.withLock { FunctionID($0.value.function, from: $0.origin) } }
  var catalogFunction: CatalogFunction? { environment.catalog.read { [function] in $0.functions[function.name, from: function.origin] } }

  /// A queue's pollers take new settings as they run, because messages that a stopped long poll returns count as received.
  /// - Returns: false if the source has to be started again.
  func adopt(_ new: CatalogEntry<FunctionTrigger>) -> Bool {
    entry.withLock { entry in
      let isSameQueue: Bool = new.value.queue != nil && new.value.queue == entry.value.queue && new.value.isLimited == entry.value.isLimited
      guard new == entry || isSameQueue else { return false }
      entry = new
      return true
    }
  }

  /// How many calls the function takes at a time on this node. Throws if it takes none, so that nothing is received in vain.
  func capacity() throws(SourceError) -> Int {
    guard let version = catalogFunction?.version(trigger.qualifier ?? CatalogFunction.latest) else {
      throw SourceError("the function does not exist")
    }
    if let blocker = version.blockers.first { throw SourceError("the function cannot run: \(blocker)") }
    guard version.definition.concurrencyMax > 0 else { throw SourceError("the function's concurrency is 0") }
    return min(version.definition.concurrencyMax * version.definition.callsPerProcess, version.definition.reservedCalls ?? .max)
  }

  /// `completion` gets an error if the function was not called.
  func invoke(
    _ payload: [UInt8], mode: FunctionRequest.Mode = .buffered, traceID: String? = nil,
    then completion: @escaping Completion<FunctionResult>
  ) {
    var request: FunctionRequest = FunctionRequest(payload: payload, mode: mode)
    (request.qualifier, request.traceID) = (trigger.qualifier, traceID)
    host.invoke(function, request) { event in SourceThreads.steps.run { completion(Result { try RunningSource.result(of: event) }) } }
  }

  private static func result(of event: FunctionEvent) throws -> FunctionResult {
    switch event {
    case .completed(let result): return result
    case .rejected(.payloadTooLarge): return FunctionResult(status: 413, payload: [], isFunctionError: true, requestID: "")
    case .rejected(.throttled): throw SourceError("the function is throttled")
    case .rejected(.unavailable(let reason)), .rejected(.service(_, _, let reason)): throw SourceError("the function cannot run: \(reason)")
    case .streamBegan, .streamData, .streamEnded: throw SourceError("the function streamed its response")
    }
  }

  func count(_ counter: SourceCounter, _ amount: Int) {
    guard amount > 0 else { return }
    status.withLock { $0.counts[counter, default: 0] += amount }
    host.count(counter, amount, for: trigger)
  }

  /// Warns once about a filter that cannot match, because the records that it drops are gone.
  func check(_ filters: [EventPattern], against records: [SourceRecord]) {
    guard let record = records.first, checkedFilters.withLock({ exchange(&$0, with: filters) }) != filters,
      let name = record.unknownMember(in: filters)
    else { return }
    let content: String = ["sqs": "body", "kinesis": "data"][trigger.summary.type] ?? "dynamodb"
    host.warn("a filter tests `\(Shown.text(name))`, which no record has; the content of a record is under `\(content)`", about: trigger)
  }

  /// Counts a call. The function's own log has its errors.
  func note(_ outcome: BatchOutcome, of records: [SourceRecord], in activity: String) {
    count(.invoked, records.count)
    count(.failed, records.indices.count(where: outcome.hasFailed))
    // A shard cannot move past a failed record. A queue can.
    let isStuck: Bool = outcome.hasFailed(0) && (trigger.queue == nil || records.indices.allSatisfy(outcome.hasFailed))
    let isOrdered: Bool = trigger.queue == nil || trigger.mapping?.isFIFO == true
    let messages: [String]? = isStuck && !isOrdered ? records.map(\.id) : nil
    status.withLock { status in
      status.problems[activity] = outcome == .failed ? "Function call failed" : nil
      guard isStuck else { return status.stalls.clear(activity) }
      let reason: String = "the function fails on " + (records.first.map { "the record \(Shown.text($0.id))" } ?? "the end of a window")
      status.stalls.noteFailure(of: activity, messages: messages, reason: reason, now: SystemTime().monotonic())
    }
  }

  /// Shows the error of `body` in the status until the same activity succeeds.
  func attempt<Value>(_ activity: String, _ body: () throws -> Value) -> Value? {
    do {
      let value: Value = try body()
      status.withLock { $0.clear(activity) }
      return value
    } catch {
      report(error, in: activity)
      return nil
    }
  }

  func report(_ error: any Error, in activity: String, messages: [String]? = nil) {
    guard !(error is StopSignal.Stopped), !signal.isStopped else { return }
    status.withLock { $0.stalls.noteFailure(of: activity, messages: messages, reason: "\(error)", now: SystemTime().monotonic()) }
    let isNew: Bool = status.withLock { $0.problems.updateValue("\(error)", forKey: activity) } != "\(error)"
    if RunningSource.isDue(lastWarning, every: isNew ? .seconds(1) : RunningSource.warningInterval) {
      host.warn("\(error)", about: trigger)
    }
  }

  func report(_ failure: MessageFailure, event: [UInt8], result: [UInt8], duration: Duration) {
    status.withLock { $0.lastFailure = failure }
    let isPrinted: Bool = host.show(failure, of: trigger.function, event: event, result: result, duration: duration)
    if !isPrinted, RunningSource.isDue(lastFailureWarning, every: .seconds(1)) { host.warn(failure.summary, about: trigger) }
  }

  private static func isDue(_ time: borrowing Locked<MonotonicTime?>, every interval: Duration) -> Bool {
    let now: MonotonicTime = SystemTime().monotonic()
    return time.withLock { last in
      if let last, now - last < interval { return false }
      last = now
      return true
    }
  }
}

extension FunctionTrigger {
  var queue: ResourceARN? { notification?.queue ?? mapping.flatMap { $0.service == .sqs ? $0.source : nil } }
  var isLimited: Bool { mapping?.concurrencyMax != nil }
}
