// The times at which a schedule fires, and which of the missed ones still do. All are in Unix seconds.
import APIModel
import Runtime

struct Timetable: Sendable {
  /// Every time that was missed for at most this long fires.
  static let catchUpSeconds: Int = 600

  let schedule: FunctionSchedule
  private let expression: ScheduleExpression
  private let zone: TimeZoneRules

  init(_ schedule: FunctionSchedule, zone: TimeZoneRules) throws(TriggerError) {
    (self.schedule, self.zone, expression) = (schedule, zone, try ScheduleExpression(schedule.expression, for: schedule.service))
  }

  var isOneTime: Bool { if case .at = expression { true } else { false } }

  /// - Parameter anchor: when the cluster first saw the schedule.
  func next(after time: Int, anchor: Int) -> Int? {
    let floor: Int = max(time, max(schedule.start ?? 0, 0) - 1)
    var found: Int?
    switch expression {
    case .at(let local):
      // The only time must not be skipped, so one that the clocks jump over moves forward with them.
      let only: Int = zone.time(showing: local) ?? local - zone.offset(at: local - 86_400)
      return only > time ? only : nil
    case .rate(let interval):
      let first: Int = schedule.start ?? anchor + (schedule.service == .events ? interval : 0)
      found = floor < first ? first : floor + interval - (floor - first) % interval
    case .cron(let cron):
      var local: Int = floor + zone.offset(at: floor)
      while found == nil, let candidate = cron.next(after: local) {
        (local, found) = (candidate, zone.time(showing: candidate).flatMap { $0 > floor ? $0 : nil })
      }
    }
    return found.flatMap { $0 <= schedule.end ?? .max ? $0 : nil }
  }

  /// The time that fires next, which may have passed. If all missed times are too old to catch up, the latest stands for them.
  func pending(_ log: FiringLog, now: Int) -> Int? {
    let oldest: Int = max(log.cursor, now - schedule.ageMaxSeconds - 1)
    let recent: Int? = next(after: max(oldest, now - Timetable.catchUpSeconds - 1), anchor: log.anchor)
    if let recent, recent <= now { return recent }
    var latest: Int?
    while let time = next(after: latest ?? oldest, anchor: log.anchor), time <= now { latest = time }
    return latest ?? recent
  }
}
