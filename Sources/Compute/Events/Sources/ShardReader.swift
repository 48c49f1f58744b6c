// Forms the batches and tumbling windows of one shard, and stores a checkpoint after each.
import APIModel
import Runtime

struct ShardReader {
  private static let stateBytesMax: Int = 1 << 20
  /// How long a shard must be quiet after the end of a tumbling window before the window is closed.
  private static let windowGraceSeconds: Double = 2

  private let delivery: ShardDelivery
  private let startTime: Double?
  private var checkpoint: ShardCheckpoint = ShardCheckpoint()
  /// Records that have passed the filters.
  private var buffer: ArraySlice<SourceRecord> = []
  private var bufferedBytes: Int = 0

  init(_ delivery: ShardDelivery, startTime: Double?) { (self.delivery, self.startTime) = (delivery, startTime) }

  private var stream: StreamPoller { delivery.stream }
  private var mapping: EventSourceMapping { stream.mapping }

  /// Returns at the end of the shard, or when the lease's signal stops it.
  mutating func run() {
    let (source, shard): (RunningSource, String) = (stream.source, delivery.shard)
    source.status.withLock { $0.iteratorAges[shard] = 0 }
    try? readAll()
    source.status.withLock { ($0.iteratorAges[shard], $0.problems[shard], $0.problems["function " + shard]) = (nil, nil, nil) }
  }

  private mutating func readAll() throws {
    checkpoint = try delivery.retrying { [delivery] in
      try delivery.lease.confirm()
      return try delivery.stream.checkpoints.read(delivery.shard)
    }
    if mapping.tumblingSeconds == 0 { (checkpoint.window, checkpoint.state) = (nil, [:]) }
    var cursor: ShardCursor = ShardCursor(stream, shard: delivery.shard, after: checkpoint.sequence, startTime: startTime)
    var (lastRead, batchEnd): (String?, MonotonicTime) = (checkpoint.sequence, .zero)
    while !checkpoint.isFinished {
      try delivery.lease.signal.pause(cursor.nextRead - SystemTime().monotonic())
      let records: [SourceRecord] = try delivery.retrying { try cursor.read() }
      let windowEnd: MonotonicTime = SystemTime().monotonic() + .seconds(mapping.windowSeconds)
      if buffer.isEmpty { batchEnd = windowEnd }
      add(records)
      lastRead = records.last?.id ?? lastRead
      while !buffer.isEmpty, isFull || cursor.isAtEnd || SystemTime().monotonic() >= batchEnd {
        try deliverNext()
        batchEnd = windowEnd
      }
      guard buffer.isEmpty else { continue }
      if cursor.idleSince != nil { stream.source.status.withLock { [delivery] in $0.iteratorAges[delivery.shard] = 0 } }
      if cursor.isAtEnd || isWindowOver(idleSince: cursor.idleSince) { try closeWindow() }
      try store { ($0.sequence, $0.isFinished) = (lastRead, cursor.isAtEnd) }
    }
  }

  private var isFull: Bool { buffer.count >= mapping.batchSize * mapping.parallelBatches || bufferedBytes >= SourceRecord.batchBytesMax }

  private mutating func add(_ records: [SourceRecord]) {
    stream.source.check(mapping.filters, against: records)
    let wanted: [SourceRecord] = records.filter { $0.passes(mapping.filters) }
    stream.source.count(.polled, records.count)
    stream.source.count(.filtered, records.count - wanted.count)
    // A slice holds on to the records that were removed from it.
    if buffer.startIndex > 0 { buffer = Array(buffer)[...] }
    buffer += wanted
    bufferedBytes += wanted.reduce(0) { $0 + $1.bytes.count }
  }

  private mutating func store(_ change: (inout ShardCheckpoint) -> Void) throws {
    var next: ShardCheckpoint = checkpoint
    change(&next)
    guard next != checkpoint else { return }
    try delivery.retrying { try stream.checkpoints.write(next, of: delivery.shard, under: delivery.lease) }
    checkpoint = next
  }

  private mutating func deliverNext() throws {
    var records: [SourceRecord] = Array(buffer.prefix(mapping.batchSize * mapping.parallelBatches))
    if mapping.parallelBatches > 1 {
      try delivery.deliverInParallel(records)
      try store { $0.sequence = records.last?.id }
    } else {
      var bytesMax: Int = SourceRecord.batchBytesMax
      if mapping.tumblingSeconds > 0 {
        (records, bytesMax) = (try openWindow(for: records), bytesMax - ShardReader.stateBytesMax)
      }
      records = SourceRecord.batches(records, countMax: .max, bytesMax: bytesMax)[0]
      let delivery: ShardDelivery = delivery
      try delivery.deliver(records, window: windowMembers()) { sequence, state in
        try store { ($0.sequence, $0.state) = (sequence, state) }
      }
      if checkpoint.state.serialized().count > ShardReader.stateBytesMax { try closeWindow(isEarly: true) }
    }
    buffer = buffer.dropFirst(records.count)
    bufferedBytes -= records.reduce(0) { $0 + $1.bytes.count }
  }

  // MARK: Tumbling windows

  /// - Returns: those of the records that belong to the open window.
  private mutating func openWindow(for records: [SourceRecord]) throws -> [SourceRecord] {
    let (length, first): (Int, Int) = (mapping.tumblingSeconds, Int(records[0].arrival))
    if let open = checkpoint.window, first >= open + length { try closeWindow() }
    let start: Int = checkpoint.window ?? first - first % length
    checkpoint.window = start
    return Array(records.prefix { Int($0.arrival) < start + length })
  }

  private func isWindowOver(idleSince: Double?) -> Bool {
    guard let start = checkpoint.window, let idleSince else { return false }
    return SystemTime().wall().fractionalSeconds > max(idleSince, Double(start + mapping.tumblingSeconds)) + Self.windowGraceSeconds
  }

  private mutating func closeWindow(isEarly: Bool = false) throws {
    guard checkpoint.window != nil else { return }
    try delivery.deliver([], window: windowMembers().merging(["isFinalInvokeForWindow": true, "isWindowTerminatedEarly": .bool(isEarly)]))
    try store { ($0.window, $0.state) = (nil, [:]) }
  }

  private func windowMembers() -> JSONValue {
    guard let start = checkpoint.window else { return [:] }
    func time(_ seconds: Int) -> JSONValue { .string(WallTime(secondsSinceEpoch: UInt64(seconds)).rfc3339.prefix(19) + "Z") }
    return [
      "window": ["start": time(start), "end": time(start + mapping.tumblingSeconds)], "state": checkpoint.state,
      "shardId": .string(delivery.shard), "eventSourceARN": .string(mapping.source.description), "isFinalInvokeForWindow": false,
      "isWindowTerminatedEarly": false,
    ]
  }
}
