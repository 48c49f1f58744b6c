// Deletes unused uploads in the background. The leader does it for the whole cluster.
import Dispatch
import Records
import Runtime

public final class BlobCollector: Sendable {
  private static let interval: DispatchTimeInterval = .seconds(10)

  private let store: RecordStore
  private let queue: DispatchQueue = DispatchQueue(label: "blob-collector")
  private let mayHaveGarbage: Locked<Bool> = Locked(true)

  public init(_ store: RecordStore) { self.store = store }

  public func start() {
    store.observe(prefixes: BlobStore.ownerPrefixes + [UploadManifest.prefix]) { [weak self] _, done in
      self?.mayHaveGarbage.withLock { $0 = true }
      done()
    }
    schedule()
  }

  private func schedule() {
    queue.asyncAfter(deadline: .now() + BlobCollector.interval) { [weak self] in
      guard let self, !store.isClosed else { return }
      if store.replica.records.isReplicated, store.replica.isLeader, mayHaveGarbage.withLock({ exchange(&$0, with: false) }),
        (try? BlobStore(store).collectGarbage()) != false
      {
        mayHaveGarbage.withLock { $0 = true }
      }
      schedule()
    }
  }
}
