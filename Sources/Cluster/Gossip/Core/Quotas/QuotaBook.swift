// How much of each quota is used, by all members together: counts that only grow, one for each member, and what of them is to be told to
// whom and kept on disk. A value; QuotaBook+News tells, SharedQuotas lets threads in.
import Runtime

/// One node's view of all quotas.
///
/// Whoever lets a request through counts it. While much is left every node decides by what it has heard; near the end, and where requests
/// come faster than news, a key's owner decides (`Verdict.ask`), so that no more pass than the quota says.
public struct QuotaBook: Sendable {
  public enum Verdict: Equatable, Sendable {
    case allowed
    case denied
    /// This node cannot be sure: the key's owner decides.
    case ask
  }

  struct Row: Sendable {
    var member: MemberID
    var used: UInt64
    var added: UInt64
    /// Of its last change.
    var version: UInt64 = 0
  }

  struct Entry: Sendable {
    var key: UInt64
    var firstDay: UInt32
    var days: UInt32
    /// This node's row stands first.
    var rows: [Row]
    /// Of all rows.
    var used: UInt64 = 0
    var added: UInt64 = 0
    /// This node's row has grown since it was told last.
    var isUntold = false
    var isUnsaved = false
    /// Slices of time, and what this node let through in the last one and in the one before.
    var slice: UInt64 = 0
    var now: UInt32 = 0
    var before: UInt32 = 0

    /// - Returns: the row that has grown.
    mutating func merge(_ fact: QuotaFact) -> Int? {
      let row = rows.firstIndex { $0.member == fact.member } ?? rows.count
      if row == QuotaBook.rowsMax { return nil }
      if row == rows.count { rows.append(Row(member: fact.member, used: 0, added: 0)) }
      let known = rows[row]
      guard fact.used > known.used || fact.added > known.added else { return nil }
      (rows[row].used, rows[row].added) = (max(known.used, fact.used), max(known.added, fact.added))
      used += rows[row].used - known.used
      added += rows[row].added - known.added
      return row
    }
  }

  /// Quotas at once; requests of others pass uncounted.
  static let entriesMax = 1 << 19
  /// Members that a quota is counted for: more than a cluster has, since one that loses its data comes back as another.
  static let rowsMax = 1 << 14
  /// Below so many units for each member the owner decides.
  static let unitsPerMember = 64
  /// Nanoseconds within which a change is told, and one of a quota that is nearly used up.
  static let tellWithin: UInt64 = 50_000_000
  static let tellSoon: UInt64 = 5_000_000
  /// Nanoseconds that the clocks of two nodes may lie apart when a period begins.
  static let skewMax: UInt64 = 60_000_000_000

  let me: MemberID
  var entries: [Entry] = []
  var index = SlotIndex()
  private var free: [Int] = []
  /// Slots whose counts have grown here and are to be told.
  var untold: [Int] = []
  /// When, wall nanoseconds.
  public internal(set) var tellAt: UInt64 = .max
  /// Slots that have changed since `takeUnsaved`.
  private var unsaved: [Int] = []
  // What others are told (QuotaBook+News).
  var changes: [Change] = []
  var version: UInt64 = 0
  var peers: [Peer] = []
  private var sweptAt: UInt64 = 0
  /// When this node's clock was read last to sweep by, and since when it has not jumped.
  private var readAt: UInt64 = 0
  private var steadySince: UInt64 = 0
  /// What was counted in other periods than those of `entries`, for reports and for a clock that has jumped; lookup only.
  private var beside: [UInt64: [Entry]] = [:]
  /// Such periods of one quota: those in which most was used.
  private static let besideMax = 4

  public init(me: MemberID) { self.me = me }

  public var count: Int { index.count }

  // MARK: deciding

  /// Consumes units of a quota, or says why not.
  /// - Parameters:
  ///   - key: the same on all nodes.
  ///   - now: wall nanoseconds.
  ///   - mode: how it may be decided.
  /// - Returns: what came of it, and how many units are left.
  public mutating func consume(
    _ key: UInt64, cost: UInt32, terms: QuotaTerms, now: UInt64, mode: CounterMode
  ) -> (verdict: Verdict, left: UInt64) {
    guard let slot = slot(key, terms, now) else { return (.allowed, UInt64(terms.limit)) }
    let whole = UInt64(terms.limit) + entries[slot].added
    let left = whole - min(entries[slot].used, whole)
    // Nobody takes back what was used: no is no, whatever the others know.
    if left < UInt64(cost) { return (.denied, left) }
    let members = UInt64(peers.count + 1)
    let lately = recent(slot, now)
    if members > 1 {
      let isTight = left < max(UInt64(QuotaBook.unitsPerMember), UInt64(cost), 4 * UInt64(lately)) * members
      if mode == .normal && isTight { return (.ask, left) }
      if mode == .unanswered && left < UInt64(cost) * members { return (.denied, left) }
      count(slot, cost, now, within: isTight ? QuotaBook.tellSoon : QuotaBook.tellWithin)
    } else {
      count(slot, cost, now, within: QuotaBook.tellWithin)
    }
    return (.allowed, left - UInt64(cost))
  }

