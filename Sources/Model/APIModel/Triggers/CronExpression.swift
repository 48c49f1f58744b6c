// AWS's cron syntax: minute, hour, day of the month, month, day of the week (1 is Sunday) and year.
import Runtime

public struct CronExpression: Sendable {
  private enum Days {
    case ofMonth([Int])
    /// `L` and `L-3`.
    case beforeLast(Int)
    /// `15W`; nil for `LW`.
    case weekdayNearest(Int?)
    case ofWeek([Int])
    /// `FRI#3`; without a number, `FRIL`.
    case occurrence(weekday: Int, Int?)

    func contains(_ day: Int, in month: CalendarMonth) -> Bool {
      switch self {
      case .ofMonth(let days): return days.contains(day)
      case .beforeLast(let distance): return day == month.length - distance
      case .ofWeek(let weekdays): return weekdays.contains(month.weekday(of: day) + 1)
      case .occurrence(let weekday, let number):
        return month.weekday(of: day) + 1 == weekday && (number.map { (day + 6) / 7 == $0 } ?? (day + 7 > month.length))
      case .weekdayNearest(let given):
        let target: Int = given ?? month.length
        guard target <= month.length else { return false }
        // It never leaves the month.
        if month.weekday(of: target) == 6 { return day == (target == 1 ? 3 : target - 1) }
        if month.weekday(of: target) == 0 { return day == (target == month.length ? target - 2 : target + 1) }
        return day == target
      }
    }
  }

  private struct Field {
    let name: String
    let range: ClosedRange<Int>
    var words: String = ""

    func value(_ text: Substring) throws(TriggerError) -> Int {
      let found: Int? = ScheduleExpression.number(text) ?? words.split(separator: " ").firstIndex(of: text).map { $0 + 1 }
      guard let found, range.contains(found) else {
        throw .expression("the \(name) `\(Shown.text(String(text)))` is not from \(range.lowerBound) to \(range.upperBound)")
      }
      return found
    }

    /// Sorted. A range such as `22-2` wraps around. As in Quartz, `/15` means `*/15`, and `5/0` means `5`.
    func values(_ text: Substring) throws(TriggerError) -> [Int] {
      var all: Set<Int> = []
      for item in text.split(separator: ",", omittingEmptySubsequences: false) {
        let parts: [Substring] = item.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        if parts.count == 2, parts[1] == "0", let only = try? value(parts[0]) {
          all.insert(only)
          continue
        }
        let step: Int = parts.count == 1 ? 1 : try Field(name: "step of the \(name)", range: 1...range.count).value(parts[1])
        let ends: [Substring] = parts[0].split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
        let first: Int = parts[0] == "*" || item.hasPrefix("/") ? range.lowerBound : try value(ends[0])
        let last: Int = ends.count == 2 ? try value(ends[1]) : parts[0] == "*" || parts.count == 2 ? range.upperBound : first
        for value in stride(from: first, through: last < first ? last + range.count : last, by: step) {
          all.insert(value > range.upperBound ? value - range.count : value)
        }
      }
      return all.sorted()
    }
  }

  public static let yearMax: Int = 2199

  private let minutes: [Int]
  private let hours: [Int]
  private let days: Days
  private let months: [Int]
  private let years: [Int]

  init(_ text: Substring) throws(TriggerError) {
    let fields: [Substring] = text.uppercased().split(separator: " ")
    guard fields.count == 6 else { throw .expression("cron has six fields: minute, hour, day of month, month, day of week and year") }
    guard (fields[2] == "?") != (fields[4] == "?") else { throw .expression("either the day of month or the day of week must be `?`") }
    minutes = try Field(name: "minute", range: 0...59).values(fields[0])
    hours = try Field(name: "hour", range: 0...23).values(fields[1])
    days = fields[2] == "?" ? try CronExpression.daysOfWeek(fields[4]) : try CronExpression.daysOfMonth(fields[2])
    months = try Field(name: "month", range: 1...12, words: "JAN FEB MAR APR MAY JUN JUL AUG SEP OCT NOV DEC").values(fields[3])
    years = try Field(name: "year", range: 1970...CronExpression.yearMax).values(fields[5])
  }

  /// The first matching time after `time`. Both are seconds from 1970-01-01T00:00:00 on a clock without daylight saving time.
  public func next(after time: Int) -> Int? {
    let now: CivilTime = CivilTime(WallTime(secondsSinceEpoch: UInt64(clamping: time)))
    for year in years where year >= now.year {
      for number in months where year > now.year || number >= now.month {
        let month: CalendarMonth = CalendarMonth(year, number)
        for day in 1...month.length where (month.firstDay + day) * 86_400 > time && days.contains(day, in: month) {
          for hour in hours {
            let start: Int = (month.firstDay + day - 1) * 86_400 + hour * 3_600
            if start + 3_600 > time, let minute = minutes.first(where: { start + $0 * 60 > time }) { return start + minute * 60 }
          }
        }
      }
    }
    return nil
  }

  private static func daysOfMonth(_ text: Substring) throws(TriggerError) -> Days {
    let field: Field = Field(name: "day of month", range: 1...31)
    if text == "L" { return .beforeLast(0) }
    if text.hasPrefix("L-") { return .beforeLast(try field.value(text.dropFirst(2))) }
    if text.hasSuffix("W") { return .weekdayNearest(text == "LW" ? nil : try field.value(text.dropLast())) }
    return .ofMonth(try field.values(text))
  }

  private static func daysOfWeek(_ text: Substring) throws(TriggerError) -> Days {
    let field: Field = Field(name: "day of week", range: 1...7, words: "SUN MON TUE WED THU FRI SAT")
    if text == "L" { return .ofWeek([7]) }
    if text.hasSuffix("L") { return .occurrence(weekday: try field.value(text.dropLast()), nil) }
    guard let mark = text.firstIndex(of: "#") else { return .ofWeek(try field.values(text)) }
    return .occurrence(weekday: try field.value(text[..<mark]), try Field(name: "week", range: 1...5).value(text[mark...].dropFirst()))
  }
}
