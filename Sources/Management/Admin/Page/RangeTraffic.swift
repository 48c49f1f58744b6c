// The traffic of a page's selection over its time range: bars for the charts, and totals for the tables.
import APIModel
import Gateway
import Runtime
import Telemetry

struct RangeTraffic: Sendable {
  let range: TimeRange
  let firstMinute: UInt32
  /// One for each bar.
  private(set) var steps: [TrafficCount]
  private(set) var total: TrafficCount = TrafficCount()
  /// Of the series that tables list. Those without requests are missing.
  private(set) var totals: [TrafficSeries: TrafficCount] = [:]
  /// The nodes that did not respond.
  let silent: [String]

  /// - Parameters:
  ///   - charted: the minutes of series that do not overlap.
  ///   - listed: the minutes of `series`.
  init(_ range: TimeRange, firstMinute: UInt32, charted: ClusterTraffic, listed: ClusterTraffic, series: [TrafficSeries]) {
    (self.range, self.firstMinute, silent) = (range, firstMinute, Set(charted.silent + listed.silent).sorted())
    steps = [TrafficCount](repeating: TrafficCount(), count: range.stepCount)
    for (key, count) in charted.minutes where key.minute >= firstMinute && key.minute - firstMinute < range.minutes {
      steps[Int((key.minute - firstMinute) / range.step)].add(count)
      total.add(count)
    }
    let byNumber = Dictionary(series.map { ($0.number, $0) }) { first, _ in first }
    for (key, count) in listed.minutes {
      if let series = byNumber[key.series] { totals[series, default: TrafficCount()].add(count) }
    }
  }

  /// The headings of `TrafficCount.cells`.
  static let headings: [String] = ["*Requests", "*4xx", "*5xx", "*p50", "*p99", "*Cache hits"]

  var figures: Markup {
    let requests = Double(total.requests)
    return """
      <dl>
      <div><dt>Requests</dt><dd>\(Figures.count(requests))<small>\(Figures.bytes(Double(total.bytes.sum))) transferred</small></dd></div>
      <div><dt>Server errors</dt><dd>\(Figures.percent(Double(total.serverErrors), of: requests))
      <small>\(Figures.percent(Double(total.clientErrors), of: requests)) client errors</small></dd></div>
      <div><dt>Latency, p50</dt><dd>\(Figures.milliseconds(total.milliseconds(.latency, percentile: 50)))
      <small>p99 \(Figures.milliseconds(total.milliseconds(.latency, percentile: 99)))</small></dd></div>
      <div><dt>Backend latency, p50</dt><dd>\(Figures.milliseconds(total.milliseconds(.integrationLatency, percentile: 50)))
      <small>p99 \(Figures.milliseconds(total.milliseconds(.integrationLatency, percentile: 99)))</small></dd></div>
      <div><dt>Cache hits</dt><dd>\(total.hitRatio)<small>of cacheable requests</small></dd></div>
      </dl>
      """
  }

  var charts: Markup {
    let unit = range.step == 1 ? "minute" : Figures.duration(seconds: Int(range.step) * 60)
    func counts(_ name: String, _ style: String, _ value: (TrafficCount) -> UInt64) -> Chart.Series {
      Chart.Series(name: name, style: style, values: steps.map { Double(value($0)) })
    }
    func latency(_ percentile: Int, _ style: String) -> Chart.Series {
      Chart.Series(name: "p\(percentile)", style: style, values: steps.map { $0.milliseconds(.latency, percentile: Double(percentile)) })
    }
    let times = steps.indices.map { Figures.time(minute: firstMinute + UInt32($0) * range.step, showsDate: range.minutes > 1440) }
    let charts = [
      Chart(title: "Requests per \(unit)", form: .bars, series: [counts("requests", "tide", \.requests)], times: times),
      Chart(
        title: "Errors per \(unit)", form: .bars, series: [counts("5xx", "bad", \.serverErrors), counts("4xx", "amber", \.clientErrors)],
        times: times),
      Chart(title: "Latency", form: .lines, series: [latency(50, "tide"), latency(99, "amber")], times: times),
    ]
    let gaps: Markup =
      silent.isEmpty ? "" : "<p class=\"warn\">Figures may be incomplete: no response from \(silent.joined(separator: ", ")).</p>"
    return "<div class=\"charts\">\(charts.map(\.markup))</div>\(gaps)"
  }
}

extension TrafficCount {
  func milliseconds(_ metric: TrafficMetric, percentile: Double) -> Double? { metric.samples(self).value(of: .percentile(percentile)) }

  var hitRatio: String { Figures.percent(Double(cacheHits), of: Double(cacheHits + cacheMisses)) }

  var cells: [Markup] {
    [
      "\(Figures.count(Double(requests)))", "\(Figures.count(Double(clientErrors)))",
      serverErrors > 0 ? "<span class=\"bad\">\(Figures.count(Double(serverErrors)))</span>" : "0",
      "\(Figures.milliseconds(milliseconds(.latency, percentile: 50)))", "\(Figures.milliseconds(milliseconds(.latency, percentile: 99)))",
      "\(hitRatio)",
    ]
  }

  /// What is left without some of its parts. Percentiles cannot be subtracted, so it has none.
  func without(_ parts: [TrafficCount]) -> TrafficCount {
    if parts.isEmpty { return self }
    var rest = TrafficCount()
    for field: WritableKeyPath<TrafficCount, UInt64> in [\.requests, \.clientErrors, \.serverErrors, \.cacheHits, \.cacheMisses] {
      rest[keyPath: field] = parts.reduce(self[keyPath: field]) { $0 - min($0, $1[keyPath: field]) }
    }
    return rest
  }
}
