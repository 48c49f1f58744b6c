import APIModel
import Foundation
import Gateway
import Runtime
import Testing

@testable import Metrics
@testable import Node
@testable import Observability
@testable import Telemetry

@Suite("history that is copied between nodes")
struct HistoryBatchTests {
  private let shop = TrafficSeries(kind: .http, api: "shop")

  private func record(_ minute: UInt32, _ requests: UInt64) -> TrafficMinute {
    var count = TrafficCount()
    count.requests = requests
    return TrafficMinute(key: MinuteKey(series: shop.number, minute: minute, origin: TrafficOrigin(node: 1, life: 1)), count: count)
  }

  @Test func theBetterCopyWinsAndNothingCountsTwice() {
    let folder = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
    defer { try? FileManager.default.removeItem(at: folder) }
    let store = TrafficStore(data: folder.path, log: NodeLog(level: .error))
    defer { store.close() }
    #expect(store.save([], [record(61, 1), record(121, 9), record(181, 2), record(241, 5), record(242, 1)]))
    store.rollUp(before: 180, of: [shop.number])
    let batch = HistoryBatch(
      series: [KnownSeries(series: shop, lastMinute: 243)],
      minutes: [record(61, 1), record(62, 3), record(121, 4), record(241, 4), record(242, 2), record(243, 1)],
      hours: [record(0, 7), record(180, 6)])
    #expect(HistoryBatch(batch.bytes) == batch)
    #expect(HistoryBatch(Array(batch.bytes.dropLast())) == nil && HistoryBatch(TrafficAnswer().bytes) == nil)
    for _ in 0..<2 { #expect(store.merge(batch)) }
    #expect(store.oldestMinute(of: shop.number) == 0)
    store.rollUp(before: 300, of: [shop.number])
    let hours = store.counts(by: .hour, of: [shop.number], from: 0, through: 300)
    #expect(hours == [record(0, 7), record(60, 4), record(120, 9), record(180, 6), record(240, 8)])
  }

  @Test func onlyMissingCopiesAreSentAndPartialOnesAreCompletedFirst() {
    let hour = record(60, 0).key
    func receivers(_ held: [UInt64]) -> [UInt64] {
      let peers = Dictionary(uniqueKeysWithValues: held.enumerated().map { (UInt64($0), [hour: $1]) })
      return HistoryBatch.gaps(own: [hour: 5], peers: peers, copies: 2).keys.sorted()
    }
    #expect(receivers([5, 0, 6, 0]) == [])
    #expect(receivers([5, 0, 0, 4]) == [3])
    #expect(receivers([0, 0, 0, 0]).count == 2)
    #expect(receivers([0]) == [0])
  }
}
