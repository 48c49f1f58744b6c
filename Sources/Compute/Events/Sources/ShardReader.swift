// Forms the batches and tumbling windows of one shard, and stores a checkpoint after each.
import APIModel
import Runtime

// SAFETY: one chain of callbacks uses the variables.
final class ShardReader: @unchecked Sendable {
  private static let stateBytesMax: Int = 1 << 20
  /// How long a shard must be quiet after the end of a tumbling window before the window is closed.
  private static let windowGraceSeconds: Double = 2

  private let task: ShardTask
  private let cursor: ShardCursor
  private let startTime: Double?
  private var checkpoint: ShardCheckpoint = ShardCheckpoint()
  /// Records that have passed the filters.
  private var buffer: ArraySlice<SourceRecord> = []
  private var bufferedBytes: Int = 0
  private var lastRead: String?
  private var batchEnd: MonotonicTime = .zero
  /// When the batching window of the last page's records ends.
  private var pageEnd: MonotonicTime = .zero

  /// - Parameter done: called at the end of the shard, or when the lease's signal has stopped the reader.
  init(_ stream: StreamPoller, shard: String, lease: SourceLease, startTime: Double?, done: @escaping Step) {
    self.startTime = startTime
    cursor = ShardCursor(stream, shard: shard, startTime: startTime)
    task = ShardTask(stream: stream, shard: shard, lease: lease) {
      stream.source.status.withLock { status in
        status.iteratorAges[shard] = nil
        status.clear(shard)
        status.clear("function " + shard)
      }
      done()
    }
  }

  private var stream: StreamPoller { task.stream }
  private var mapping: EventSourceMapping { stream.mapping }

  func start() {
    stream.source.status.withLock { $0.iteratorAges[task.shard] = 0 }
    let load: @Sendable () throws -> ShardCheckpoint = { [task] in
      try task.lease.confirm()
      return try task.stream.checkpoints.read(task.shard)
    }
    task.retry(blocking: load) { [self] stored in
      checkpoint = stored
      if mapping.tumblingSeconds == 0 { checkpoint.closeWindow() }
      markStart { [self] in
        cursor.move(to: checkpoint)
        read()
      }
    }
  }

  /// Stores where `LATEST` is in a DynamoDB shard before the first read, so that a node which takes over starts there too.
  private func markStart(then next: @escaping Step) {
    guard checkpoint == ShardCheckpoint(), startsAtEnd else { return next() }
    let find: @Sendable (@escaping Completion<String>) -> Void = { [task] in task.stream.client.iterator(of: task.shard, at: .latest, $0) }
    task.retry(find) { [self] iterator in
      // Retries may have taken too long.
      if startsAtEnd { store({ $0.startIterator = iterator }, then: next) } else { next() }
    }
  }

  private var startsAtEnd: Bool {
    guard let startTime, !stream.client.isKinesis, !stream.isClosed(task.shard) else { return false }
    return StreamShard.startsAtEnd(task.shard, start: startTime, now: SystemTime().wall().fractionalSeconds)
  }

  private func read() {
    guard !checkpoint.isFinished else { return task.end() }
    let fetch: @Sendable (@escaping Completion<[SourceRecord]>) -> Void = { [cursor] in cursor.read($0) }
    task.pause(cursor.nextRead - SystemTime().monotonic()) { [self] in
      task.retry(fetch) { [self] records in
        pageEnd = SystemTime().monotonic() + .seconds(mapping.windowSeconds)
        if buffer.isEmpty { batchEnd = pageEnd }
        add(records)
        lastRead = records.last?.id ?? lastRead
        drain()
      }
    }
  }

  /// Delivers the batches that are due, and then reads on.
  private func drain() {
    guard buffer.isEmpty else {
      // Reads are a second apart, so one that ends just before the batching window must not add another second.
      let isDue: Bool = isFull || cursor.isAtEnd || SystemTime().monotonic() + .milliseconds(100) >= batchEnd
      return isDue ? deliverNext() : read()
    }
    if cursor.idleSince != nil { stream.source.status.withLock { $0.iteratorAges[task.shard] = 0 } }
    if checkpoint.window != nil, cursor.isAtEnd || isWindowOver(idleSince: cursor.idleSince) { return closeWindow { self.drain() } }
    store {
      $0.sequence = lastRead ?? $0.sequence
      $0.isFinished = cursor.isAtEnd
    } then: {
      self.read()
    }
  }

