import APIModel
import CEpoll
import Foundation
import Glibc
import Runtime
import Testing

@testable import Config
@testable import Instrumentation
@testable import Node
@testable import Observability
@testable import Proxy
@testable import Telemetry

/// Both pieces of a ring, written as one call.
private func write(_ sink: any LineSink, _ first: String, _ second: String = "") -> LineOutcome {
  Array(first.utf8).withUnsafeBufferPointer { first in Array(second.utf8).withUnsafeBufferPointer { sink.write(first, $0) } }
}

/// A place for datagrams, and what it got.
private final class Receiver {
  let folder = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
  let descriptor: Int32
  var path: String { folder.path + "/log" }

  init() throws {
    try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
    descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_NONBLOCK.rawValue), 0)
    var address = sockaddr_un()
    address.sun_family = sa_family_t(AF_UNIX)
    let bytes = Array(path.utf8)
    withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: bytes) }
    let bound = withUnsafeBytes(of: &address) {
      bind(descriptor, $0.baseAddress!.assumingMemoryBound(to: sockaddr.self), socklen_t($0.count))
    }
    #expect(bound == 0)
  }

  deinit {
    close(descriptor)
    try? FileManager.default.removeItem(at: folder)
  }

  var texts: [String] {
    var all: [String] = []
    var bytes = [UInt8](repeating: 0, count: 1 << 16)
    while case let count = recv(descriptor, &bytes, bytes.count, 0), count > 0 {
      all.append(String(decoding: bytes[..<count], as: UTF8.self))
    }
    return all
  }
}

@Suite("Where the lines of a log go")
struct LineSinkTests {
  @Test(
    "a syslog server is named by its address or its socket",
    arguments: [
      ("syslog://10.0.0.5:514", SyslogAddress(place: .network(HostPort(host: "10.0.0.5", port: 514)), facility: 23)),
      ("syslog://logs.internal:514?facility=daemon", .init(place: .network(HostPort(host: "logs.internal", port: 514)), facility: 3)),
      ("syslog:///dev/log?facility=local0", .init(place: .socket("/dev/log"), facility: 16)),
      ("syslog://10.0.0.5", nil), ("syslog:///dev/log?facility=loud", nil), ("syslog:///dev/log?tag=x", nil),
    ])
  func addresses(_ text: String, _ expected: SyslogAddress?) { #expect((try? SyslogAddress.parse(text)) == expected) }

  @Test("each line is a datagram of its own, also one that the ring has in two pieces")
  func datagrams() throws {
    let receiver = try Receiver()
    let sink = SyslogSink(try SyslogAddress.parse("syslog://\(receiver.path)"), name: "log", .access)
    #expect(write(sink, "one\ntw", "o\nthree\n") == .taken(14))
    #expect(write(sink, "four\n") == .taken(5))
    let texts = receiver.texts
    #expect(texts.map { $0.split(separator: " ").last.map(String.init) } == ["one", "two", "three", "four"])
    #expect(texts.allSatisfy { $0.hasPrefix("<190>") && $0.contains(" tidegate[\(getpid())]: ") })
  }

  @Test("lines wait for a server that is not there, and are looked after once a second")
  func absentServer() throws {
    let time = ManualTime()
    let receiver = try Receiver()
    let away = receiver.path + ".away"
    rename(receiver.path, away)
    let sink = SyslogSink(try SyslogAddress.parse("syslog://\(receiver.path)"), name: "log", .access, time: time)
    #expect(write(sink, "one\n") == .failed("No such file or directory"))
    rename(away, receiver.path)
    #expect(write(sink, "one\n") == .busy)
    time.advance(by: .seconds(1))
    #expect(write(sink, "one\n") == .taken(4))
    #expect(receiver.texts.count == 1)
  }
}

/// A collector that says what it is told to.
private final class ScriptedCollector: Sendable {
  let messages = Locked<[JSONValue]>([])
  let answers: Locked<[CollectorAnswer?]>

  init(_ answers: [CollectorAnswer?]) { self.answers = Locked(answers) }

