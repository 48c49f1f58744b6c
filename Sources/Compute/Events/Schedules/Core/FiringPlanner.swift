// Decides which times this node proposes, and which records of schedules it creates or retires.

/// Any node may propose a time, because only one proposal wins its claim. The delays just save work.
struct FiringPlanner {
  struct Plan {
    var edits: [String: FiringLog.Edit] = [:]
    var firings: [Firing] = []
    /// The keys of the schedules that will never fire again.
    var completed: [String] = []
  }

  private static let followerDelay: Int = 3
  private static let repeatDelay: Int = 10
  /// A node that starts or reloads may get a schedule this much later than its record.
  private static let unknownDelay: Int = 30
  /// A time counts even if the nodes see its schedule slightly after it.
  static let startMargin: Int = 2

  private var steps: Int = 0
  /// The step at which each due time is proposed next.
  private var proposals: [Firing: Int] = [:]
  /// The step from which a record is retired unless this node has its schedule. It is `.max` once the node has seen it retired.
  private var retirements: [String: Int] = [:]

  var hasDueTimes: Bool { !proposals.isEmpty }

  /// Call it once a second. Both tables are by the records' keys.
  mutating func step(_ schedules: [String: Timetable], logs: [String: FiringLog], now: Int, isLeader: Bool) -> Plan {
    steps += 1
    var plan: Plan = Plan()
    let earlier: [Firing: Int] = exchange(&proposals, with: [:])
    for (key, timetable) in schedules {
      guard let log = logs[key], log.unusedSince == nil else {
        plan.edits[key] = .start(cursor: now - (timetable.isOneTime ? Timetable.catchUpSeconds : FiringPlanner.startMargin))
        continue
      }
      if isLeader && log.cursor > now + Timetable.catchUpSeconds { plan.edits[key] = .rewind }
      guard let time = timetable.pending(log, now: now) else {
        plan.completed.append(key)
        continue
      }
      guard time <= now else { continue }
      let firing: Firing = Firing(key: key, time: time)
      let step: Int = earlier[firing] ?? steps + (isLeader ? 0 : FiringPlanner.followerDelay)
      if step <= steps { plan.firings.append(firing) }
      proposals[firing] = step <= steps ? steps + FiringPlanner.repeatDelay : step
    }
    let known: [String: Int] = exchange(&retirements, with: [:])
    for (key, log) in logs {
      let step: Int = schedules[key] != nil ? steps + 1 : log.unusedSince != nil ? .max : known[key] ?? steps + FiringPlanner.unknownDelay
      retirements[key] = step
      if step <= steps || step == .max && now - (log.unusedSince ?? now) > FiringLog.retentionSeconds { plan.edits[key] = .retire }
    }
    return plan
  }

  /// Each node retires a record only once, so that a node without a schedule does not keep others from firing it.
  mutating func didApply(_ edits: [String: FiringLog.Edit]) { for (key, edit) in edits where edit == .retire { retirements[key] = .max } }
}
