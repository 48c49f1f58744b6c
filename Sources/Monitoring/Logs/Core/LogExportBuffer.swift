// The log events that wait for CloudWatch Logs, and the retry schedule of each group.
import Runtime

/// Groups share one limit of memory. Groups whose calls fail lose their events first, so they cannot crowd out the others.
struct LogExportBuffer: Sendable {
  private struct Group: Sendable {
    var events: ArraySlice<LogEvent> = []
    var bytes: Int = 0
    /// Failed calls in a row, and the code of the last one.
    var failures: Int = 0
    var code: String?
    var retryAt: MonotonicTime = .zero
  }

  private static let batchBytesMax: Int = 1 << 20
  /// A call may span 24 hours at most.
  private static let batchMillisecondsMax: UInt64 = 3_600_000
  /// How long the failure of a group without events is remembered.
  private static let memory: Duration = .seconds(600)

  private let bytesMax: Int
  private var groups: [String: Group] = [:]
  private var bytes: Int = 0
  /// Events that were lost. The owner resets it when it has reported them.
  var dropped: Int = 0

  init(bytesMax: Int) { self.bytesMax = bytesMax }

  var isEmpty: Bool { bytes == 0 }

  var count: Int { groups.values.reduce(0) { $0 + $1.events.count } }

  mutating func add(_ added: [String: [LogEvent]]) {
    for (name, events) in added where !events.isEmpty {
      let size: Int = events.reduce(0) { $0 + $1.bytes }
      groups[name, default: Group()].events += events
      groups[name]?.bytes += size
      bytes += size
    }
    trim()
  }

  /// The groups to send now: first those that work, then those that have waited longest for a retry.
  /// - Parameter now: nil ignores the retry schedule.
  mutating func due(at now: MonotonicTime?) -> [(name: String, count: Int, isRetry: Bool)] {
    if let now { groups = groups.filter { !$0.value.events.isEmpty || now < $0.value.retryAt + LogExportBuffer.memory } }
    let ready: [String: Group] = groups.filter { !$0.value.events.isEmpty && $0.value.retryAt <= now ?? $0.value.retryAt }
    return ready.sorted { $0.value.retryAt < $1.value.retryAt }.map { ($0.key, $0.value.events.count, $0.value.failures > 0) }
  }

  /// Removes the group's oldest events, as many as one call takes. Report the outcome with `succeeded` or `failed`.
  mutating func takeBatch(of name: String) -> [LogEvent] {
    guard let start = groups[name]?.events.first?.position.time else { return [] }
    var (batch, size): ([LogEvent], Int) = ([], 0)
    for event in groups[name]?.events.prefix(LogQuery.limitMax) ?? [] {
      guard size + event.bytes <= LogExportBuffer.batchBytesMax, event.position.time < start + LogExportBuffer.batchMillisecondsMax else {
        break
      }
      batch.append(event)
      size += event.bytes
    }
    groups[name]?.events.removeFirst(batch.count)
    groups[name]?.bytes -= size
    bytes -= size
    return batch
  }

  /// - Returns: whether the group's previous call had failed.
  mutating func succeeded(_ name: String) -> Bool {
    guard let group = groups[name] else { return false }
    groups[name] = group.events.isEmpty ? nil : Group(events: group.events, bytes: group.bytes)
    return group.failures > 0
  }

  /// Puts the batch back. The pause before the group's next call doubles from 1 s to 32 s.
  /// - Returns: whether the code differs from that of the group's previous call.
  mutating func failed(_ name: String, batch: [LogEvent], code: String, at now: MonotonicTime) -> Bool {
    var group: Group = groups[name] ?? Group()
    let (size, isNew): (Int, Bool) = (batch.reduce(0) { $0 + $1.bytes }, group.code != code)
    group.events = ArraySlice(batch + Array(group.events))
    group.retryAt = now + .seconds(1 << min(group.failures, 5))
    (group.bytes, group.failures, group.code) = (group.bytes + size, group.failures + 1, code)
    groups[name] = group
    bytes += size
    trim()
    return isNew
  }

  /// Drops the newest events of failing groups, and then of the others. The largest group loses first.
  private mutating func trim() {
    guard bytes > bytesMax else { return }
    let ranks: [(rank: (Int, Int), name: String)] = groups.map { ((min($0.value.failures, 1), $0.value.bytes), $0.key) }
    for (_, name) in ranks.sorted(by: { $0.rank > $1.rank }) where bytes > bytesMax {
      guard var group = groups.removeValue(forKey: name) else { continue }
      var kept: Int = group.events.count
      for event in group.events.reversed() {
        if bytes <= bytesMax { break }
        (bytes, group.bytes, kept) = (bytes - event.bytes, group.bytes - event.bytes, kept - 1)
      }
      dropped += group.events.count - kept
      // Unlike `removeLast`, this releases the messages.
      group.events.removeSubrange((group.events.startIndex + kept)...)
      groups[name] = group
    }
  }
}
