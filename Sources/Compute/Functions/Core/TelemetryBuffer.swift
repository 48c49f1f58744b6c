// The events that one subscriber has not been sent yet.
import Runtime

/// A bounded queue that is emptied in batches. What does not fit is counted in a `platform.logsDropped` event.
struct TelemetryBuffer {
  static let capacityBytes: Int = 4 << 20
  /// Extensions wait for platform events, so a flood of log lines must leave space for them.
  private static let platformReserveBytes: Int = 256 << 10

  let encoder: TelemetryEncoder
  private var records: ArraySlice<[UInt8]> = []
  private var bytes: Int = 0
  private var dropped: (records: Int, bytes: Int) = (0, 0)

  var isEmpty: Bool { records.isEmpty }
  var hasFullBatch: Bool { records.count >= encoder.subscription.itemsMax || bytes >= encoder.subscription.bytesMax }

  init(_ encoder: TelemetryEncoder) { self.encoder = encoder }

  mutating func add(_ event: TelemetryEvent, at time: WallTime) {
    var limit: Int = TelemetryBuffer.capacityBytes
    if case .line = event { limit -= TelemetryBuffer.platformReserveBytes }
    for record in encoder.encode(event, at: time) {
      if bytes + record.count > limit {
        dropped = (dropped.records + 1, dropped.bytes + record.count)
      } else {
        records.append(record)
        bytes += record.count
      }
    }
  }

  /// A JSON array for HTTP, and lines for TCP.
  mutating func takeBatch(at time: WallTime) -> [UInt8] {
    var batch: [[UInt8]] = []
    let before: Int = bytes
    while batch.count < encoder.subscription.itemsMax, before - bytes < encoder.subscription.bytesMax, let record = records.popFirst() {
      batch.append(record)
      bytes -= record.count
    }
    // A slice would keep the records that it has given away.
    records = Array(records)[...]
    if dropped.records > 0 {
      let event: TelemetryEvent = .dropped(records: dropped.records, bytes: dropped.bytes)
      dropped = (0, 0)
      add(event, at: time)
    }
    let isLines: Bool = encoder.subscription.transport == .tcp
    var body: [UInt8] = isLines ? [] : [UInt8(ascii: "[")]
    for (index, record) in batch.enumerated() {
      if index > 0 { body.append(UInt8(ascii: isLines ? "\n" : ",")) }
      body += record
    }
    return body + [UInt8(ascii: isLines ? "\n" : "]")]
  }
}
