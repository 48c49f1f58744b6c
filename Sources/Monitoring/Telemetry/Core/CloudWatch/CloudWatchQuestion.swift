// Owns what CloudWatch's API is asked of metrics and what it answers, by the rules of its API reference: GetMetricStatistics, GetMetricData
// and ListMetrics. Where the minutes come from is TrafficRecorder's. Pure.
import APIModel
import Runtime

/// A metric of one series, in some periods.
public struct MetricQuery: Equatable, Sendable {
  /// Nil where dimensions name nothing that is ever counted.
  public var series: TrafficSeries?
  public var metric: TrafficMetric?
  /// Minutes.
  public var period: UInt32
  /// The first minute, since 1970, and the minute behind the last.
  public var from: UInt32
  public var end: UInt32
  /// Nil: whatever the metric's is.
  public var unit: String?

  /// The series to read, by their numbers. HTTP and WebSocket APIs both have `IntegrationLatency`, under the same dimensions.
  public var seriesNumbers: [UInt64] {
    guard let series, let metric else { return [] }
    guard series.kind == .http, metric == .integrationLatency else { return [series.number] }
    return [series.number, TrafficSeries(kind: .webSocket, api: series.api, stage: series.stage, operation: series.operation).number]
  }

  /// The values of each period that has some, in their order; times are minutes.
  public func samples(_ minutes: [MinuteKey: TrafficCount]) -> [(time: UInt32, samples: MetricSamples)] {
    guard let series, let metric, unit == nil || unit == metric.unit else { return [] }
    let numbers = seriesNumbers
    var periods: [UInt32: TrafficCount] = [:]
    let asked = minutes.lazy.filter { numbers.contains($0.key.series) && $0.key.minute >= from && $0.key.minute < end }
    for (minute, parts) in Dictionary(grouping: asked, by: \.key.minute) {
      periods[from + (minute - from) / period * period, default: TrafficCount()].add(TrafficCount(ofCluster: parts, kind: series.kind))
    }
    return periods.sorted { $0.key < $1.key }.map { ($0.key, metric.samples($0.value)) }.filter { $0.1.total > 0 }
  }

  /// The longest periods of which those of all queries are made, and the time that each asks for; nil where there are none.
  public static func periods(of queries: [MetricQuery]) -> TrafficPeriods? {
    guard let start = queries.map(\.from).min(), let last = queries.map(\.end).max(),
      queries.allSatisfy({ $0.period > 0 && $0.end >= $0.from })
    else { return nil }
    func common(_ a: UInt32, _ b: UInt32) -> UInt32 { b == 0 ? a : common(b, a % b) }
    // Behind the last end there is nothing to be kept apart.
    let length = queries.reduce(0) { [$1.period, $1.from - start, $1.end == last ? 0 : $1.end - start].reduce($0, common) }
    return TrafficPeriods(start: start, length: length)
  }
}

public enum CloudWatchQuestion: Equatable, Sendable {
  public struct Statistics: Equatable, Sendable {
    public var label: String
    public var query: MetricQuery
    public var statistics: [(name: String, statistic: MetricStatistic)]

    public static func == (left: Statistics, right: Statistics) -> Bool {
      left.label == right.label && left.query == right.query && left.statistics.elementsEqual(right.statistics) { $0 == $1 }
    }
  }

  public struct Data: Equatable, Sendable {
    public var results: [MetricResult]
    var isDescending: Bool
    /// The minutes of the call, and those of them that this answer is about.
    public var whole: Range<UInt32>
    public var page: Range<UInt32>
    /// Datapoints of a page.
    var pointsMax: Int
    public var searches: [MetricSearch] = []
    /// Of the next page, where this is not the last.
    public var next: String?
  }

  public struct List: Equatable, Sendable {
    public var namespace: String?
    public var name: String?
    var dimensions: [(name: String, value: String?)]
    /// Only what was counted in the last three hours.
    var isRecent: Bool
    /// The first metric of the page: the number of its series, and its indexes among the dimension sets and the metrics.
    var start: [UInt64] = []

    public static func == (left: List, right: List) -> Bool {
      left.namespace == right.namespace && left.name == right.name && left.isRecent == right.isRecent && left.start == right.start
        && left.dimensions.elementsEqual(right.dimensions) { $0 == $1 }
    }
  }

  case statistics(Statistics)
  case data(Data)
  case list(List)

  public static let service = AWSCall.Service(
    target: "GraniteServiceVersion20100801", namespace: "http://monitoring.amazonaws.com/doc/2010-08-01/")

