import APIModel
import Foundation
import Gateway
import Runtime
import Testing

@testable import Admin
@testable import Metrics
@testable import Node
@testable import Observability
@testable import Telemetry

private let shop = TrafficSeries(kind: .http, api: "shop", stage: "$default", operation: "GET /a")

private func counted(_ requests: UInt64, latencies: [UInt64] = []) -> TrafficCount {
  var count = TrafficCount()
  count.requests = requests
  var histogram = HistogramSnapshot(layout: TrafficMeter.latencyLayout)
  for latency in latencies { histogram.record(latency) }
  count.latency = Distribution(histogram)
  return count
}

@Suite("minutes of requests")
struct TrafficTests {
  private static func book(_ node: UInt64, life: UInt64 = 1) -> TrafficBook { TrafficBook(origin: TrafficOrigin(node: node, life: life)) }

  @Test("a minute that the clock comes to again takes the place of nothing that is kept")
  func clockSetBack() {
    var book = TrafficTests.book(1)
    book.count(counted(3), of: shop, in: 10)
    let kept = Set(book.takeUnsaved().minutes.map(\.key))
    book.forget(before: 70)
    book.count(counted(1), of: shop, in: 10)
    #expect(kept.isDisjoint(with: book.takeUnsaved().minutes.map(\.key)) && !book.changes(since: 0).minutes.isEmpty)
  }

  @Test("distributions add up, and give back what came between two looks")
  func distributions() {
    var random = SeededRandom(seed: 7)
    var (before, after, since) = (
      HistogramSnapshot(layout: TrafficMeter.latencyLayout), HistogramSnapshot(layout: TrafficMeter.latencyLayout),
      HistogramSnapshot(layout: TrafficMeter.latencyLayout)
    )
    for k in 0..<4000 {
      let value = random.next() % (1 << (random.next() % 40))
      if k < 2000 { before.record(value) } else { since.record(value) }
      after.record(value)
    }
    #expect(Distribution(after).since(Distribution(before)) == Distribution(since))
    var sum = Distribution(before)
    sum.add(Distribution(since))
    #expect(sum == Distribution(after))
    #expect(sum.total == 4000)
  }

  @Test("a request counts for its route, its stage and its API")
  func widerSeries() {
    var book = TrafficTests.book(1)
    book.count(counted(3), of: shop, in: 10)
    book.count(counted(2), of: TrafficSeries(kind: .http, api: "shop", stage: "$default"), in: 10)
    func requests(_ series: TrafficSeries) -> UInt64? { book.minutes(of: [series.number], from: 0, through: 99).first?.count.requests }
    #expect(requests(shop) == 3)
    #expect(requests(TrafficSeries(kind: .http, api: "shop", stage: "$default")) == 5)
    #expect(requests(TrafficSeries(kind: .http, api: "shop")) == 5)
    #expect(requests(TrafficSeries(kind: .rest, api: "shop")) == nil)
  }

  @Test("another node takes each change once, and keeps the newest copy")
  func keeping() throws {
    var (ward, keeper) = (TrafficTests.book(1), TrafficTests.book(2))
    ward.count(counted(3, latencies: [100, 5000]), of: shop, in: 10)
    let first = try TrafficAnswer(ward.changes(since: 0).bytes)
    keeper.keep(first)
    #expect(ward.changes(since: first.serial).minutes.isEmpty)
    ward.count(counted(4), of: shop, in: 10)
    let second = ward.changes(since: first.serial)
    keeper.keep(second)
    keeper.keep(first)
    let kept = keeper.minutes(of: [shop.number], from: 10, through: 10)
    #expect(kept.map(\.count.requests) == [7])
    #expect(kept.map(\.key.origin.node) == [1])
    #expect(keeper.changes(since: 0).minutes.isEmpty, "what is kept for another node is not this one's to tell")
    // A new life of the ward goes on from greater serials.
    #expect(TrafficTests.book(1, life: 2).serial > ward.serial)
  }