  func sink(_ time: ManualTime) -> SpanSink {
    SpanSink(name: "collector", TelemetryResource(service: "edge", node: "a", version: "1"), time: time) { [self] message, tell in
      messages.withLock { $0.append((try? JSONValue.parse(message)) ?? .null) }
      if let answer = answers.withLock({ $0.removeFirst() }) { tell(answer) }
    }
  }

  /// What each message has as its spans.
  var spans: [JSONValue?] { messages.withLock { $0.map { $0["resourceSpans"]?[0]?["scopeSpans"]?[0]?["spans"] } } }
}

@Suite("Spans on their way to a collector")
struct SpanSinkTests {
  @Test("lines go as one message, and are taken when the collector has said so")
  func taken() {
    let collector = ScriptedCollector([.taken, .taken])
    let sink = collector.sink(ManualTime())
    #expect(write(sink, "{\"a\":1}\n{\"b\"", ":2}\n") == .busy)
    #expect(collector.spans == [[["a": 1], ["b": 2]]])
    #expect(write(sink, "{\"a\":1}\n{\"b\":2}\n{\"c\":3}\n") == .enough(16))
    #expect(write(sink, "{\"c\":3}\n") == .busy)
    #expect(collector.spans.last == [["c": 3]])
  }

  @Test("what a collector cannot take now is sent again later, what it refuses is gone")
  func refused() {
    let time = ManualTime()
    let collector = ScriptedCollector([.failed("away"), .failed("away"), .refused("400"), nil])
    let sink = collector.sink(time)
    #expect(write(sink, "{}\n") == .busy)
    #expect(write(sink, "{}\n") == .failed("away"))
    #expect(write(sink, "{}\n") == .busy)
    #expect(collector.spans.count == 1)
    time.advance(by: .seconds(1))
    #expect(write(sink, "{}\n") == .busy)
    #expect(write(sink, "{}\n") == .failed("away"))
    time.advance(by: .seconds(1))
    #expect(write(sink, "{}\n") == .busy)
    #expect(collector.spans.count == 2, "the pause doubles")
    time.advance(by: .seconds(1))
    #expect(write(sink, "{}\n") == .busy)
    #expect(write(sink, "{}\n") == .refused(3, lines: 1, "400"))
    #expect(write(sink, "{}\n") == .busy)
    #expect(write(sink, "{}\n") == .busy, "one message at a time")
    #expect(collector.spans.count == 4)
  }

  @Test("at the end the answer is waited for")
  func end() {
    let collector = ScriptedCollector([.taken, .taken])
    let sink = collector.sink(ManualTime())
    #expect(write(sink, "{}\n") == .busy)
    sink.end()
    #expect(write(sink, "{}\n{\"a\":1}\n") == .taken(3), "and more of them follows")
    #expect(write(sink, "{\"a\":1}\n") == .taken(8))
    #expect(collector.spans.last == [["a": 1]])
  }
}

@Suite("What a collector is told")
struct TelemetryTextTests {
  @Test("a request is a span, and asking its backend another below it")
  func spans() throws {
    let fixture = try ExchangeFixture()
    fixture.exchange.pointee.trace = (0x4bf9_2f35_77b3_4da6, 0xa3ce_929d_0e0e_4736)
    fixture.exchange.pointee.parentSpan = 0x00f0_67aa_0ba9_02b7
    fixture.exchange.pointee.span = 7
    fixture.exchange.pointee.asked = fixture.exchange.pointee.upstreamStarted
    let end = WallTime(nanoseconds: 2_000_000_000_000_000_000)
    let lines = SpanText.lines(fixture.exchange, route: "shop GET /{item}", end: end).split(separator: UInt8(ascii: "\n"))
    let spans = try lines.map { try JSONValue.parse(Array($0)) }
    try #require(spans.count == 2)
    #expect(spans.allSatisfy { $0["traceId"] == "4bf92f3577b34da6a3ce929d0e0e4736" })
    #expect(spans[0]["spanId"] == "0000000000000007" && spans[0]["parentSpanId"] == "00f067aa0ba902b7")
    #expect(spans[1]["spanId"] == "0000000000000006" && spans[1]["parentSpanId"] == "0000000000000007")
    #expect(spans[0]["name"] == "GET /{item}" && spans[0]["kind"] == 2 && spans[1]["kind"] == 3)
    #expect(spans[0]["startTimeUnixNano"] == "1999999999998500000" && spans[0]["endTimeUnixNano"] == "2000000000000000000")
    #expect(spans[1]["startTimeUnixNano"] == "1999999999998600000")
    #expect(spans[0]["status"] == nil)
    #expect(!String(decoding: lines.joined(), as: UTF8.self).contains("s3cret"))
    fixture.exchange.pointee.status = 502
    fixture.exchange.pointee.fault = .upstreamReset
    let broken = SpanText.lines(fixture.exchange, route: "", end: end).split(separator: UInt8(ascii: "\n"))
    #expect(try JSONValue.parse(Array(broken[0]))["status"] == ["code": 2])
  }

