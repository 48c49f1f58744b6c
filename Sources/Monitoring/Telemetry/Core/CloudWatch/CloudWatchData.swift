// Owns GetMetricData: several metrics at once, and what metric math makes of them. Pure.
import APIModel
import Runtime

/// A `MetricDataQuery`.
public struct MetricResult: Equatable, Sendable {
  public enum Source: Equatable, Sendable {
    case metric(MetricQuery, MetricStatistic)
    case expression(MetricExpression)
  }

  public var id: String
  public var label: String
  var isReturned: Bool
  public var source: Source
  /// Of an expression that says one; minutes.
  public var period: UInt32?

  public var query: MetricQuery? { if case .metric(let query, _) = source { query } else { nil } }
}

/// A metric that a search has found.
public struct FoundMetric: Equatable, Sendable {
  public var label: String
  public var query: MetricQuery
}

extension CloudWatchQuestion.Data {
  private static let resultsMax = 500
  private static let datapointsMax = 100_800
  private static let searchesMax = 100

  public init(_ input: AWSValue) throws(AWSFault) {
    let (from, end) = try MetricQuery.range(input)
    let queries = input["MetricDataQueries"]?.elements ?? []
    guard !queries.isEmpty else { throw .missing("MetricDataQueries") }
    guard queries.count <= CloudWatchQuestion.Data.resultsMax else {
      throw .invalid("The collection MetricDataQueries must not have a size greater than \(CloudWatchQuestion.Data.resultsMax).")
    }
    results = []
    for query in queries {
      let result = try MetricResult(query, from: from, end: end)
      guard !results.contains(where: { $0.id == result.id }) else {
        throw AWSFault("ValidationError", "The values for parameter id in MetricDataQueries are not unique.")
      }
      results.append(result)
    }
    isDescending = input["ScanBy"]?.string != "TimestampAscending"
    (whole, page) = (from..<end, from..<end)
    pointsMax = min(max(input["MaxDatapoints"]?.int ?? .max, 1), CloudWatchQuestion.Data.datapointsMax)
    if let token = input["NextToken"]?.string {
      // The minute at which the page before has ended.
      guard let minute = UInt32(token), minute > from, minute < end else {
        throw .invalid("The parameter NextToken does not belong to this call.")
      }
      page = isDescending ? from..<minute : minute..<end
    }
    for result in results {
      guard case .expression(let expression) = result.source else { continue }
      for arguments in expression.searches {
        let search = try MetricSearch(arguments, period: result.period)
        if !searches.contains(search) { searches.append(search) }
      }
      // Each looks at all metrics.
      guard searches.count <= CloudWatchQuestion.Data.searchesMax else {
        throw AWSFault("ValidationError", "A call has at most \(CloudWatchQuestion.Data.searchesMax) different SEARCH expressions here.")
      }
    }
    if searches.isEmpty { turn(found: []) }
  }

  /// Minutes, for what says no period and has none from its metrics: one by which pages are turned, so that its times are bounded.
  private var usualPeriod: UInt32 {
    results.compactMap(\.query).first?.period ?? searches.compactMap(\.period).first ?? results.compactMap(\.period).first ?? 5
  }

  /// Keeps of the time that is left what a page holds; pages are turned from the newest or from the oldest on.
  /// - Parameter found: the period of each metric that searches have found.
  private mutating func turn(found: [UInt32]) {
    var periods = results.compactMap { $0.query?.period ?? $0.period } + found
    if periods.isEmpty { periods = [usualPeriod] }
    // An expression that is answered has as many points as a metric.
    periods += Array(repeating: periods.min()!, count: results.count { $0.query == nil && $0.isReturned })
    // Each metric has a point more where a page begins within its period.
    let span = max(Double(pointsMax - periods.count) / periods.reduce(0) { $0 + 1 / Double($1) }, Double(periods.min()!))
    if Double(page.count) > span {
      let border = isDescending ? page.upperBound - UInt32(span) : page.lowerBound + UInt32(span)
      (page, next) = (isDescending ? border..<page.upperBound : page.lowerBound..<border, String(border))
    }
    for place in results.indices {
      guard case .metric(var query, let statistic) = results[place].source else { continue }
      (query.from, query.end) = minutes(of: query.period)
      results[place].source = .metric(query, statistic)
    }
  }

  /// The first minute of the page's periods, and the one behind the last. Periods count from `StartTime` and end with `EndTime`; each
  /// belongs to the page in which it begins, so that none is on two.
  private func minutes(of period: UInt32) -> (from: UInt32, end: UInt32) {
    func start(from minute: UInt32) -> UInt32 {
      min(whole.lowerBound + (minute - whole.lowerBound + period - 1) / period * period, whole.upperBound)
    }
    return (start(from: page.lowerBound), start(from: page.upperBound))
  }

