// Owns the memory of who was refused lately, for an operator who asks: a bounded table that keeps those who are refused most. Pure.

/// Who was limited lately, and how often.
public struct LimitedKeys: Sendable {
  public struct Record: Sendable, Equatable {
    /// The key that is counted under.
    public let key: UInt64
    /// `RateLimit.scope` and `name`.
    public let scope: String
    public let name: String
    /// Whose requests were refused; empty where all count together.
    public let subject: String
    /// Refusals since `first`; where somebody else had to go for it, at most as many more as that one had.
    public internal(set) var refused: UInt64
    /// Wall nanoseconds.
    public internal(set) var first: UInt64
    public internal(set) var last: UInt64
  }

  /// Records kept: as many as anybody reads.
  static let recordsMax = 256
  /// Who was not refused for so long is forgotten, nanoseconds.
  static let memory: UInt64 = 60_000_000_000

  private var records: [Record] = []
  /// Lookup only.
  private var places: [UInt64: Int] = [:]

  public init() {}

  /// Counts a refusal.
  /// - Parameters:
  ///   - now: wall nanoseconds.
  ///   - describe: asked once for each new key.
  mutating func note(_ key: UInt64, now: UInt64, _ describe: () -> (scope: String, name: String, subject: String)) {
    if let place = places[key] {
      if now > records[place].last &+ LimitedKeys.memory { (records[place].refused, records[place].first) = (0, now) }
      records[place].refused &+= 1
      records[place].last = max(records[place].last, now)
      return
    }
    let (scope, name, subject) = describe()
    var record = Record(key: key, scope: scope, name: name, subject: subject, refused: 1, first: now, last: now)
    if records.count < LimitedKeys.recordsMax {
      places[key] = records.count
      records.append(record)
      return
    }
    // Space-Saving (A. Metwally, D. Agrawal, A. El Abbadi, "Efficient Computation of Frequent and Top-k Elements", ICDT 2005, §3): the
    // newcomer takes the place of the least, and its count, so that nobody who is refused often is missed.
    let least = records.indices.min { weight(of: $0, now) < weight(of: $1, now) }!
    record.refused += weight(of: least, now)
    places[records[least].key] = nil
    places[key] = least
    records[least] = record
  }

  private func weight(of place: Int, _ now: UInt64) -> UInt64 {
    now > records[place].last &+ LimitedKeys.memory ? 0 : records[place].refused
  }

  /// Those who were refused within the last minute, most often first.
  public func top(_ count: Int, now: UInt64) -> [Record] {
    let recent = records.filter { now <= $0.last &+ LimitedKeys.memory }
    return Array(recent.sorted { ($1.refused, $0.key) < ($0.refused, $1.key) }.prefix(count))
  }
}
