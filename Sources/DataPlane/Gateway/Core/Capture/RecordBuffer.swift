// The recorded requests of a node, within a memory limit. The oldest are dropped first.

struct RecordBuffer: Sendable {
  static let recordsMax: Int = 2_000
  static let bytesMax: Int = 32 << 20
  /// While this many recorded requests are in flight, further ones are not recorded.
  static let openMax: Int = 256

  private struct Entry: Sendable {
    var record: RecordedRequest
    let trace: String
    var size: Int = 0
  }

  private var entries: [UInt64: Entry] = [:]
  /// The keys of the listed entries, oldest first. The others are in flight.
  private var listed: ArraySlice<UInt64> = []
  /// By trace id: the entry that gets the function calls of that trace.
  private var traces: [String: UInt64] = [:]
  private var lastKey: UInt64 = 0
  private var lastSequence: UInt64 = 0
  private(set) var bytes: Int = 0
  /// The requests that were not recorded because of `openMax`.
  private(set) var skipped: Int = 0

  /// The latest first.
  var records: [RecordedRequest] { listed.reversed().compactMap { entries[$0]?.record } }

  func key(ofTrace trace: String) -> UInt64? { traces[trace] }

  func key(ofCall requestID: String) -> UInt64? { entries.first { $0.value.record.calls.contains { $0.requestID == requestID } }?.key }

  /// Adds a request that is in flight. End it with `list` or `remove`.
  mutating func open(_ record: RecordedRequest, trace: String) -> UInt64? {
    guard entries.count - listed.count < RecordBuffer.openMax else {
      skipped += 1
      return nil
    }
    lastKey += 1
    entries[lastKey] = Entry(record: record, trace: trace)
    // A function that calls an API passes its trace id on. The calls stay with the outer request.
    if !trace.isEmpty, traces[trace].flatMap({ entries[$0] })?.record.sequence != 0 { traces[trace] = lastKey }
    return lastKey
  }

  /// Does nothing if the entry has been dropped.
  mutating func update(_ key: UInt64, _ change: (inout RecordedRequest) -> Void) {
    guard var entry = entries.removeValue(forKey: key) else { return }
    change(&entry.record)
    let size: Int = entry.record.size
    bytes += size - entry.size
    entry.size = size
    entries[key] = entry
    while bytes > RecordBuffer.bytesMax || listed.count > RecordBuffer.recordsMax, let oldest = listed.popFirst() { remove(oldest) }
    if bytes > RecordBuffer.bytesMax { remove(key) }
  }

  /// - Returns: false if the entry has been dropped.
  @discardableResult
  mutating func list(_ key: UInt64, _ change: (inout RecordedRequest) -> Void = { _ in }) -> Bool {
    guard entries[key] != nil else { return false }
    lastSequence += 1
    listed.append(key)
    update(key) { [lastSequence] record in
      change(&record)
      record.sequence = lastSequence
    }
    return true
  }

  mutating func remove(_ key: UInt64) {
    guard let entry = entries.removeValue(forKey: key) else { return }
    bytes -= entry.size
    if traces[entry.trace] == key { traces[entry.trace] = nil }
  }

  mutating func removeAll() { (entries, listed, traces, bytes, skipped) = ([:], [], [:], 0, 0) }
}