  @Test("metrics keep their names, and histograms have a count for each bucket")
  func metrics() throws {
    var latencies = HistogramSnapshot()
    for value in [50, 300, 300, 90_000_000] as [UInt64] { latencies.record(value) }
    let families = [
      MetricFamily(name: "a_total", help: "A.", kind: .counter, series: [MetricSeries(labels: ["x": "y"], value: .counter(3))]),
      MetricFamily(
        name: "b", help: "B.", kind: .histogram(HistogramLayout(), .latency),
        series: [MetricSeries(labels: .none, value: .histogram(HistogramBuckets(latencies, .latency)))]),
    ]
    let message = MetricText.message(
      families, TelemetryResource(service: "edge", node: "a", version: "1"), since: WallTime(nanoseconds: 1), at: WallTime(nanoseconds: 2))
    let metrics = try #require(try JSONValue.parse(message)["resourceMetrics"]?[0]?["scopeMetrics"]?[0]?["metrics"]?.arrayValue)
    #expect(metrics[0]["name"] == "a_total")
    #expect(
      metrics[0]["sum"]?["dataPoints"] == [
        [
          "attributes": [["key": "x", "value": ["stringValue": "y"]]], "startTimeUnixNano": "1", "timeUnixNano": "2", "asInt": "3",
        ]
      ])
    let point = try #require(metrics[1]["histogram"]?["dataPoints"]?[0])
    #expect(point["count"] == "4" && point["explicitBounds"]?[0]?.doubleValue == 0.0001)
    let counts = try #require(point["bucketCounts"]?.arrayValue)
    #expect(counts.count == HistogramLadder.latency.bounds.count + 1)
    #expect(counts[0] == "1" && counts[2] == "2" && counts.last == "1")
  }

  @Test("a slow request's trace stands beside its bucket for those who ask for OpenMetrics")
  func exemplars() throws {
    let fixture = try ExchangeFixture()
    fixture.exchange.pointee.trace = (1, 2)
    let book = ExemplarBook(workers: 2)
    book.note(fixture.exchange, at: WallTime(nanoseconds: 1_500_000_000), 0)
    fixture.exchange.pointee.trace = (3, 4)
    book.note(fixture.exchange, at: WallTime(nanoseconds: 2_500_000_000), 1)
    var latencies = HistogramSnapshot()
    latencies.record(1500)
    var series = MetricSeries(labels: .none, value: .histogram(HistogramBuckets(latencies, .latency)))
    series.exemplars = book.latest
    let family = MetricFamily(name: "b_seconds", help: "B.", kind: .histogram(HistogramLayout(), .latency), series: [series])
    var (text, open) = (PrometheusWriter(), PrometheusWriter(.openMetrics))
    text.write(family)
    open.write(family)
    open.finish()
    #expect(!String(decoding: text.bytes, as: UTF8.self).contains("trace_id"))
    let lines = String(decoding: open.bytes, as: UTF8.self).split(separator: "\n")
    let expected = #"b_seconds_bucket{le="0.0025"} 1 # {trace_id="00000000000000030000000000000004"} 0.0015 2.5"#
    #expect(lines.contains(Substring(expected)))
    #expect(lines.filter { $0.contains("trace_id") }.count == 1 && lines.last == "# EOF")
  }
}