  /// Carries the call's searches out: with what they find it is known how much time a page holds.
  /// - Parameter series: all that are counted.
  public mutating func search(among series: [TrafficSeries]) -> [MetricSearch: [FoundMetric]] {
    let all = searches.map { (search: $0, period: $0.period ?? usualPeriod, found: $0.found(among: series)) }
    turn(found: all.flatMap { Array(repeating: $0.period, count: max($0.found.count, 1)) })
    var found: [MetricSearch: [FoundMetric]] = [:]
    for (search, period, metrics) in all {
      let (from, end) = minutes(of: period)
      found[search] = metrics.map { label, series, metric in
        FoundMetric(label: label, query: MetricQuery(series: series, metric: metric, period: period, from: from, end: end))
      }
    }
    return found
  }

  private static func check(_ count: Int) throws(AWSFault) {
    guard count <= datapointsMax else {
      throw AWSFault(
        "ValidationError",
        "The call asks for up to \(count) datapoints; the limit is \(datapointsMax). Use longer periods or a shorter range.")
    }
  }

  /// - Parameters:
  ///   - silent: nodes that have not told what they know.
  ///   - searched: what the call's searches have found.
  public func answer(
    _ minutes: [MinuteKey: TrafficCount], silent: [String], searched: [MetricSearch: [FoundMetric]]
  ) throws(AWSFault) -> AWSValue {
    var known = MetricArithmetic()
    var periods: [String: UInt32] = [:]
    for (search, metrics) in searched {
      known.found[search] = metrics.map { metric in
        var points: MetricPoints = [:]
        for (time, samples) in metric.query.samples(minutes) { points[time] = samples.value(of: search.statistic) }
        return (MetricLabel(metric.label, metric.query, search.statistic), points)
      }
    }
    for result in results {
      guard case .metric(let query, let statistic) = result.source else { continue }
      var points: MetricPoints = [:]
      for (time, samples) in query.samples(minutes) { points[time] = samples.value(of: statistic) }
      known.metrics.append((result.id, points))
      known.periods[result.id] = Double(query.period) * 60
      periods[result.id] = query.period
    }
    for (result, expression) in try expressions {
      // An expression has the times of the metrics that it is made of.
      let search = expression.searches.first.flatMap { try? MetricSearch($0, period: result.period) }
      let period = expression.names.lazy.compactMap { periods[$0] }.first ?? search?.period ?? result.period ?? usualPeriod
      let (from, end) = self.minutes(of: period)
      (periods[result.id], known.period, known.times) = (period, result.period, Array(stride(from: from, to: end, by: Int(period))))
      let operand: MetricOperand
      do throws(AWSFault) { operand = try known.value(expression) } catch {
        var fault: AWSFault = error
        fault.message = "Error in expression '\(Shown.text(result.id))': " + error.message
        throw fault
      }
      switch operand {
      case .points(let found): known.reckoned[result.id] = found
      // A number holds at all times.
      case .number(let value): known.reckoned[result.id] = MetricArithmetic.points(try known.value(.function(.series, [.number(value)])))
      case .several(let all): known.several[result.id] = all
      }
    }
    let count = results.filter(\.isReturned).reduce(0) { sum, result in
      sum + (known.several[result.id]?.reduce(0) { $0 + $1.points.count } ?? known.points(result.id)?.count ?? 0)
    }
    try CloudWatchQuestion.Data.check(count)
    let answers = results.filter(\.isReturned).flatMap { result -> [AWSValue] in
      guard let all = known.several[result.id] else {
        let points = known.points(result.id) ?? [:]
        guard MetricLabel.isDynamic(result.label) else { return [answer(result, points, silent)] }
        var (label, named) = (MetricLabel(result.id), result)
        if case .metric(let query, let statistic) = result.source {
          label = MetricLabel(query.series.flatMap { query.metric?.name($0.kind) } ?? result.id, query, statistic)
        }
        named.label = label.filling(result.label, points)
        return [answer(named, points, silent)]
      }
      return all.map { one in
        var part = result
        if MetricLabel.isDynamic(result.label) {
          part.label = (one.label.text.isEmpty ? MetricLabel(result.id) : one.label).filling(result.label, one.points)
        } else if !one.label.text.isEmpty {
          part.label = result.label == result.id ? one.label.text : "\(result.label) \(one.label.text)"
        }
        return answer(part, one.points, silent)
      }
    }
    let turning = next.map { [AWSMember("NextToken", .text($0))] } ?? []
    return .members([AWSMember("MetricDataResults", .list(answers)), AWSMember("Messages", .list([]))] + turning)
  }

