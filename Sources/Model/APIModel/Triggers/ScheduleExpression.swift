// Parses `rate(…)`, `cron(…)` and `at(…)` (EventBridge Scheduler user guide, "Schedule types").
import Runtime

public enum ScheduleExpression: Sendable {
  case rate(seconds: Int)
  case cron(CronExpression)
  /// Seconds from 1970-01-01T00:00:00 on the clock of the schedule's time zone.
  case at(local: Int)

  public init(_ text: String, for service: FunctionSchedule.Service) throws(TriggerError) {
    if text.isEmpty { throw .expression("the schedule's expression is missing") }
    if text.contains("\u{A0}") { throw .expression("the schedule has a no-break space (U+00A0); replace it with a plain space") }
    let kind: Substring = text.prefix { $0 != "(" }
    let body: Substring = text.dropFirst(kind.count + 1).dropLast()
    do throws(TriggerError) {
      switch text.hasSuffix(")") && text.utf8.count <= 256 ? kind : "" {
      case "rate": self = .rate(seconds: try ScheduleExpression.rate(body, checksPlural: service == .events))
      case "cron": self = .cron(try CronExpression(body))
      case "at" where service == .scheduler:
        guard let local = ScheduleExpression.dateTime(body) else { throw .expression("write a time such as at(2030-01-31T08:00:00)") }
        self = .at(local: local)
      case _: throw .expression("write rate(5 minutes) or cron(0 8 * * ? *)" + (service == .events ? "" : " or at(2030-01-31T08:00:00)"))
      }
    } catch { throw .expression("\(Shown.text(text)) is not a schedule: \(error)") }
  }

  /// The Unix time of a start or end date such as `2030-01-31T08:00:00Z` (RFC 3339 §5.6). Fractions of a second are dropped.
  public static func date(_ text: String) -> Int? {
    guard text.count > 19, "T ".contains(text.dropFirst(10).first ?? "-"),
      let local = dateTime(text.prefix(10) + "T" + text.dropFirst(11).prefix(8))
    else { return nil }
    let rest: Substring = text.dropFirst(19)
    let zone: Substring = rest.first == "." ? rest.dropFirst().drop(while: \.isNumber) : rest
    if zone == "Z" { return local }
    guard zone.first == "+" || zone.first == "-", let offset = dateTime("1970-01-01T\(zone.dropFirst()):00") else { return nil }
    return zone.first == "+" ? local - offset : local + offset
  }

  /// Unlike `Int.init`, it takes no sign.
  static func number(_ text: Substring) -> Int? { text.first?.isNumber == true && text.count <= 9 ? Int(text) : nil }

  private static func rate(_ body: Substring, checksPlural: Bool) throws(TriggerError) -> Int {
    let words: [Substring] = body.split(separator: " ", omittingEmptySubsequences: false)
    let (units, isPlural): ([Substring: Int], Bool) = (["minute": 60, "hour": 3_600, "day": 86_400], body.hasSuffix("s"))
    guard words.count == 2, let count = number(words[0]), count > 0, let unit = units[words[1].dropLast(isPlural ? 1 : 0)] else {
      throw .expression("a rate is a positive number of minutes, hours or days")
    }
    if checksPlural && isPlural == (count == 1) { throw .expression("the unit is singular for 1 and plural otherwise") }
    return count * unit
  }

  private static func dateTime(_ text: Substring) -> Int? {
    let parts: [Int] = text.split { !$0.isNumber }.compactMap(number)
    guard text.count == 19, parts.count == 6, (1970...CronExpression.yearMax).contains(parts[0]) else { return nil }
    let seconds: Int = (CalendarMonth(parts[0], parts[1]).firstDay + parts[2] - 1) * 86_400 + parts[3] * 3_600 + parts[4] * 60 + parts[5]
    // A date that does not exist comes back as another one.
    return WallTime(secondsSinceEpoch: UInt64(clamping: seconds)).rfc3339.prefix(19) == text ? seconds : nil
  }
}

/// A month of the Gregorian calendar.
public struct CalendarMonth {
  /// In days since 1970-01-01.
  public let firstDay: Int
  public let length: Int

  public init(_ year: Int, _ month: Int) {
    firstDay = Int(WallTime.days(year: Int64(year), month: Int64(month), day: 1))
    length = Int(WallTime.days(year: Int64(year + month / 12), month: Int64(month % 12 + 1), day: 1)) - firstDay
  }

  /// 0 is Sunday.
  public func weekday(of day: Int) -> Int { (firstDay + day + 3) % 7 }
}

extension TriggerError {
  static func expression(_ reason: String) -> TriggerError { TriggerError("ScheduleExpression", reason, code: "ValidationException") }
}