  public init(_ call: AWSCall) throws(AWSFault) {
    switch call.operation {
    case "GetMetricStatistics": self = .statistics(try Statistics(call.input))
    case "GetMetricData": self = .data(try Data(call.input))
    case "ListMetrics": self = .list(try List(call.input))
    case _:
      throw AWSFault(
        "UnknownOperationException",
        "\(Shown.text(call.operation)) is not supported; use ListMetrics, GetMetricStatistics or GetMetricData.")
    }
  }

  /// - Parameters:
  ///   - found: the minutes of `queries`, and of what was searched for.
  ///   - searched: what the call's searches have found.
  public func answer(_ found: ClusterTraffic, searched: [MetricSearch: [FoundMetric]] = [:]) throws(AWSFault) -> AWSValue {
    switch self {
    case .statistics(let question): try question.answer(found)
    case .data(let question): try question.answer(found.minutes, silent: found.silent, searched: searched)
    case .list: .members([])
    }
  }

  /// From which minute on counts are to be found. An hour that is kept as a whole and has begun before counts for that minute: so a page
  /// looks back to where its hour begins, which is another page's.
  /// - Parameter queries: its own, and those of what was searched for.
  public func firstMinute(of queries: [MetricQuery]) -> UInt32 {
    let first = queries.map(\.from).min() ?? 0
    guard case .data(let question) = self else { return first }
    return max(question.whole.lowerBound, first / 60 * 60)
  }

  /// The queries that minutes are needed for.
  public var queries: [MetricQuery] {
    switch self {
    case .statistics(let question): [question.query]
    case .data(let question): question.results.compactMap(\.query)
    case .list: []
    }
  }
}

extension MetricQuery {
  /// - Parameter metric: a structure with `Namespace`, `MetricName` and `Dimensions`.
  public init(metric value: AWSValue, period: Int?, from: UInt32, end: UInt32, unit: String?) throws(AWSFault) {
    guard let namespace = value["Namespace"]?.string else { throw .missing("Namespace") }
    guard let name = value["MetricName"]?.string else { throw .missing("MetricName") }
    guard let period else { throw .missing("Period") }
    guard period > 0, period % 60 == 0, period <= 86_400 * 366 else {
      throw .invalid("The parameter Period must be a multiple of 60: requests are counted by the minute.")
    }
    let dimensions = (value["Dimensions"]?.elements ?? []).compactMap { dimension in
      dimension["Name"]?.string.flatMap { name in dimension["Value"]?.string.map { MetricDimension(name: name, value: $0) } }
    }
    let found = TrafficMetric.find(name, dimensions, in: namespace)
    self.init(series: found?.series, metric: found?.metric, period: UInt32(period / 60), from: from, end: end, unit: unit)
  }

  /// Reads `StartTime` and `EndTime`, as minutes: the first one rounded down, the last one up.
  public static func range(_ input: AWSValue) throws(AWSFault) -> (from: UInt32, end: UInt32) {
    guard let start = input["StartTime"] else { throw .missing("StartTime") }
    guard let end = input["EndTime"] else { throw .missing("EndTime") }
    guard let first = start.seconds, let last = end.seconds, first >= 0, last >= 0, first < 1e11, last < 1e11 else {
      throw .invalid("The parameters StartTime and EndTime must be times.")
    }
    guard first < last else { throw .invalid("The parameter StartTime must be less than the parameter EndTime.") }
    return (UInt32(first / 60), UInt32((last / 60).rounded(.up)))
  }
}

extension CloudWatchQuestion.Statistics {
  private static let datapointsMax = 1440
  /// Five plain ones and ten others (GetMetricStatistics).
  private static let statisticsMax = 15

  public init(_ input: AWSValue) throws(AWSFault) {
    let (from, end) = try MetricQuery.range(input)
    query = try MetricQuery(metric: input, period: input["Period"]?.int, from: from, end: end, unit: input["Unit"]?.string)
    label = input["MetricName"]?.string ?? ""
    let (plain, extended) = (input["Statistics"]?.elements ?? [], input["ExtendedStatistics"]?.elements ?? [])
    guard plain.count + extended.count <= CloudWatchQuestion.Statistics.statisticsMax else {
      throw .invalid("A call asks for \(CloudWatchQuestion.Statistics.statisticsMax) statistics at most.")
    }
    statistics = []
    for value in plain + extended {
      guard let name = value.string, let statistic = MetricStatistic(name) else {
        throw .invalid(
          "The statistic \(Shown.text(value.string ?? "")) is unknown; there are SampleCount, Average, Sum, Minimum, Maximum, p0 to p100, "
            + "IQM, and tm, wm, tc, ts and PR with their bounds.")
      }
      statistics.append((name, statistic))
    }
    guard !statistics.isEmpty else { throw .missing("Statistics or ExtendedStatistics") }
    let count = Int((end - from + query.period - 1) / query.period)
    if count > CloudWatchQuestion.Statistics.datapointsMax {
      throw .combination(
        "You have requested up to \(count) datapoints, which exceeds the limit of \(CloudWatchQuestion.Statistics.datapointsMax). "
          + "You may reduce the datapoints requested by increasing Period, or decreasing the time range.")
    }
  }