  /// Lets more pass in the present period than the quota says.
  public mutating func add(_ units: UInt64, to key: UInt64, terms: QuotaTerms, now: UInt64) {
    guard let slot = slot(key, terms, now) else { return }
    let more = min(units, 1 << 40)
    entries[slot].rows[0].added += more
    entries[slot].added += more
    noteGrown(slot, now + QuotaBook.tellSoon)
  }

  /// What is used of a quota; nil where nobody has used any.
  public func level(of key: UInt64) -> QuotaLevel? {
    index.find(key).map {
      QuotaLevel(used: entries[$0].used, added: entries[$0].added, firstDay: entries[$0].firstDay, days: entries[$0].days)
    }
  }

  /// What was used of it in the period that ended when a day began; nil where nobody used any, or it is forgotten.
  public func level(of key: UInt64, endingAt day: UInt32) -> QuotaLevel? {
    let entry = ((index.find(key).map { [entries[$0]] } ?? []) + beside[key, default: []]).first { $0.firstDay + $0.days == day }
    return entry.map { QuotaLevel(used: $0.used, added: $0.added, firstDay: $0.firstDay, days: $0.days) }
  }

  private mutating func count(_ slot: Int, _ cost: UInt32, _ now: UInt64, within time: UInt64) {
    entries[slot].rows[0].used += UInt64(cost)
    entries[slot].used += UInt64(cost)
    entries[slot].now = entries[slot].now &+ cost
    noteGrown(slot, now &+ time)
  }

  private mutating func noteGrown(_ slot: Int, _ due: UInt64) {
    noteUnsaved(slot)
    if !entries[slot].isUntold {
      entries[slot].isUntold = true
      untold.append(slot)
    }
    if !peers.isEmpty { tellAt = min(tellAt, due) }
  }

  /// What this node has let through within the last 67 to 134 ms: longer than news take.
  private mutating func recent(_ slot: Int, _ now: UInt64) -> UInt32 {
    let slice = CounterSlice.of(now)
    if slice != entries[slot].slice {
      entries[slot].before = slice == entries[slot].slice + 1 ? entries[slot].now : 0
      entries[slot].now = 0
      entries[slot].slice = slice
    }
    return entries[slot].now &+ entries[slot].before
  }

  // MARK: facts

  /// Takes what a member, or this node's disk, says.
  /// - Parameter now: wall nanoseconds: what lies in another period is put aside, for the clock that is wrong may be this one.
  /// - Returns: whether it was news of the present period.
  @discardableResult
  public mutating func merge(_ fact: QuotaFact, now: UInt64) -> Bool {
    let slot = QuotaBook.isFuture(fact.firstDay, now) ? index.find(fact.key) : slot(fact.key, fact.firstDay, fact.days)
    guard let slot, entries[slot].firstDay == fact.firstDay else {
      var entry = takeUp(fact.key, fact.firstDay, fact.days)
      _ = entry.merge(fact)
      putAside(entry)
      return false
    }
    guard let row = entries[slot].merge(fact) else { return false }
    noteChange(slot, row)
    noteUnsaved(slot)
    return true
  }

  private static func isFuture(_ firstDay: UInt32, _ now: UInt64) -> Bool {
    UInt64(firstDay) > (now &+ skewMax) / QuotaTerms.nanosecondsPerDay
  }

  /// The slot of the period that a request lies in. One that has not begun was counted by this node's own clock when it was wrong, or is
  /// named by a node whose clock is: what is known of the present one holds.
  private mutating func slot(_ key: UInt64, _ terms: QuotaTerms, _ now: UInt64) -> Int? {
    guard let slot = index.find(key) else { return slot(key, terms.firstDay, terms.days) }
    if QuotaBook.isFuture(terms.firstDay, now) { return slot }
    if entries[slot].firstDay > terms.firstDay && QuotaBook.isFuture(entries[slot].firstDay, now) {
      turn(slot, to: terms.firstDay, terms.days)
    }
    return self.slot(key, terms.firstDay, terms.days)
  }