  /// The call's expressions, each behind those that it names: they may stand in any order.
  private var expressions: [(result: MetricResult, expression: MetricExpression)] {
    get throws(AWSFault) {
      var waiting: [(result: MetricResult, expression: MetricExpression, names: Set<String>)] = []
      for result in results {
        if case .expression(let expression) = result.source { waiting.append((result, expression, Set(expression.names))) }
      }
      var ordered: [(result: MetricResult, expression: MetricExpression)] = []
      while !waiting.isEmpty {
        let missing = Set(waiting.map(\.result.id))
        let ready = waiting.filter { $0.names.isDisjoint(with: missing) }
        if ready.isEmpty {
          throw AWSFault("ValidationError", "The expressions \(missing.sorted().joined(separator: ", ")) name each other, or themselves.")
        }
        ordered += ready.map { ($0.result, $0.expression) }
        waiting.removeAll { $0.names.isDisjoint(with: missing) }
      }
      return ordered
    }
  }

  private func answer(_ result: MetricResult, _ points: MetricPoints, _ silent: [String]) -> AWSValue {
    let known = points.filter(\.value.isFinite).keys
    let times = isDescending ? known.sorted(by: >) : known.sorted()
    var members = [
      AWSMember("Id", .text(result.id)), AWSMember("Label", .text(result.label)),
      AWSMember("Timestamps", .list(times.map { .moment(Double($0) * 60) })),
      AWSMember("Values", .list(times.map { .number(points[$0]!) })),
      AWSMember("StatusCode", .text(silent.isEmpty && next == nil ? "Complete" : "PartialData")),
    ]
    if !silent.isEmpty {
      let text = "Data may be missing, because \(silent.joined(separator: ", ")) did not respond."
      members.append(
        AWSMember("Messages", .list([.members([AWSMember("Code", "NodeSilent"), AWSMember("Value", .text(text))])])))
    }
    return .members(members)
  }
}

extension AWSValue: ExpressibleByStringLiteral {
  public init(stringLiteral value: String) { self = .text(value) }
}

extension MetricResult {
  private static let idBytesMax = 255

  public init(_ query: AWSValue, from: UInt32, end: UInt32) throws(AWSFault) {
    guard let id = query["Id"]?.string else { throw .missing("MetricDataQueries.member.Id") }
    guard let first = id.utf8.first, (0x61...0x7A).contains(first),
      id.utf8.allSatisfy({ $0 == 0x5F || (0x30...0x39).contains($0) || (0x41...0x5A).contains($0) || (0x61...0x7A).contains($0) })
    else { throw AWSFault("ValidationError", "The id \(Shown.text(id)) is not a small letter and then letters, digits and _.") }
    let label = query["Label"]?.string
    guard id.utf8.count <= MetricResult.idBytesMax, label?.utf8.count ?? 0 <= MetricLabel.bytesMax else {
      throw AWSFault("ValidationError", "An id has \(MetricResult.idBytesMax) bytes at most, and a label \(MetricLabel.bytesMax).")
    }
    let isReturned = query["ReturnData"]?.flag ?? true
    if let text = query["Expression"]?.string {
      if text.uppercased().hasPrefix("SELECT ") {
        throw AWSFault("ValidationError", "Metrics Insights queries are not supported; use metric math.")
      }
      let period = query["Period"]?.int.map { UInt32(min(max($0 / 60, 1), 1440 * 366)) }
      self.init(id: id, label: label ?? id, isReturned: isReturned, source: .expression(try MetricExpression(text)), period: period)
      return
    }
    guard let stat = query["MetricStat"] else { throw .missing("MetricDataQueries.member.MetricStat") }
    guard let metric = stat["Metric"] else { throw .missing("MetricDataQueries.member.MetricStat.Metric") }
    guard let name = stat["Stat"]?.string else { throw .missing("MetricDataQueries.member.MetricStat.Stat") }
    guard let statistic = MetricStatistic(name) else { throw AWSFault("ValidationError", "The statistic \(Shown.text(name)) is unknown.") }
    guard let period = stat["Period"]?.int, period >= 60 else { throw .missing("MetricDataQueries.member.MetricStat.Period, 60 at least,") }
    let own = try MetricQuery(metric: metric, period: period, from: from, end: end, unit: stat["Unit"]?.string)
    self.init(
      id: id, label: label ?? metric["MetricName"]?.string ?? id, isReturned: isReturned, source: .metric(own, statistic))
  }
}
