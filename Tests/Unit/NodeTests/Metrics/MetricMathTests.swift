// What CloudWatch's API makes of counts: statistics, expressions, searches and labels.
import APIModel
import Gateway
import Runtime
import Testing

@testable import Node
@testable import Telemetry

@Suite("statistics and metric math")
struct MetricMathTests {
  @Test("percentiles are within half a per cent of the truth")
  func percentiles() {
    var latencies = HistogramSnapshot(layout: TrafficMeter.latencyLayout)
    for value in 1...100 { latencies.record(UInt64(value) * 1000) }
    var count = TrafficCount()
    (count.requests, count.latency) = (100, Distribution(latencies))
    let samples = TrafficMetric.latency.samples(count)
    for percent in [1.0, 50, 90, 99, 100] { #expect(abs(samples.value(of: .percentile(percent))! / percent - 1) < 0.005) }
    #expect(samples.value(of: .average) == 50.5)
    #expect(samples.value(of: .sum) == 5050)
  }

  @Test("errors are ones among noughts")
  func ones() {
    let samples = MetricSamples.ones(3, of: 12)
    let values = [MetricStatistic.sum, .sampleCount, .average, .minimum, .maximum, .percentile(75), .percentile(76)].map {
      samples.value(of: $0)
    }
    #expect(values == [3, 12, 0.25, 0, 1, 0, 1])
    #expect(MetricSamples.ones(0, of: 0).value(of: .sum) == nil)
  }

  private func value(_ text: String) throws -> MetricPoints? {
    let arithmetic = MetricArithmetic(
      metrics: [("a", [1: 10, 2: 20]), ("b", [2: 4, 3: 0])], periods: ["a": 60], times: [1, 2, 3], reckoned: ["c": [1: 1]])
    switch try arithmetic.value(try MetricExpression(text)) {
    case .points(let points): return points
    case .number(let value): return [0: value]
    case .several: return nil
    }
  }

  @Test(
    "expressions",
    arguments: [
      ("a + b", [1: 10.0, 2: 24, 3: 0]), ("2 ^ 3 ^ 2", [0: 512]), ("-a", [1: -10, 2: -20]), ("(a - 10) * 2 / 4", [1: 0, 2: 5]),
      ("a / b", [2: 5]),
      ("SUM([a, b])", [1: 10, 2: 24, 3: 0]), ("SUM(METRICS())", [1: 10, 2: 24, 3: 0]), ("AVG(METRICS('a'))", [1: 10, 2: 20]),
      ("MAX(a)", [0: 20]), ("FILL(b, 7)", [1: 7, 2: 4, 3: 0]), ("a / PERIOD(a)", [1: 10.0 / 60, 2: 20.0 / 60]), ("c", [1: 1]),
      ("10 - 2 - 3", [0: 5]), ("CEIL(a/3)", [1: 4, 2: 7]), ("a > 10", [1: 0, 2: 1]), ("a >= 10 AND b == 4", [1: 0, 2: 1, 3: 0]),
      ("0 || a != 10", [1: 0, 2: 1]),
      ("IF(a > 10, a, 0)", [1: 0, 2: 20]), ("IF(FILL(b, 0) < 1, a)", [1: 10, 3: 0]), ("RATE(a)", [2: 10.0 / 60]),
      ("DIFF(a) + DIFF_TIME(a)", [2: 70]),
      ("RUNNING_SUM(a)", [1: 10, 2: 30]), ("FILL(a, REPEAT)", [1: 10, 2: 20, 3: 20]),
      ("FILL(IF(a > 0, a), LINEAR)", [1: 10, 2: 20, 3: 20]),
      ("METRIC_COUNT([a, b])", [0: 2]), ("FIRST([a, b]) + 1", [1: 11, 2: 21]), ("STDDEV(a)", [0: 5]),
      ("TIME_SERIES(7)", [1: 7, 2: 7, 3: 7]),
      ("LOG10(a) * 0 + 1", [1: 1, 2: 1]), ("ORa + ANDa", nil), ("b < a", [1: 1, 2: 1, 3: 0]), ("AVG([a, b])", [1: 5, 2: 12, 3: 0]),
      ("IF(a > 10, 1, b)", [2: 1]), ("FIRST(SORT([b, a], MAX, DESC))", [1: 10, 2: 20]), ("SUM(SORT([a, b], AVG, ASC, 1))", [2: 4, 3: 0]),
      ("SUM(SLICE([a, b, c], 1))", [1: 1, 2: 4, 3: 0]), ("SUM(SLICE([a, b, c], 0, 1))", [1: 10, 2: 20]), ("SUM(SLICE([a], 5, 2))", [:]),
      ("SORT([a], ABS, ASC)", nil), ("SORT([a], SUM, UP)", nil), ("SLICE([a], -1)", nil), ("SLICE(a, 1)", nil),
    ] as [(String, MetricPoints?)])
  func expressions(_ text: String, _ expected: MetricPoints?) throws {
    // Nil: no such metrics.
    if let expected { #expect(try value(text) == expected) } else { #expect(throws: AWSFault.self) { try value(text) } }
  }

  @Test(
    "statistics of a part of the values: 1 to 100, once each",
    arguments: [
      ("tm90", 45.5), ("TM(10%:90%)", 50.5), ("IQM", 50.5), ("tc50", 50), ("TC(95:)", 5), ("TS(0:3)", 6), ("PR(:10)", 10),
      ("PR(90:100)", 10),
      ("WM(0%:90%)", 49.95), ("wm100", 50.5), ("tm", nil), ("tm101", nil), ("PR10", nil), ("TM(5:1)", nil), ("TM(1%:5)", nil),
      ("TM(:)", nil),
      ("xy5", nil), ("p50", 50), ("p", nil), ("p-1", nil),
    ] as [(String, Double?)])
  func trimmed(_ name: String, _ expected: Double?) throws {
    guard let expected, let statistic = MetricStatistic(name) else {
      #expect(expected == nil && MetricStatistic(name) == nil)
      return
    }
    // So small values have a cell each.
    var distribution = HistogramSnapshot(layout: TrafficMeter.latencyLayout)
    for value in 1...100 { distribution.record(UInt64(value)) }
    let samples = MetricSamples.values(Distribution(distribution), TrafficMeter.latencyLayout, scale: 1)
    let value = try #require(samples.value(of: statistic))
    #expect(abs(value - expected) < 1e-9)
  }

  @Test("a chain of operators has an end, as has a text")
  func longExpressions() {
    #expect(throws: Never.self) { try value("1" + String(repeating: "+1", count: 100)) }
    #expect(throws: AWSFault.self) { try value("1" + String(repeating: "+1", count: 101)) }
    #expect(throws: AWSFault.self) { try value(String(repeating: " ", count: 2048) + "1") }
  }

  @Test("what is reckoned on the way has a bound", arguments: ["[%] + TIME_SERIES(1)", "FILL([%], 0)"])
  func manyPoints(_ form: String) throws {
    func value(_ count: Int) throws {
      let text = form.replacing("%", with: Array(repeating: "a", count: count).joined(separator: ","))
      _ = try MetricArithmetic(metrics: [("a", [:])], times: Array(0..<10_000)).value(try MetricExpression(text))
    }
    try value(2)
    #expect(throws: AWSFault.self) { try value(400) }
  }

  @Test("several metrics meet one with one")
  func pairs() throws {
    #expect(try value("SUM([a, b] / [a, b])") == [1: 1, 2: 2])
    #expect(throws: AWSFault.self) { try value("SUM([a, b] / [a, b, c])") }
    #expect(try value("SUM(IF([a, b] > 5, [a, b], 0))") == [1: 10, 2: 20, 3: 0])
  }

  private static let shop = TrafficSeries(kind: .http, api: "shop", stage: "$default", operation: "GET /a")
  private static let pets = TrafficSeries(kind: .rest, api: "Pets", stage: "prod")

  @Test(
    "searches find metrics by their names, dimensions and values",
    arguments: [
      ("{AWS/ApiGateway,ApiId} MetricName=\"Count\"", ["Count shop"]),
      ("{AWS/ApiGateway,ApiId,Stage} count shop", ["Count shop $default", "CacheHitCount shop $default", "CacheMissCount shop $default"]),
      ("MetricName=\"4XXError\"", ["4XXError Pets prod", "4XXError Pets"]), ("{AWS/EC2} Count", []),
      ("MetricName=\"Latency\" (ApiName=\"Pets\" OR resource)", ["Latency shop $default GET /a", "Latency Pets prod", "Latency Pets"]),
      ("MetricName=\"Latency\" NOT stage", ["Latency shop", "Latency Pets"]), ("\"Latency\" \"/a\"", ["Latency shop $default GET /a"]),
      ("MetricName=\"Latency\" \"ApiId\"=(\"shop\" OR \"other\") \"Resource\"", ["Latency shop $default GET /a"]),
    ])
  func searches(_ text: String, _ labels: [String]) throws {
    let search = try MetricSearch([.text(text), .text("Sum"), .number(300)])
    #expect(search.found(among: MetricMathTests.shop.withWider + MetricMathTests.pets.withWider).map(\.label) == labels)
    #expect(search.period == 5)
  }

  @Test("labels say what they ask for")
  func labels() {
    let query = MetricQuery(series: MetricMathTests.shop, metric: .latency, period: 5, from: 0, end: 10, unit: nil)
    let label = MetricLabel("Latency shop", query, .percentile(99))
    let points: MetricPoints = [0: 2, 5: 3.5]
    for (template, expected) in [
      ("plain", "plain"), ("${LABEL}: ${MAX}", "Latency shop: 3.5"), ("${PROP('Dim.ApiId')}/${PROP('Dim.Resource')}", "shop//a"),
      ("${PROP('MetricName')} ${PROP('Stat')} ${PROP('Period')}", "Latency p99 300"), ("${AVG} ${LAST} ${SUM}", "2.75 3.5 5.5"),
      ("${PROP('Dim.None')} ${X", "${PROP('Dim.None')} ${X"),
    ] { #expect(label.filling(template, points) == expected) }
  }

  @Test("what is no search says where", arguments: ["{AWS", "(a", "a=", "\"a", "{}", "a)"])
  func noSearches(_ text: String) { #expect(throws: AWSFault.self) { try MetricSearch([.text(text), .text("Sum"), .number(300)]) } }

  @Test(
    "what is no expression says where", arguments: ["", "a +", "a b", "(a", "NOPE(a)", "[a", "1..2", "SUM(a", "'a", "x", "SUM()", "a & b"])
  func noExpressions(_ text: String) { #expect(throws: AWSFault.self) { try value(text) } }

  @Test("an expression that is nothing but parentheses is refused, not followed")
  func deepExpressions() { #expect(throws: AWSFault.self) { try value(String(repeating: "(", count: 100_000)) } }
}