  /// Goes over to another period: from nothing, unless it was the present one before a clock jumped.
  private mutating func turn(_ slot: Int, to firstDay: UInt32, _ days: UInt32) {
    let next = takeUp(entries[slot].key, firstDay, days)
    putAside(entries[slot])
    entries[slot] = next
    for row in entries[slot].rows.indices where entries[slot].rows[row].used > 0 { noteChange(slot, row) }
    noteUnsaved(slot)
  }

  /// The slot of a quota's present period. A later period begins at nothing; one that is over is nobody's any more.
  private mutating func slot(_ key: UInt64, _ firstDay: UInt32, _ days: UInt32) -> Int? {
    if let slot = index.find(key) {
      if firstDay > entries[slot].firstDay { turn(slot, to: firstDay, days) }
      return slot
    }
    let slot: Int
    if let reused = free.popLast() {
      slot = reused
      entries[slot] = takeUp(key, firstDay, days)
    } else {
      guard entries.count < QuotaBook.entriesMax else { return nil }
      slot = entries.count
      entries.append(takeUp(key, firstDay, days))
    }
    index.insert(key, slot)
    return slot
  }

  /// What was put aside of a period, or else nothing used.
  private mutating func takeUp(_ key: UInt64, _ firstDay: UInt32, _ days: UInt32) -> Entry {
    guard let at = beside[key]?.firstIndex(where: { $0.firstDay == firstDay }), var entry = beside[key]?.remove(at: at) else {
      return Entry(key: key, firstDay: firstDay, days: days, rows: [Row(member: me, used: 0, added: 0)])
    }
    (entry.isUntold, entry.isUnsaved) = (false, false)
    return entry
  }

  private mutating func putAside(_ entry: Entry) {
    guard beside[entry.key] != nil || beside.count < QuotaBook.entriesMax else { return }
    beside[entry.key] = Array((beside[entry.key, default: []] + [entry]).sorted { $0.used > $1.used }.prefix(QuotaBook.besideMax))
  }

  /// Forgets quotas whose period has been over for as long as it lasted, by a clock that has not jumped for an hour.
  /// - Returns: their keys.
  public mutating func sweep(now: UInt64) -> [UInt64] {
    if now < readAt || now > readAt + QuotaTerms.nanosecondsPerDay { steadySince = now }
    readAt = now
    guard now >= steadySince + 3_600_000_000_000, now >= sweptAt + 60_000_000_000 || now < sweptAt else { return [] }
    sweptAt = now
    let today = now / QuotaTerms.nanosecondsPerDay
    beside = beside.mapValues { $0.filter { UInt64($0.firstDay) + 2 * UInt64($0.days) >= today } }.filter { !$0.value.isEmpty }
    var gone: [UInt64] = []
    for slot in entries.indices where entries[slot].days > 0 {
      guard UInt64(entries[slot].firstDay) + 2 * UInt64(entries[slot].days) <= today else { continue }
      gone.append(entries[slot].key)
      index.remove(entries[slot].key)
      entries[slot] = Entry(key: 0, firstDay: 0, days: 0, rows: [])
      free.append(slot)
    }
    return gone
  }

  // MARK: keeping

  /// Whether something is not on disk yet.
  public var hasUnsaved: Bool { !unsaved.isEmpty }

  private mutating func noteUnsaved(_ slot: Int) {
    if entries[slot].isUnsaved { return }
    entries[slot].isUnsaved = true
    unsaved.append(slot)
  }

  /// All that is known of the quotas that have changed since the last call.
  public mutating func takeUnsaved() -> [(key: UInt64, facts: [QuotaFact])] {
    defer { unsaved.removeAll(keepingCapacity: true) }
    return unsaved.compactMap { slot in
      guard entries[slot].isUnsaved else { return nil }
      entries[slot].isUnsaved = false
      let entry = entries[slot]
      // A node that starts again before its clock is right needs them all.
      return (entry.key, (beside[entry.key, default: []] + [entry]).flatMap { entry in entry.rows.map { QuotaBook.fact(entry, $0) } })
    }
  }

  /// What this node itself has counted and added in the present period of a quota.
  func ownFact(of key: UInt64) -> QuotaFact? { index.find(key).map { fact($0, 0) } }

  func fact(_ slot: Int, _ row: Int) -> QuotaFact { QuotaBook.fact(entries[slot], entries[slot].rows[row]) }

  private static func fact(_ entry: Entry, _ row: Row) -> QuotaFact {
    QuotaFact(key: entry.key, firstDay: entry.firstDay, days: entry.days, member: row.member, used: row.used, added: row.added)
  }
}
