// Schedule expressions, time zones, missed times and the events that schedules send.
import APIModel
import Foundation
import Runtime
import Testing

@testable import Events

@Suite struct TimetableTests {
  func seconds(_ minute: String) -> Int { ScheduleExpression.date(minute + ":00Z")! }
  func text(_ time: Int) -> String { String(WallTime(secondsSinceEpoch: UInt64(time)).rfc3339.prefix(16)) }

  func table(_ expression: String, zone: String = "UTC", _ change: (inout FunctionSchedule) -> Void = { _ in }) throws -> Timetable {
    var schedule = FunctionSchedule(.scheduler, arn: "", expression: expression)
    change(&schedule)
    return try Timetable(schedule, zone: TimeZoneRules(named: zone))
  }

  func times(_ table: Timetable, after start: String) -> String {
    sequence(first: seconds(start)) { table.next(after: $0, anchor: seconds(start)) }.dropFirst().prefix(3).map(text).joined(separator: " ")
  }

  // 2027-01-01 is a Friday.
  @Test(arguments: [
    ("cron(0/25 * * * ? *)", "2027-01-01T00:25 2027-01-01T00:50 2027-01-01T01:00"),
    ("cron(/25 * * * ? *)", "2027-01-01T00:25 2027-01-01T00:50 2027-01-01T01:00"),
    ("cron(0/0 1 15 * ? *)", "2027-01-15T01:00 2027-02-15T01:00 2027-03-15T01:00"),
    ("cron(0 18 ? * MON-FRI *)", "2027-01-01T18:00 2027-01-04T18:00 2027-01-05T18:00"),
    ("cron(0 23-1 ? * 1 *)", "2027-01-03T00:00 2027-01-03T01:00 2027-01-03T23:00"),
    ("cron(15 10 ? * 6L *)", "2027-01-29T10:15 2027-02-26T10:15 2027-03-26T10:15"),
    ("cron(0 2 ? * sat#3 *)", "2027-01-16T02:00 2027-02-20T02:00 2027-03-20T02:00"),
    ("cron(0 0 L FEB,DEC ? *)", "2027-02-28T00:00 2027-12-31T00:00 2028-02-29T00:00"),
    ("cron(0 0 LW * ? *)", "2027-01-29T00:00 2027-02-26T00:00 2027-03-31T00:00"),
    ("cron(0 0 1W 5,8 ? 2027)", "2027-05-03T00:00 2027-08-02T00:00"), ("cron(0 0 30 2 ? *)", ""),
    ("rate(36 hours)", "2027-01-02T12:00 2027-01-04T00:00 2027-01-05T12:00"), ("at(2028-02-29T08:30:00)", "2028-02-29T08:30"),
  ])
  func expressionsGiveTheirTimes(expression: String, expected: String) throws {
    #expect(times(try table(expression), after: "2027-01-01T00:00") == expected)
  }

