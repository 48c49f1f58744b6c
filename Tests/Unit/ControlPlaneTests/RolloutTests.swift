// Tests the steps of rollouts and the thresholds for their errors.
import APIModel
import Runtime
import Testing

@testable import ControlPlane

struct RolloutTests {
  private func alarm(_ changes: JSONValue = [:]) -> ErrorAlarm? {
    let properties: JSONValue = [
      "Namespace": "AWS/Lambda", "MetricName": "Errors", "Statistic": "Sum", "ComparisonOperator": "GreaterThanThreshold",
      "Threshold": "2", "Period": 60, "EvaluationPeriods": 1,
    ]
    return ErrorAlarm(name: "a", properties: properties.merging(changes))
  }

  /// The second at which the alarm first fires.
  private func firing(_ changes: JSONValue, _ totals: [(second: Int64, calls: Int, errors: Int)]) throws -> Int64? {
    var tested = try #require(alarm(changes))
    _ = tested.observe(CallCount(), atMilliseconds: 0)
    return totals.first { tested.observe(CallCount(calls: $0.calls, errors: $0.errors), atMilliseconds: $0.second * 1_000) }?.second
  }

  @Test func aTypeGivesItsSteps() {
    let cases: [(String, [Int], Int)] = [
      ("AllAtOnce", [100], 0), ("CodeDeployDefault.LambdaCanary10Percent30Minutes", [10, 100], 1_800),
      ("Linear10PercentEvery1Minute", [10, 20, 30, 40, 50, 60, 70, 80, 90, 100], 60), ("Linear40PercentEvery5Seconds", [40, 80, 100], 5),
    ]
    for (type, percents, seconds) in cases {
      #expect(TrafficSchedule(type: type)?.percents == percents && TrafficSchedule(type: type)?.seconds == seconds)
    }
  }

  @Test(arguments: [
    "", "Canary", "Linear0PercentEvery1Minute", "Canary100Percent1Minute", "Canary10Percent0Minutes", "Canary10Percent5Hours",
    "Linear10Percent1Minute", "Linear1PercentEvery30Minutes", "Canary10Percent9223372036854775807Minutes",
  ])
  func otherTypesAreRefused(type: String) { #expect(TrafficSchedule(type: type) == nil) }

  @Test func theDefaultThresholdNeedsThreeErrorsAndMoreThanFivePercent() {
    let counts: [CallCount] = [CallCount(calls: 2, errors: 2), CallCount(calls: 59, errors: 3), CallCount(calls: 60, errors: 3)]
    #expect(counts.map(\.exceedsDefaultThreshold) == [false, true, false])
  }

  @Test func aSumFiresWithinItsPeriodAndStartsAgainWithTheNext() throws {
    #expect(try firing([:], [(5, 9, 2), (60, 9, 2), (70, 20, 4), (80, 30, 5)]) == 80)
    #expect(try firing(["ComparisonOperator": "GreaterThanOrEqualToThreshold"], [(5, 9, 2)]) == 5)
  }

  @Test func enoughOfTheRecentPeriodsMustBreach() throws {
    let totals: [(second: Int64, calls: Int, errors: Int)] = [(30, 3, 3), (60, 3, 3), (120, 9, 3), (180, 12, 6), (190, 15, 9)]
    #expect(try firing(["EvaluationPeriods": 2], totals) == 190)
    #expect(try firing(["EvaluationPeriods": 3, "DatapointsToAlarm": 2], totals) == 180)
  }

  @Test func anAverageCountsWhenItsPeriodEnds() throws {
    #expect(try firing(["Statistic": "Average", "Threshold": "0.1"], [(1, 1, 1), (60, 100, 1), (90, 110, 6), (120, 110, 6)]) == 120)
  }

  @Test func otherAlarmsAreNotEvaluated() {
    let changes: [JSONValue] = [["MetricName": "Duration"], ["Threshold": "nan"], ["EvaluationPeriods": 0], ["DatapointsToAlarm": 2]]
    for change in changes { #expect(alarm(change) == nil) }
  }
}