  private var isFull: Bool { buffer.count >= mapping.batchSize * mapping.parallelBatches || bufferedBytes >= SourceRecord.batchBytesMax }

  private func add(_ records: [SourceRecord]) {
    stream.source.check(mapping.filters, against: records)
    let wanted: [SourceRecord] = records.filter { $0.passes(mapping.filters) }
    stream.source.count(.polled, records.count)
    stream.source.count(.filtered, records.count - wanted.count)
    // A slice holds on to the records that were removed from it.
    if buffer.startIndex > 0 { buffer = Array(buffer)[...] }
    buffer += wanted
    bufferedBytes += wanted.reduce(0) { $0 + $1.bytes.count }
  }

  private func store(_ change: (inout ShardCheckpoint) -> Void, then next: @escaping Step) {
    var changed: ShardCheckpoint = checkpoint
    change(&changed)
    guard changed != checkpoint else { return next() }
    checkpoint = changed
    let write: @Sendable () throws -> Void = { [self] in try stream.checkpoints.write(checkpoint, of: task.shard, under: task.lease) }
    task.retry(blocking: write) { _ in next() }
  }

  private func deliverNext() {
    let records: [SourceRecord] = Array(buffer.prefix(mapping.batchSize * mapping.parallelBatches))
    if mapping.parallelBatches > 1 {
      ShardDelivery.deliverInParallel(records, task: task) { [self] in
        store({ $0.sequence = records.last?.id }, then: { self.remove(records) })
      }
    } else if mapping.tumblingSeconds > 0 {
      deliverInWindow(records)
    } else {
      deliver(records, bytesMax: SourceRecord.batchBytesMax)
    }
  }

  private func deliver(_ records: [SourceRecord], bytesMax: Int) {
    let batch: [SourceRecord] = SourceRecord.batches(records, countMax: .max, bytesMax: bytesMax)[0]
    let onProgress: ShardDelivery.Progress = { [self] sequence, state, resume in
      store {
        $0.sequence = sequence
        $0.state = state
      } then: {
        resume()
      }
    }
    let done: Step = { [self] in
      guard checkpoint.state.serialized().count > ShardReader.stateBytesMax else { return remove(batch) }
      closeWindow(isEarly: true) { self.remove(batch) }
    }
    ShardDelivery(batch, task: task, window: windowMembers(), onProgress: onProgress, done: done).run()
  }

  private func remove(_ delivered: [SourceRecord]) {
    buffer = buffer.dropFirst(delivered.count)
    bufferedBytes -= delivered.reduce(0) { $0 + $1.bytes.count }
    batchEnd = pageEnd
    drain()
  }

  // MARK: Tumbling windows

  private func deliverInWindow(_ records: [SourceRecord]) {
    let length: Int = mapping.tumblingSeconds
    let first: Int = Int(records[0].arrival)
    if let open = checkpoint.window, first >= open + length { return closeWindow { self.deliverInWindow(records) } }
    let start: Int = checkpoint.window ?? first - first % length
    checkpoint.window = start
    deliver(Array(records.prefix { Int($0.arrival) < start + length }), bytesMax: SourceRecord.batchBytesMax - ShardReader.stateBytesMax)
  }

  private func isWindowOver(idleSince: Double?) -> Bool {
    guard let start = checkpoint.window, let idleSince else { return false }
    return SystemTime().wall().fractionalSeconds > max(idleSince, Double(start + mapping.tumblingSeconds)) + Self.windowGraceSeconds
  }

  private func closeWindow(isEarly: Bool = false, then next: @escaping Step) {
    let members: JSONValue = windowMembers().merging(["isFinalInvokeForWindow": true, "isWindowTerminatedEarly": .bool(isEarly)])
    ShardDelivery([], task: task, window: members, done: { self.store({ $0.closeWindow() }, then: next) }).run()
  }

  private func windowMembers() -> JSONValue {
    guard let start = checkpoint.window else { return [:] }
    func time(_ seconds: Int) -> JSONValue { .string(WallTime(secondsSinceEpoch: UInt64(seconds)).rfc3339.prefix(19) + "Z") }
    return [
      "window": ["start": time(start), "end": time(start + mapping.tumblingSeconds)], "state": checkpoint.state,
      "shardId": .string(task.shard), "eventSourceARN": .string(mapping.source.description), "isFinalInvokeForWindow": false,
      "isWindowTerminatedEarly": false,
    ]
  }
}