  @Test(arguments: [
    "", "rate(0 minutes)", "rate(+1 minute)", "rate(9999999999999999999 days)", "cron(* * * * *)", "cron(0 0 ? * ? *)",
    "cron(*/0 * * * ? *)", "cron(1, * * * ? *)", "cron(0 0 ? * 0 *)", "cron(0 0 ? * 2#6 *)", "at(2027-02-29T00:00:00)",
    "at(2027-13-01T00:00:00)", "at(2027-01-01 00:00:00)",
  ])
  func mistakesAreRefused(expression: String) { #expect(throws: TriggerError.self) { try table(expression) } }

  @Test func aSkippedTimeDoesNotFireAndARepeatedOneFiresOnce() throws {
    let nightly = try table("cron(30 2 * * ? *)", zone: "Europe/Berlin")
    #expect(times(nightly, after: "2027-03-27T00:00") == "2027-03-27T01:30 2027-03-29T00:30 2027-03-30T00:30")
    #expect(times(nightly, after: "2027-10-30T00:00") == "2027-10-30T00:30 2027-10-31T00:30 2027-11-01T01:30")
    #expect(times(nightly, after: "2027-10-31T01:10").hasPrefix("2027-11-01T01:30"))
    #expect(times(try table("at(2027-03-28T02:30:00)", zone: "Europe/Berlin"), after: "2027-01-01T00:00") == "2027-03-28T01:30")
  }

  // Files list transitions up to 2037 at most, so 2041 comes from the rule in the footer.
  @Test(arguments: ["America/New_York", "Europe/Dublin", "Australia/Lord_Howe", "Asia/Kathmandu", "America/Santiago", "Pacific/Chatham"])
  func offsetsAgreeWithFoundation(name: String) throws {
    let (rules, reference) = (try TimeZoneRules(named: name), try #require(TimeZone(identifier: name)))
    for start in ["2023-01-01T00:00", "2041-01-01T00:00"].map(seconds) {
      let wrong = stride(from: start, to: start + 366 * 86_400, by: 3_600).filter {
        rules.offset(at: $0) != reference.secondsFromGMT(for: Date(timeIntervalSince1970: Double($0)))
      }
      #expect(wrong.prefix(3).map(text) == [])
    }
  }

  @Test func onlyWholeFilesOfTheDatabaseAreZones() throws {
    for name in ["", "Europe", "Europe/../UTC", "localtime", "Mars/Base"] {
      #expect(throws: TriggerError.self) { try TimeZoneFile.read(name) }
    }
    let file = try #require(try TimeZoneFile.read("Europe/Berlin"))
    for length in [0, 43, 44, file.count / 2, file.count - 40] { #expect(TimeZoneRules(file: Array(file[..<length])) == nil) }
  }

  @Test func datesNeedAZone() {
    for text in ["2027-02-01T06:00:00.000Z", "2027-02-01 11:30:00+05:30", "2027-01-31T22:00:00-08:00"] {
      #expect(ScheduleExpression.date(text) == seconds("2027-02-01T06:00"))
    }
    for text in ["2027-02-01", "2027-02-01T06:00:00", "2027-02-01T06:00:00+25:00"] { #expect(ScheduleExpression.date(text) == nil) }
  }

  @Test func aRateCountsFromItsStartAndStopsAtItsEnd() throws {
    let limited = try table("rate(1 day)") { ($0.start, $0.end) = (seconds("2027-02-01T06:00"), seconds("2027-02-02T06:00")) }
    #expect(times(limited, after: "2027-01-01T00:00") == "2027-02-01T06:00 2027-02-02T06:00")
  }

  @Test func missedTimesFireForTenMinutesAndThenOnlyTheLatest() throws {
    let (log, now) = (FiringLog(anchor: 0, cursor: seconds("2027-01-01T00:00")), seconds("2027-01-05T12:30"))
    #expect(try table("cron(* * * * ? *)").pending(log, now: now).map(text) == "2027-01-05T12:20")
    #expect(try table("cron(0 * * * ? *)").pending(log, now: now).map(text) == "2027-01-05T12:00")
    #expect(try table("cron(0 * * * ? *)") { $0.ageMaxSeconds = 60 }.pending(log, now: now).map(text) == "2027-01-05T13:00")
    #expect(try table("cron(0 0 3 * ? *)").pending(log, now: now).map(text) == "2027-02-03T00:00")
  }

  @Test func timesDuringWhichAScheduleWasOffDoNotFire() throws {
    let (start, minutely) = (seconds("2027-01-01T00:00"), try table("cron(* * * * ? *)"))
    var (planner, logs, fired) = (FiringPlanner(), [String: FiringLog](), [Int]())
    for second in 10..<400 {
      let plan = planner.step((100..<290).contains(second) ? [:] : ["k": minutely], logs: logs, now: start + second, isLeader: true)
      for (key, edit) in plan.edits { FiringLog.apply(edit, to: &logs[key], now: start + second) }
      planner.didApply(plan.edits)
      for firing in plan.firings where logs["k"]!.claim(firing.time, for: .random()) { fired.append(firing.time - start) }
    }
    #expect(fired == [60, 300, 360])
  }

  @Test func aTimeAfterTheScheduleWasSwitchedOffCannotBeClaimed() {
    var log: FiringLog? = FiringLog(anchor: 0, cursor: 0, unusedSince: 1_000)
    let whileOff = [990, 1_050].map { log!.claim($0, for: .random()) }
    FiringLog.apply(.start(cursor: 1_100 - Timetable.catchUpSeconds), to: &log, now: 1_100)
    let afterwards = [1_050, 1_110].map { log!.claim($0, for: .random()) }
    #expect(whileOff == [true, false] && afterwards == [false, true])
  }

  @Test func aNodeWithoutTheScheduleDoesNotCancelMissedTimes() {
    var log: FiringLog? = FiringLog(anchor: 0, cursor: 600)
    FiringLog.apply(.retire, to: &log, now: 1_000)
    FiringLog.apply(.start(cursor: 999), to: &log, now: 1_001)
    #expect(log == FiringLog(anchor: 0, cursor: 600))
  }

  @Test func inputsAreFilledIn() {
    var rule = FunctionSchedule(.events, arn: "arn:aws:events:eu-west-1:1:rule/warm", expression: "")
    func payload() -> String { String(decoding: ScheduledEvent(rule, time: .zero, id: "i").payload, as: UTF8.self) }
    (rule.input, rule.inputPaths) = (
      #"{"a": <t>, "b": "\"<t> <b>", "c": <d>, "n": "<aws.events.rule-name>"}"#, ["t": "$.id", "d": "$.detail"]
    )
    #expect(payload() == #"{"a": "i", "b": "\"i <b>", "c": {}, "n": "warm"}"#)
    (rule.input, rule.inputPaths, rule.inputPath) = (nil, nil, "$.resources[0]")
    #expect(payload() == "\"\(rule.arn)\"")
    (rule.service, rule.input) = (.scheduler, #"["<aws.scheduler.scheduled-time>"]"#)
    #expect(payload() == #"["1970-01-01T00:00:00Z"]"#)
  }
}
