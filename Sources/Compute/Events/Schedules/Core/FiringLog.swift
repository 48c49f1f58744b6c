// The replicated record of one schedule: how far it has fired, and which event stands for each recent time.
import APIModel
import Runtime

/// Times are Unix seconds.
struct FiringLog: Equatable, Sendable {
  /// Edits are computed from a node's copy of the record, so each checks its condition again.
  enum Edit: Equatable, Sendable {
    /// A node has the schedule. If it is new, it fires the times after `cursor`.
    case start(cursor: Int)
    /// A node does not have it.
    case retire
    /// A wrong clock has moved the cursor into the future.
    case rewind
  }

  static let prefix: String = "firing/"
  /// An unused record stays this long, so that a one-time schedule which is switched off and on does not fire again.
  static let retentionSeconds: Int = FunctionSchedule.ageRange.upperBound
  private static let claimsMax: Int = 16
  /// The nodes that have a schedule undo another node's `retire` within this time.
  private static let restartSeconds: Int = 5

  var anchor: Int
  /// No time up to this one fires any more.
  var cursor: Int
  var claims: [Int: EventID] = [:]
  var unusedSince: Int?

  /// Other times make another schedule, so nodes whose files differ do not overwrite each other's record.
  static func key(id: String, _ schedule: FunctionSchedule) -> String {
    "\(prefix)\(id)/" + String(StableHash.hash("\(schedule.expression) \(schedule.timeZone ?? "UTC")"), radix: 16)
  }

  /// Whether the event stands for this time. Repeating it gives the same result.
  mutating func claim(_ time: Int, for event: EventID) -> Bool {
    // A node that was paused or cut off can propose a time of a schedule that was deleted or disabled before it.
    if let unusedSince, time > unusedSince { return claims[time] == event }
    if time > cursor && claims[time] == nil {
      if claims.count >= FiringLog.claimsMax, let oldest = claims.keys.min() { claims[oldest] = nil }
      claims[time] = event
    }
    cursor = max(cursor, time)
    return claims[time] == event
  }

  static func apply(_ edit: Edit, to stored: inout FiringLog?, now: Int) {
    guard var log = stored else {
      if case .start(let cursor) = edit { stored = FiringLog(anchor: now, cursor: cursor) }
      return
    }
    switch edit {
    case .start:
      guard let since = log.unusedSince.take() else { return }
      // If another node only lacks the schedule, the rate keeps its rhythm, and the times that are due stay due.
      if now - since > 60 { log.anchor = now }
      if now - since > restartSeconds { log.cursor = max(log.cursor, now - FiringPlanner.startMargin) }
    case .retire: log.unusedSince = log.unusedSince ?? now
    case .rewind:
      (log.anchor, log.cursor, log.claims) = (min(log.anchor, now), min(log.cursor, now), log.claims.filter { $0.key <= now })
    }
    stored = now - (log.unusedSince ?? now) > retentionSeconds ? nil : log
  }
}

extension FiringLog {
  init?(bytes: [UInt8]?) {
    guard let json = try? JSONValue.parse(bytes ?? []), let anchor = json["anchor"]?.intValue, let cursor = json["cursor"]?.intValue else {
      return nil
    }
    self.init(anchor: Int(anchor), cursor: Int(cursor), unusedSince: json["unused_since"]?.intValue.map { Int($0) })
    for member in json[at: "claims"].members { claims[Int(member.name) ?? 0] = member.value.stringValue.flatMap { EventID($0) } }
  }

  var bytes: [UInt8] {
    var json: JSONValue = ["anchor": JSONValue(anchor), "cursor": JSONValue(cursor)]
    json[at: "claims"] = .object(claims.sorted { $0.key < $1.key }.map { JSONMember(String($0.key), .string("\($0.value)")) })
    if let unusedSince { json[at: "unused_since"] = JSONValue(unusedSince) }
    return json.serialized()
  }
}
