// Decides from the calls of a new version whether its rollout has to be rolled back.
import APIModel
import Runtime

/// Calls that have ended, and how many of them have failed.
public struct CallCount: Equatable, Sendable {
  static let defaultErrorsMin: Int = 3
  static let defaultPercentMax: Int = 5

  public var calls: Int
  public var errors: Int

  public init(calls: Int = 0, errors: Int = 0) { (self.calls, self.errors) = (calls, errors) }

  public init(json: JSONValue) { self.init(calls: Int(json["calls"]?.intValue ?? 0), errors: Int(json["errors"]?.intValue ?? 0)) }

  public var json: JSONValue { ["calls": JSONValue(calls), "errors": JSONValue(errors)] }

  /// The threshold of a rollout without an alarm of its own.
  var exceedsDefaultThreshold: Bool { errors >= CallCount.defaultErrorsMin && errors * 100 > calls * CallCount.defaultPercentMax }
}

/// An `AWS::CloudWatch::Alarm` on the `Errors` of a function, applied to the new version's calls.
struct ErrorAlarm {
  private static let periodsMax: Int = 1_440

  let name: String
  /// Nil if the alarm is on all functions.
  let function: String?
  private let threshold: Double
  private let includesThreshold: Bool
  private let isAverage: Bool
  private let periodMilliseconds: Int64
  private let periods: Int
  private let breachesMin: Int
  private var period: (start: Int64, baseline: CallCount)?
  /// For the periods that have ended, oldest first.
  private var breaches: [Bool] = []

  /// Nil for any other kind of alarm.
  init?(name: String, properties: JSONValue) {
    func number(_ name: String) -> Double? { properties[at: name].scalarText.flatMap { Double($0) }.flatMap { $0.isFinite ? $0 : nil } }
    let alarm: AlarmProperties = AlarmProperties(json: properties)
    guard alarm.isOnFunctions, alarm.metric == "Errors",
      ["Sum", "Average"].contains(alarm.statistic), ["GreaterThanThreshold", "GreaterThanOrEqualToThreshold"].contains(alarm.comparison),
      let threshold = number("Threshold"), let seconds = number("Period"), (1...86_400).contains(seconds),
      let periods = number("EvaluationPeriods"), (1...Double(ErrorAlarm.periodsMax)).contains(periods),
      case let needed = number("DatapointsToAlarm") ?? periods, (1...periods).contains(needed)
    else { return nil }
    (self.name, self.threshold, self.periods, breachesMin) = (name, threshold, Int(periods), Int(needed))
    (includesThreshold, isAverage) = (alarm.comparison != "GreaterThanThreshold", alarm.statistic == "Average")
    periodMilliseconds = Int64(seconds * 1_000)
    function = alarm.dimensions.first { $0.name == "FunctionName" }?.value
  }

  /// The first call starts the first period. A sum counts as soon as it passes the threshold, and an average when its period ends.
  /// - Parameter total: since the rollout began.
  /// - Returns: whether the alarm fires.
  mutating func observe(_ total: CallCount, atMilliseconds now: Int64) -> Bool {
    let (start, baseline): (Int64, CallCount) = period ?? (now, total)
    let (calls, errors): (Int, Int) = (total.calls - baseline.calls, total.errors - baseline.errors)
    let value: Double = Double(errors) / (isAverage ? Double(max(calls, 1)) : 1)
    let hasEnded: Bool = now - start >= periodMilliseconds
    let isBreach: Bool = calls > 0 && (hasEnded || !isAverage) && (includesThreshold ? value >= threshold : value > threshold)
    let recent: [Bool] = breaches.suffix(periods - 1) + [isBreach]
    if hasEnded { breaches = recent }
    period = hasEnded ? (now, total) : (start, baseline)
    return recent.count { $0 } >= breachesMin
  }
}

struct AlarmProperties {
  struct Dimension {
    let name: String?
    let value: String?

    init(json: JSONValue) {
      name = json[text: "Name"]
      value = json[text: "Value"]
    }
  }

  let name: String?
  let namespace: String?
  let metric: String?
  let statistic: String?
  let comparison: String?
  let dimensions: [Dimension]

  init(json: JSONValue) {
    name = json[text: "AlarmName"]
    namespace = json[text: "Namespace"]
    metric = json[text: "MetricName"]
    statistic = json[text: "Statistic"]
    comparison = json[text: "ComparisonOperator"]
    dimensions = json[at: "Dimensions"].elements.map(Dimension.init(json:))
  }

  var isOnFunctions: Bool { namespace == "AWS/Lambda" }
}
