// Owns: the cases of what is left of the cache's service at its end.
import Proxy
import Runtime
import Testing

@testable import Gateway

@Suite struct CacheServiceTests {
  private func service() -> CacheService {
    CacheService(CacheOptions(memoryBytes: 4 << 20, seed: (1, 2)), workers: 1, metrics: CacheMetrics(MetricRegistry()))
  }

  /// A worker for `service` that has had one turn, in which it did `work`, and has ended.
  private func endedWorker(_ service: CacheService, _ work: @escaping @Sendable (Worker) -> Void) throws -> Worker {
    let cells = MetricCells()
    defer { cells.deallocate() }
    let worker = try Worker(WorkerOptions(index: 0, count: 1, seed: 1, cells: cells, metrics: EngineMetrics(MetricRegistry())))
    service.attach(worker)
    worker.post(work)
    worker.post { $0.stop() }
    worker.run()
    return worker
  }

  @Test func aQuestionThatIsStillAwaitedDoesNotKeepIt() throws {
    weak var seen: CacheService?
    do {
      let service = service()
      seen = service
      _ = try endedWorker(service) { worker in
        let key = QuestionTable<CacheRequest>.Key(key: [1], definitions: 2, keyHash: 3)
        service.part(of: worker).tickets.add(QuestionTicket(service: service, key: key, number: 1), worker)
      }
      service.close()
    }
    #expect(seen == nil)
  }

  @Test func whatIsPostedToAWorkerThatHasEndedDoesNotKeepIt() throws {
    weak var seen: CacheService?
    do {
      let service = service()
      seen = service
      _ = try endedWorker(service) { _ in }
      #expect(service.copies.sender.onWorker { _ in service.close() })
      service.close()
    }
    #expect(seen == nil)
  }
}
