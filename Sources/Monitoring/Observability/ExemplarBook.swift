// Stores a traced request for each bucket of the latency histogram, as a Prometheus exemplar.
import Proxy
import Runtime

public final class ExemplarBook: Sendable {
  private static let ladder = HistogramLadder.latency
  private static let layout = HistogramLayout()

  private final class Page: Sendable { let exemplars = Locked<[MetricExemplar?]>([]) }

  /// Of each worker, so that none waits for another.
  private let pages: [Page]

  public init(workers: Int) { pages = (0..<workers).map { _ in Page() } }

  /// Takes the place of whatever stood for the bucket.
  func note(_ x: ExchangeRef, at time: WallTime, _ worker: Int) {
    guard worker < pages.count else { return }
    let micros = x.elapsed / 1000
    let exemplar = MetricExemplar(labels: ["trace_id": x.traceIDText], value: micros, time: time)
    let highest = ExemplarBook.layout.highestEquivalent(micros)
    let bucket = ExemplarBook.ladder.bounds.firstIndex { highest <= $0 } ?? ExemplarBook.ladder.bounds.count
    pages[worker].exemplars.withLock { page in
      if page.isEmpty { page = Array(repeating: nil, count: ExemplarBook.ladder.bounds.count + 1) }
      page[bucket] = exemplar
    }
  }

  /// The latest of each bucket.
  public var latest: [MetricExemplar?] {
    pages.reduce(into: []) { latest, page in
      let exemplars = page.exemplars.withLock { $0 }
      if latest.isEmpty { return latest = exemplars }
      for (i, exemplar) in exemplars.enumerated() where (exemplar?.time ?? .zero) > (latest[i]?.time ?? .zero) { latest[i] = exemplar }
    }
  }
}
