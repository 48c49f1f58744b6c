// Calls the function with records of a shard until each has succeeded or is given up.
import APIModel
import AWSWire
import Catalog
import Runtime

// SAFETY: one chain of callbacks uses the variables.
final class ShardDelivery: @unchecked Sendable {
  /// Gets the last record that is done and the window's state. The delivery waits for `resume`.
  typealias Progress = @Sendable (_ sequence: String, _ state: JSONValue, _ resume: @escaping Step) -> Void

  /// A destination that does not respond must not take the threads that store checkpoints.
  private static let reporters: ThreadPool = ThreadPool(threadsMax: 4, stackBytes: 2 << 20)

  private let task: ShardTask
  private let onProgress: Progress?
  private let done: Step
  private var retries: BatchRetries
  /// The event's members for a tumbling window.
  private var window: JSONValue
  private var lastResult: FunctionResult?
  /// Calls in a row that were throttled or did not start. They are no retries.
  private var refusals: Int = 0

  init(_ records: [SourceRecord], task: ShardTask, window: JSONValue = [:], onProgress: Progress? = nil, done: @escaping Step) {
    self.task = task
    self.window = window
    self.onProgress = onProgress
    self.done = done
    retries = BatchRetries(records, mapping: task.stream.mapping)
  }

  private var source: RunningSource { task.stream.source }
  private var mapping: EventSourceMapping { task.stream.mapping }
  private var now: Double { SystemTime().wall().fractionalSeconds }

  /// Records with one key go to the same lane. The task ends only after the calls of all lanes.
  static func deliverInParallel(_ records: [SourceRecord], task: ShardTask, done: @escaping Step) {
    let mapping: EventSourceMapping = task.stream.mapping
    let lanes: [UInt64: [SourceRecord]] = Dictionary(grouping: records) { StableHash.hash($0.key) % UInt64(mapping.parallelBatches) }
    let completions: Locked<[Bool]> = Locked([])
    @Sendable func leave(isComplete: Bool) {
      let all: [Bool] = completions.withLock {
        $0.append(isComplete)
        return $0
      }
      guard all.count == lanes.count else { return }
      if all.contains(false) { task.end() } else { done() }
    }
    let laneTask: ShardTask = ShardTask(stream: task.stream, shard: task.shard, lease: task.lease, end: { leave(isComplete: false) })
    @Sendable func deliver(_ batches: ArraySlice<[SourceRecord]>) {
      guard let batch = batches.first else { return leave(isComplete: true) }
      ShardDelivery(batch, task: laneTask, done: { deliver(batches.dropFirst()) }).run()
    }
    for lane in lanes.values { deliver(SourceRecord.batches(lane, countMax: mapping.batchSize)[...]) }
  }

  func run() {
    guard let step = retries.next(now: now) else { return done() }
    guard !task.lease.signal.isStopped else { return task.end() }
    switch step {
    case .invoke(let batch): invoke(batch)
    case .discard(let batch, let condition, let invocations):
      let report: FailureReport = FailureReport(
        mapping: mapping, shard: task.shard, records: batch, condition: condition, invocations: invocations, time: SystemTime().wall())
      discard(report) { [self] in
        let before: String? = retries.completed
        retries.advance(by: batch.count)
        source.status.withLock { $0.stalls.clear(task.callActivity) }
        proceed(from: before)
      }
    }
  }

  private func invoke(_ batch: [SourceRecord]) {
    task.lease.confirm { [self] confirmation in
      if case .failure(let error) = confirmation { return note(.failure(error), of: batch) }
      if let newest = batch.last {
        let age: Int = max(0, Int((now - newest.arrival) * 1_000))
        source.status.withLock { $0.iteratorAges[task.shard] = age }
        source.host.record(iteratorAge: age, for: source.trigger)
      }
      source.invoke(SourceRecord.event(batch, with: window)) { self.note($0, of: batch) }
    }
  }

  private func note(_ result: Result<FunctionResult, any Error>, of batch: [SourceRecord]) {
    guard let response = source.attempt(task.shard, { try result.get() }) else {
      refusals = min(refusals + 1, 5)
      return task.pause(BatchRetries.delay(after: refusals)) { self.run() }
    }
    refusals = 0
    guard response.status != 413 else {
      retries.noteTooLarge()
      return run()
    }
    let hasWindow: Bool = window != [:]
    let state: JSONValue = hasWindow ? (try? JSONValue.parse(response.payload))?["state"] ?? JSONValue.null : JSONValue.null
    var outcome: BatchOutcome = BatchOutcome(response, of: batch, reportsItemFailures: mapping.reportsItemFailures)
    if hasWindow, !batch.isEmpty, state.objectValue == nil { outcome = .failed }
    source.note(outcome, of: batch, in: task.callActivity)
    let before: String? = retries.completed
    retries.note(outcome)
    lastResult = response
    if hasWindow, retries.completed != before { window[at: "state"] = state }
    proceed(from: before)
  }

  /// - Parameter before: the last completed record before this step.
  private func proceed(from before: String?) {
    if let onProgress, let completed = retries.completed, completed != before {
      return onProgress(completed, window[at: "state"].or([:])) { self.run() }
    }
    guard retries.failures > 0, retries.failures <= mapping.retriesMax ?? .max else { return SourceThreads.steps.run { self.run() } }
    task.pause(BatchRetries.delay(after: retries.failures)) { self.checkExpiry() }
  }

  /// The oldest page of a Kinesis shard shows the retention. `DescribeStreamSummary` would need another permission.
  private func checkExpiry() {
    guard retries.mayHaveExpired(now: now) else { return run() }
    guard task.stream.client.isKinesis else {
      retries.expire(before: ShardPage(), now: now)
      return run()
    }
    let began: Double = now
    task.stream.client.page(of: task.shard, at: .oldest, limit: 1, role: task.stream.roleARN) { [self] result in
      if let page = source.attempt(task.shard, { try result.get() }) { retries.expire(before: page, now: began) }
      run()
    }
  }

  /// The shard waits until the destination has the report.
  private func discard(_ report: FailureReport, then next: @escaping Step) {
    let trigger: FunctionTrigger = source.trigger
    let host: any SourceHost = source.host
    let function: FunctionID = source.function
    guard let destination = mapping.onFailure, !report.records.isEmpty else {
      let lost: String = report.records.first.map { "\(report.records.count) records from \($0.id)" } ?? "the last call of a window"
      source.count(.dropped, report.records.count)
      host.warn("gave up on \(lost) in \(Shown.text(task.shard)): \(report.condition.explanation)", about: trigger)
      return next()
    }
    let arn: String = "arn:aws:lambda:\(host.region):\(host.account):function:\(function.name)" + (trigger.qualifier.map { ":" + $0 } ?? "")
    let body: JSONValue = report.json(functionARN: arn, version: lastResult?.executedVersion ?? CatalogFunction.latest, result: lastResult)
    let client: DestinationClient = DestinationClient { try host.caller(for: function, service: $0, region: $1) }
    let message: DestinationMessage = DestinationMessage(body: body.serialized(), objectKey: report.objectKey(mappingID: trigger.id))
    let send: @Sendable (@escaping Completion<Void>) -> Void = { [task] completion in
      task.lease.confirm { confirmation in
        guard case .success = confirmation else { return completion(confirmation) }
        ShardDelivery.reporters.run {
          let result: Result<Void, any Error> = Result { try client.send(message, to: destination.description) }
          SourceThreads.steps.run { completion(result) }
        }
      }
    }
    task.retry(send) { [self] _ in
      source.count(.reported, report.records.count)
      next()
    }
  }
}
