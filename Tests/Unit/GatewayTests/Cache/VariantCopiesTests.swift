// Owns: the cases of variants that come from other nodes.
import Cache
import Proxy
import Runtime
import Testing

@testable import Gateway

@Suite struct VariantCopiesTests {
  private let service = CacheService(
    CacheOptions(memoryBytes: 4 << 20, seed: (1, 2)), workers: 1, metrics: CacheMetrics(MetricRegistry()))
  private let key = CacheKey(scheme: .http, authority: Array("a".utf8), path: Array("/x".utf8), query: []).bytes
  private let names = [Array("x-kind".utf8)]
  private let text = Array("HTTP/1.1 200 OK\r\nVary: X-Kind\r\n".utf8)

  /// Does something in a turn of a worker, on a node that owns every key.
  private func inTurn(_ work: @escaping @Sendable (Worker) -> Void) throws {
    let cells = MetricCells()
    defer { cells.deallocate() }
    let worker = try Worker(WorkerOptions(index: 0, count: 1, seed: 1, cells: cells, metrics: EngineMetrics(MetricRegistry())))
    service.attach(worker)
    service.place(on: CachePlacement([CacheMember(name: "me", node: 9, weight: 1, endpoint: nil)], me: 9))
    worker.post(work)
    worker.post { $0.stop() }
    worker.run()
    service.close()
  }

  private func anotherIndex() -> VariantIndex {
    var index = VariantIndex.fresh()
    index.put(names)
    return index
  }

  private func values(_ kind: String) -> [UInt8] { Variance.key(names, HeadFields(startLine: "GET /x HTTP/1.1", [("X-Kind", kind)])) }

  /// - Parameter later: milliseconds from now at which it was fetched, by the other node's clock.
  private func copy(_ kind: String, _ body: String, of index: VariantIndex, later: Int64 = 0, _ worker: Worker) -> CopyOutcome {
    let (now, then) = (service.now, service.now + later)
    let record = CopyRecord(
      status: 200, edition: 1, terms: CacheTerms(requestTime: then, responseTime: then, freshFor: 1_000), now: max(now, then), head: text,
      index: index.encoded, body: Array(body.utf8))
    return service.keep(record, key, variant: index.key(of: [], values(kind)), askedAt: now, worker)
  }

  private func store(_ kind: String, _ body: String) {
    let terms = CacheTerms(requestTime: service.now, responseTime: service.now, freshFor: 1_000)
    let head = Fill.Head(status: 200, text: text, terms: terms, length: nil, variance: .fields(names), variant: values(kind))
    service.store(key, head, [FillPiece(Array(body.utf8))], since: service.purgePosition)
  }

  private func found(_ kind: String, _ worker: Worker) -> String? {
    service.knownIndex(key).flatMap { service.peek($0.key(of: key, values(kind)), worker) }.map { String(decoding: $0.body, as: UTF8.self) }
  }

  @Test func aCopyFromANodeThatHasNotHeardYetBringsNoForgottenVariantBack() throws {
    try inTurn { worker in
      let index = anotherIndex()
      #expect(copy("one", "old", of: index, worker) == .kept)
      #expect(found("one", worker) == "old")
      service.forget(key)
      #expect(copy("two", "new", of: index, later: 60_000, worker) == .kept)
      #expect(found("two", worker) == "new")
      #expect(found("one", worker) == nil)
    }
  }

  @Test func aVariantThatWasForgottenIsGivenToNobody() throws {
    try inTurn { worker in
      store("one", "old")
      let variant = service.knownIndex(key)?.key(of: [], values("one")) ?? []
      #expect(service.record(key, variant: variant, worker)?.body == Array("old".utf8))
      service.forget(key)
      store("two", "new")
      #expect(service.record(key, variant: variant, worker) == nil)
    }
  }

  @Test func whatIsHandedOverStandsBesideWhatItsNewOwnerHasFetched() throws {
    try inTurn { worker in
      store("one", "new")
      let index = anotherIndex()
      for kind in ["one", "two"] { #expect(copy(kind, "old", of: index, later: -60_000, worker) == .kept) }
      #expect(found("one", worker) == "new")
      #expect(found("two", worker) == "old")
    }
  }

  @Test func aVariantThatAnotherNodeCallsStaleGoesAloneAndItsCopyIsTooLate() throws {
    try inTurn { worker in
      let index = anotherIndex()
      for kind in ["one", "two"] { #expect(copy(kind, "old", of: index, worker) == .kept) }
      service.forget(key, variant: index.key(of: [], values("one")))
      #expect(copy("one", "old", of: anotherIndex(), later: -1_000, worker) == .overtaken)
      #expect(found("one", worker) == nil)
      #expect(found("two", worker) == "old")
    }
  }
}
