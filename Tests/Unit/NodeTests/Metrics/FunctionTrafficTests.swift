import APIModel
import Gateway
import Runtime
import Testing

@testable import Instrumentation
@testable import Node
@testable import Telemetry

@Suite("metrics of functions")
struct FunctionTrafficTests {
  private let hello = TrafficSeries(function: "hello")

  private func counts(_ traffic: FunctionTraffic) -> [TrafficSeries: TrafficCount] {
    Dictionary(uniqueKeysWithValues: traffic.takeCounts().map { ($0.series, $0.count) })
  }

  @Test func theTotalHasItsOwnPeakAndARunningCallCountsUntilItEnds() {
    let traffic = FunctionTraffic()
    for name in ["hello", "other"] {
      for _ in 0..<2 { traffic.invocationBegan(function: name) }
      for failed in [true, false] { traffic.invocationEnded(function: name, durationNanoseconds: 3_000_000, failed: failed) }
    }
    traffic.invocationThrottled(function: "hello")
    traffic.invocationBegan(function: "hello")
    let first = counts(traffic)
    let figures = [hello, .allFunctions].map { first[$0].map { [$0.invocations, $0.functionErrors, $0.throttles, $0.peakConcurrency] } }
    #expect(figures == [[2, 1, 1, 2], [4, 2, 1, 2]])
    #expect(TrafficMetric.duration.samples(first[hello]!).sum == 6)
    #expect(counts(traffic).mapValues { [$0.invocations, $0.peakConcurrency] } == [hello: [0, 1], .allFunctions: [0, 1]])
    traffic.invocationEnded(function: "hello", durationNanoseconds: 1, failed: false)
    #expect(counts(traffic)[hello]?.invocations == 1)
    #expect(counts(traffic).isEmpty)
  }

  @Test func concurrencyAddsUpOverNodesButNotOverMinutesOrRestarts() {
    var minutes: [MinuteKey: TrafficCount] = [:]
    for (minute, node, life, peak) in [(10, 1, 1, 3), (10, 1, 2, 2), (10, 2, 1, 4), (11, 1, 2, 5)] as [(UInt32, UInt64, UInt64, UInt64)] {
      let key = MinuteKey(series: hello.number, minute: minute, origin: TrafficOrigin(node: node, life: life))
      minutes[key, default: TrafficCount()].concurrency = Distribution(peak: peak)
    }
    let samples = MetricQuery(series: hello, metric: .concurrentExecutions, period: 5, from: 10, end: 15).samples(minutes)
    #expect(samples.map { [$0.samples.value(of: .maximum), $0.samples.value(of: .minimum)] } == [[7, 5]])
  }

  @Test func namesBelongToOneNamespace() {
    let name = [MetricDimension(name: "FunctionName", value: "hello")]
    #expect(TrafficMetric.find("Errors", name, in: "AWS/Lambda")?.series == hello)
    #expect(TrafficMetric.find("Errors", [], in: "AWS/Lambda")?.series == .allFunctions)
    #expect(TrafficMetric.find("Errors", name + [MetricDimension(name: "Resource", value: "hello:1")], in: "AWS/Lambda") == nil)
    #expect(TrafficMetric.find("Errors", name, in: "AWS/ApiGateway") == nil)
    #expect(TrafficMetric.find("Count", name, in: "AWS/Lambda") == nil)
  }

  @Test func olderNodesAreToldNothingOfFunctions() {
    let shop = TrafficSeries(kind: .http, api: "hello")
    var book = TrafficBook(origin: TrafficOrigin(node: 1, life: 1))
    for series in [shop, hello, .allFunctions] { book.count(TrafficCount(), of: series, in: 10) }
    let answer = book.changes(since: 0).withoutFunctions
    #expect(answer.series.map(\.series) == [shop] && answer.minutes.map(\.key.series) == [shop.number] && answer.serial == book.serial)
  }
}