  @Test("minutes leave memory when the disk has them, or when there are too many")
  func forgetting() {
    var book = TrafficTests.book(1)
    for minute in 1...3 { book.count(counted(1), of: shop, in: UInt32(minute)) }
    book.forget(before: 3)
    #expect(book.minutes(of: [shop.number], from: 0, through: 9).count == 3)
    let (series, minutes) = book.takeUnsaved()
    #expect((series.count, minutes.count) == (3, 9))
    book.saveAgain(series, minutes)
    #expect(book.takeUnsaved().minutes.count == 9)
    book.forget(before: 3)
    #expect(book.minutes(of: [shop.number], from: 0, through: 9).map(\.key.minute) == [3])
    #expect(book.forgetSeries(before: 3).isEmpty)
    #expect(book.forgetSeries(before: 4).count == 3)
  }

  @Test("minutes that are summed up where they are make the same periods")
  func sums() {
    var book = TrafficTests.book(1)
    var random = SeededRandom(seed: 3)
    for minute: UInt32 in 100..<400 {
      book.count(counted(random.next() % 9 + 1, latencies: [random.next() % 9000]), of: shop, in: minute)
    }
    func query(_ period: UInt32) -> MetricQuery {
      MetricQuery(series: shop, metric: .count, period: period, from: 117, end: 390, unit: nil)
    }
    let queries = [query(90), query(60)]
    let periods = MetricQuery.periods(of: queries)
    #expect(periods == TrafficPeriods(start: 117, length: 30))
    let minutes = book.minutes(of: [shop.number], from: 117, through: 389)
    let sums = TrafficMinute.sums(of: minutes, in: periods!)
    #expect(sums.count == 10)
    func samples(_ query: MetricQuery, _ minutes: [TrafficMinute]) -> [Double] {
      query.samples(Dictionary(uniqueKeysWithValues: minutes.map { ($0.key, $0.count) })).map { $0.samples.sum }
    }
    for query in queries { #expect(samples(query, sums) == samples(query, minutes)) }
    for (from, end, length) in [(147, 390, 30), (118, 390, 1), (117, 177, 60), (117, 180, 3)] as [(UInt32, UInt32, UInt32)] {
      var other = query(60)
      (other.from, other.end) = (from, end)
      let both = [query(60), other]
      #expect(MetricQuery.periods(of: both) == TrafficPeriods(start: 117, length: length))
      let sums = TrafficMinute.sums(of: minutes, in: MetricQuery.periods(of: both)!)
      for query in both { #expect(samples(query, sums) == samples(query, minutes)) }
    }
  }

  @Test("statistics without a node's counts are an error, for they have no place to say so")
  func silentNodes() throws {
    let dimensions = AWSValue.list([.members([AWSMember("Name", .text("ApiId")), AWSMember("Value", .text("shop"))])])
    let question = try CloudWatchQuestion.Statistics(
      .members([
        AWSMember("Namespace", .text("AWS/ApiGateway")), AWSMember("MetricName", .text("Count")), AWSMember("Dimensions", dimensions),
        AWSMember("StartTime", .moment(0)), AWSMember("EndTime", .moment(600)), AWSMember("Period", .number(60)),
        AWSMember("Statistics", .list([.text("Sum")])),
      ]))
    #expect(throws: Never.self) { try question.answer(ClusterTraffic(minutes: [:], silent: [])) }
    let fault = #expect(throws: AWSFault.self) { try question.answer(ClusterTraffic(minutes: [:], silent: ["b"])) }
    #expect(fault?.status == 500 && fault?.message.hasPrefix("b did not respond") == true)
  }

  @Test(
    "a page looks back to where its hour begins, so that an hour that is kept whole is on one page",
    arguments: [(nil, 70), (100, 70), (150, 120), (180, 180)] as [(Int?, UInt32)])
  func pageBorders(token: Int?, first: UInt32) throws {
    let metric = AWSValue.members([AWSMember("Namespace", "AWS/ApiGateway"), AWSMember("MetricName", "Count")])
    let stat = AWSValue.members([AWSMember("Metric", metric), AWSMember("Period", .number(60)), AWSMember("Stat", "Sum")])
    let input = [
      AWSMember("StartTime", .moment(70 * 60)), AWSMember("EndTime", .moment(600 * 60)), AWSMember("ScanBy", "TimestampAscending"),
      AWSMember("MetricDataQueries", .list([.members([AWSMember("Id", "m"), AWSMember("MetricStat", stat)])])),
    ]
    let question = CloudWatchQuestion.data(try .init(.members(input + (token.map { [AWSMember("NextToken", .text("\($0)"))] } ?? []))))
    #expect(question.firstMinute(of: question.queries) == first)
  }

  @Test("questions and answers are read back; broken ones are refused")
  func messages() throws {
    let questions: [TrafficQuestion] = [
      .changes(since: 77), .series, .minutes(series: [1, .max], from: 3, through: 9), .hours(series: [7], from: 0, through: 59),
      .sums(series: [7, 8], from: 90, through: 2000, TrafficPeriods(start: 35, length: 60)),
    ]
    for question in questions { #expect(TrafficQuestion(text: question.text) == question) }
    for text in ["", "changes", "changes x", "minutes 9 3 1", "minutes 1 2", "series all", "sums 0 0 1 2 7", "sums 0 5 2 1 7"] {
      #expect(TrafficQuestion(text: text) == nil)
    }
    var book = TrafficTests.book(5)
    book.count(counted(3, latencies: [1, 1, 90_000_000]), of: shop, in: 10)
    let answer = book.changes(since: 0)
    #expect(try TrafficAnswer(answer.bytes) == answer)
    for count in 0..<answer.bytes.count { #expect(throws: (any Error).self) { try TrafficAnswer(Array(answer.bytes.prefix(count))) } }
  }

  @Test(
    "WebSocket APIs have AWS's names", arguments: ["ConnectCount", "MessageCount", "IntegrationError", "ClientError", "ExecutionError"])
  func webSocket(_ name: String) {
    for series in TrafficSeries(kind: .webSocket, api: "a", stage: "s", operation: "$default").withWider {
      let found = TrafficMetric.find(name, series.dimensions)
      #expect(found?.series == series && found?.metric.unit == "Count")
    }
  }

  @Test("dimensions name series, in any order")
  func dimensions() {
    for kind in [TrafficSeries.Kind.rest, .http] {
      for series in TrafficSeries(kind: kind, api: "a", stage: "s", operation: "GET /x/{y}").withWider {
        #expect(TrafficSeries(dimensions: series.dimensions.reversed()) == series)
      }
    }
    #expect(TrafficSeries(dimensions: [MetricDimension(name: "Stage", value: "s")]) == nil)
    #expect(TrafficSeries(dimensions: []) == nil)
    let older = [("ApiId", "a"), ("Stage", "s"), ("Route", "GET /x")].map { MetricDimension(name: $0, value: $1) }
    #expect(TrafficSeries(dimensions: older) == TrafficSeries(kind: .http, api: "a", stage: "s", operation: "GET /x"))
  }
}

@Suite("several nodes' metrics as one text")
struct ClusterScopeTests {
  @Test("families stay together and series name their node")
  func metrics() {
    func text(_ value: Int) -> String {
      "# HELP a Some.\n# TYPE a counter\na{x=\"1\"} \(value)\n# HELP b More.\n# TYPE b gauge\nb \(value)\nb_of{node=\"other\"} 1\n"
    }
    let merged = ClusterScope.metrics([("n1", text(1) + "# EOF\n"), ("n\"2", text(2)), ("n3", "")])
    #expect(
      merged == """
        # HELP tidegate_node_answered 1 where the node answered this scrape.
        # TYPE tidegate_node_answered gauge
        tidegate_node_answered{node="n1"} 1
        tidegate_node_answered{node="n\\"2"} 1
        tidegate_node_answered{node="n3"} 0
        # HELP a Some.
        # TYPE a counter
        a{node="n1",x="1"} 1
        a{node="n\\"2",x="1"} 2
        # HELP b More.
        # TYPE b gauge
        b{node="n1"} 1
        b_of{node="other"} 1
        b{node="n\\"2"} 2
        b_of{node="other"} 1

        """)
  }

  @Test("fewer values keep how many there were, and what they sum up to")
  func reducedSamples() {
    var distribution = HistogramSnapshot(layout: TrafficMeter.latencyLayout)
    for value in 1...3000 { distribution.record(UInt64(value) * 1000) }
    let whole = MetricSamples.values(Distribution(distribution), TrafficMeter.latencyLayout, scale: 1000)
    let reduced = whole.reduced(to: 50)
    func sum(_ samples: MetricSamples) -> Double { samples.values.reduce(0) { $0 + $1.value * Double($1.count) } }
    #expect(whole.values.count > 50 && reduced.values.count <= 50)
    #expect(reduced.total == 3000 && reduced.sum == whole.sum)
    #expect(abs(sum(reduced) - sum(whole)) < 1)
    #expect(whole.reduced(to: 3000) == whole)
  }

  @Test("a minute as embedded metrics")
  func embedded() throws {
    let line = EmbeddedMetrics.line(
      TrafficSeries(kind: .http, api: "shop"), counted(3, latencies: [100]), minute: 10, namespace: "Edge", group: "edge", node: "n1")
    let value = try JSONValue.parse(Array(line.utf8))
    let head = value["_aws"]
    #expect(head?["Timestamp"]?.text() == "600000" && head?["LogGroupName"]?.stringValue == "edge")
    #expect(head?["CloudWatchMetrics"]?.text().contains(#""Namespace":"Edge","Dimensions":[["ApiId"]]"#) == true)
    #expect((value["node"]?.text(), value["ApiId"]?.text()) == (#""n1""#, #""shop""#))
    #expect(value["Count"]?.text() == #"{"Values":[1.0],"Counts":[3],"Max":1.0,"Min":1.0,"Count":3,"Sum":3.0}"#)
    #expect(!line.contains("\n"))
  }
}

@Suite("requests of long ago")
struct TrafficStoreTests {
  private static func minute(_ minute: UInt32, _ requests: UInt64, node: UInt64 = 1) -> TrafficMinute {
    TrafficMinute(key: MinuteKey(series: shop.number, minute: minute, origin: TrafficOrigin(node: node, life: 1)), count: counted(requests))
  }

  @Test("minutes become hours, each node's its own, and nothing counts twice")
  func rollingUp() throws {
    let folder = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
    defer { try? FileManager.default.removeItem(at: folder) }
    let store = TrafficStore(data: folder.path, log: NodeLog(level: .error))
    func requests(_ unit: TrafficStore.Unit) -> [UInt32: UInt64] {
      var sums: [UInt32: UInt64] = [:]
      for count in store.counts(by: unit, of: [shop.number], from: 0, through: .max) {
        sums[count.key.minute, default: 0] += count.count.requests
      }
      return sums
    }
    let minutes = [(601, 3), (602, 4), (659, 5), (660, 6), (720, 7)].map { TrafficStoreTests.minute($0.0, $0.1) }
    #expect(store.save([KnownSeries(series: shop, lastMinute: 720)], minutes + [TrafficStoreTests.minute(601, 10, node: 2)]))
    store.rollUp(before: 720, of: [shop.number])
    #expect(requests(.hour) == [600: 22, 660: 6] && requests(.minute) == [720: 7])
    #expect(store.counts(by: .hour, of: [shop.number], from: 600, through: 600).count == 2)
    #expect(store.save([], [TrafficStoreTests.minute(603, 1)]), "a minute that waited for the disk")
    for _ in 0..<2 { store.rollUp(before: 720, of: [shop.number]) }
    #expect(requests(.hour) == [600: 23, 660: 6])
    store.forget(before: 660, of: [shop.number], gone: [])
    #expect(requests(.hour) == [660: 6] && requests(.minute) == [720: 7])
    store.forget(before: 0, of: [], gone: [shop.number])
    #expect(requests(.hour).isEmpty && requests(.minute).isEmpty && store.series().isEmpty)
    store.close()
  }
}
