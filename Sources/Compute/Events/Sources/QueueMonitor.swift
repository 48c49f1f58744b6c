// Starts the poller of a queue, under a lease if it needs one, and reads the queue's backlog.
import APIModel
import Catalog
import Runtime

/// The queue hides a received message from other pollers and locks its FIFO group, so every node polls without a lease. Only a limit
/// for the whole cluster needs one.
struct QueueMonitor: Sendable {
  private static let backlogInterval: Duration = .seconds(15)

  let client: QueueClient

  private var source: RunningSource { client.source }

  func start() {
    if source.trigger.isLimited { balance(SourceLeases(source)) } else { QueuePoller(client, lease: nil).start() }
    if source.trigger.mapping != nil { checkVisibility() }
    readBacklog()
  }

  private func balance(_ leases: SourceLeases) {
    guard !source.signal.isStopped else { return }
    SourceThreads.blocking {
      let parts: [String] = (try? source.capacity()) == nil ? [] : ["queue"]
      try leases.balance(parts, start: { _, lease, done in poll(under: lease, then: done) })
      _ = try source.capacity()
    } then: { (result: Result<Void, any Error>) in
      source.attempt("leases", result.get)
      source.signal.after(.seconds(1)) { balance(leases) }
    }
  }

  private func poll(under lease: SourceLease, then done: @escaping Step) {
    let poller: QueuePoller = QueuePoller(client, lease: lease)
    poller.start()
    poller.onEnd {
      source.status.withLock { status in
        status.problems = [:]
        status.stalls = SourceStalls()
      }
      done()
    }
  }

  private func readBacklog() {
    guard !source.signal.isStopped else { return }
    client.attribute("ApproximateNumberOfMessages") { backlog in
      source.status.withLock { $0.backlog = backlog }
      source.signal.after(QueueMonitor.backlogInterval) { readBacklog() }
    }
  }

  /// Lambda refuses such a mapping.
  private func checkVisibility() {
    client.attribute("VisibilityTimeout") { seconds in
      guard let seconds, let version = source.catalogFunction?.version(source.trigger.qualifier ?? CatalogFunction.latest),
        version.definition.timeoutMilliseconds / 1_000 > seconds
      else { return }
      source.host.warn(
        "the queue's visibility timeout of \(seconds) s is below the function's timeout, so a slow call's messages are delivered again",
        about: source.trigger)
    }
  }
}
