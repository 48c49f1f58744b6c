// Calls the function with records of a shard until each has succeeded or is given up.
import APIModel
import AWSWire
import Catalog
import Dispatch
import Runtime

/// Its methods throw only when the lease's signal has stopped them.
struct ShardDelivery: Sendable {
  let stream: StreamPoller
  let shard: String
  let lease: SourceLease

  private var source: RunningSource { stream.source }
  private var mapping: EventSourceMapping { stream.mapping }

  /// The first attempt is made even after a stop, so that a batch which has succeeded gets its checkpoint.
  func retrying<Value>(_ body: () throws -> Value) throws(StopSignal.Stopped) -> Value {
    var failures: Int = 0
    while true {
      if let value = source.attempt(shard, body) { return value }
      failures += 1
      try lease.signal.pause(BatchRetries.delay(after: min(failures, 5)))
    }
  }

  /// Records with one key go to the same thread.
  func deliverInParallel(_ records: [SourceRecord]) throws {
    let group: DispatchGroup = DispatchGroup()
    let isComplete: Locked<Bool> = Locked(true)
    for lane in Dictionary(grouping: records, by: { StableHash.hash($0.key) % UInt64(mapping.parallelBatches) }).values {
      group.enter()
      source.environment.helpers.run {
        do { for batch in SourceRecord.batches(lane, countMax: mapping.batchSize) { try deliver(batch) } } catch {
          isComplete.withLock { $0 = false }
        }
        group.leave()
      }
    }
    group.wait()
    guard isComplete.withLock({ $0 }) else { throw StopSignal.Stopped() }
  }

  /// - Parameter window: the event's members for a tumbling window.
  /// - Parameter onProgress: gets the last record that is done, and the window's state.
  func deliver(_ records: [SourceRecord], window: JSONValue = [:], onProgress: (String, JSONValue) throws -> Void = { _, _ in }) throws {
    var retries: BatchRetries = BatchRetries(records, mapping: mapping)
    var (window, result, attempts): (JSONValue, FunctionResult?, Int) = (window, nil, 0)
    while let step = retries.next(now: SystemTime().wall().fractionalSeconds) {
      try lease.signal.pause(.zero)
      let before: String? = retries.completed
      switch step {
      case .discard(let batch, let condition, let invocations):
        let report: FailureReport = FailureReport(
          mapping: mapping, shard: shard, records: batch, condition: condition, invocations: invocations, time: SystemTime().wall())
        try discard(report, after: result)
        retries.advance(by: batch.count)
      case .invoke(let batch):
        // A call that was throttled or did not start is not a retry.
        guard let response = source.attempt(shard, { try invoke(batch, window) }) else {
          attempts += 1
          try lease.signal.pause(BatchRetries.delay(after: min(attempts, 5)))
          continue
        }
        let state: JSONValue = window == [:] ? .null : (try? JSONValue.parse(response.payload))?["state"] ?? JSONValue.null
        var outcome: BatchOutcome = BatchOutcome(response, of: batch, reportsItemFailures: mapping.reportsItemFailures)
        if window != [:], !batch.isEmpty, state.objectValue == nil { outcome = .failed }
        source.note(outcome, of: batch, in: "function " + shard)
        retries.note(outcome)
        (result, attempts) = (response, 0)
        if retries.completed != before { window[at: "state"] = state }
      }
      if let completed = retries.completed, completed != before { try onProgress(completed, window[at: "state"].or([:])) }
      if retries.failures > 0, retries.failures <= mapping.retriesMax ?? .max {
        try lease.signal.pause(BatchRetries.delay(after: retries.failures))
      }
    }
  }

  private func invoke(_ batch: [SourceRecord], _ window: JSONValue) throws -> FunctionResult {
    try lease.confirm()
    if let newest = batch.last {
      let age: Int = max(0, Int((SystemTime().wall().fractionalSeconds - newest.arrival) * 1_000))
      source.status.withLock { $0.iteratorAges[shard] = age }
      source.host.record(iteratorAge: age, for: source.trigger)
    }
    return try source.invoke(SourceRecord.event(batch, with: window))
  }

  /// The shard waits until the destination has the report.
  private func discard(_ report: FailureReport, after result: FunctionResult?) throws {
    let (trigger, host, function): (FunctionTrigger, any SourceHost, FunctionID) = (source.trigger, source.host, source.function)
    guard let destination = mapping.onFailure, !report.records.isEmpty else {
      let lost: String = report.records.first.map { "\(report.records.count) records from \($0.id)" } ?? "the last call of a window"
      source.count(.dropped, report.records.count)
      return host.warn("gave up on \(lost) in \(Shown.text(shard)): \(report.condition.rawValue)", about: trigger)
    }
    let arn: String = "arn:aws:lambda:\(host.region):\(host.account):function:\(function.name)" + (trigger.qualifier.map { ":" + $0 } ?? "")
    let body: JSONValue = report.json(functionARN: arn, version: result?.executedVersion ?? CatalogFunction.latest, result: result)
    let client: DestinationClient = DestinationClient { try host.caller(for: function, service: $0, region: $1) }
    let message: DestinationMessage = DestinationMessage(body: body.serialized(), objectKey: report.objectKey(mappingID: trigger.id))
    try retrying {
      try lease.confirm()
      try client.send(message, to: destination.description)
    }
    source.count(.reported, report.records.count)
  }
}