  public func answer(_ found: ClusterTraffic) throws(AWSFault) -> AWSValue {
    // Too small a number would pass for the truth, and there is no place to say so. Clients ask again, and who is dead is missed no more.
    guard found.silent.isEmpty else {
      throw AWSFault(
        "InternalServiceError",
        "\(found.silent.joined(separator: ", ")) did not respond in time; GetMetricData can return partial data.",
        shape: "InternalServiceFault", status: 500)
    }
    let points = query.samples(found.minutes).map { time, samples -> AWSValue in
      var members = [AWSMember("Timestamp", .moment(Double(time) * 60))]
      var extended: [AWSMember] = []
      for (name, statistic) in statistics {
        guard let value = samples.value(of: statistic) else { continue }
        switch statistic {
        case .percentile, .trimmed: extended.append(AWSMember(name, .number(value)))
        case .sampleCount, .average, .sum, .minimum, .maximum: members.append(AWSMember(name, .number(value)))
        }
      }
      members.append(AWSMember("Unit", .text(query.metric?.unit ?? "None")))
      if !extended.isEmpty { members.append(AWSMember("ExtendedStatistics", .map(extended))) }
      return .members(members)
    }
    return .members([AWSMember("Label", .text(label)), AWSMember("Datapoints", .list(points))])
  }
}

extension CloudWatchQuestion.List {
  public init(_ input: AWSValue) throws(AWSFault) {
    namespace = input["Namespace"]?.string
    name = input["MetricName"]?.string
    dimensions = []
    for filter in input["Dimensions"]?.elements ?? [] {
      guard let name = filter["Name"]?.string else { throw .missing("Dimensions.member.Name") }
      dimensions.append((name, filter["Value"]?.string))
    }
    isRecent = input["RecentlyActive"] != nil
    guard !isRecent || input["RecentlyActive"]?.string == "PT3H" else { throw .invalid("The parameter RecentlyActive must be PT3H.") }
    guard input["OwningAccount"] == nil else { throw .invalid("There are no linked accounts here; leave out OwningAccount.") }
    guard let token = input["NextToken"] else { return }
    start = (token.string ?? "").split(separator: "-").compactMap { UInt64($0) }
    guard start.count == 3 else { throw .invalid("The parameter NextToken is not valid.") }
  }

  /// As many as an answer of the service has.
  private static let metricsMax = 500

  /// - Parameter minute: now.
  public func answer(_ series: [KnownSeries], minute: UInt32) -> AWSValue {
    var metrics: [AWSValue] = []
    let listed = series.filter { !isRecent || UInt64($0.lastMinute) + 180 >= UInt64(minute) }
    let ordered: [(number: UInt64, known: KnownSeries)] = listed.map { (number: $0.series.number, known: $0) }.sorted {
      $0.number < $1.number
    }
    let sets = ordered.flatMap { entry in
      entry.known.series.dimensionSets.enumerated().map { (entry.known, $0.element, [entry.number, UInt64($0.offset)]) }
    }
    for (known, own, setKey) in sets {
      guard namespace == nil || namespace == known.series.namespace,
        dimensions.allSatisfy({ filter in own.contains { $0.name == filter.name && (filter.value == nil || filter.value == $0.value) } })
      else { continue }
      for (index, metric) in TrafficMetric.allCases.enumerated() {
        guard let name = metric.name(in: known.series), self.name == nil || self.name == name else { continue }
        let key: [UInt64] = setKey + [UInt64(index)]
        if key.lexicographicallyPrecedes(start) { continue }
        if metrics.count == CloudWatchQuestion.List.metricsMax {
          let token: String = key.map { String($0) }.joined(separator: "-")
          return .members([AWSMember("Metrics", .list(metrics)), AWSMember("NextToken", .text(token))])
        }
        metrics.append(
          .members([
            AWSMember("Namespace", .text(known.series.namespace)), AWSMember("MetricName", .text(name)),
            AWSMember(
              "Dimensions", .list(own.map { .members([AWSMember("Name", .text($0.name)), AWSMember("Value", .text($0.value))]) })),
          ]))
      }
    }
    return .members([AWSMember("Metrics", .list(metrics))])
  }
}
