// Holds back messages and outcomes until the writes before them are done. One batch is written at a time; what accumulates meanwhile
// becomes the next batch, so concurrent changes share a sync.

/// What the caller of a `ReplicatedStore` has to do, in order.
public enum StoreEffect: Equatable, Sendable {
  /// Write the batch, and then call `didWrite`.
  case write(StorageBatch)
  /// Send the bytes to that node's `receive`. They may be dropped, for example if the link is down or its queue is full.
  case send([UInt8], to: ReplicaID)
  /// Each request gets exactly one outcome.
  case finished(StoreRequestID, RequestOutcome)
  /// The storage now shows new versions of these records, or their deletion.
  case changed([RecordKey])
  /// A snapshot has replaced all records in the storage.
  case replaced
  /// For the node's log.
  case warning(String)
}

struct WriteQueue {
  private static let retryDelay: Milliseconds = 500

  /// Collects the writes for the next batch.
  var next: StorageBatch = StorageBatch()
  private var heldForNext: [StoreEffect] = []
  private var current: (batch: StorageBatch, held: [StoreEffect])?
  private var retryTime: Milliseconds?
  /// From a failed write until it has been repeated with success.
  private(set) var isFailing: Bool = false

  mutating func hold(_ effect: StoreEffect) { heldForNext.append(effect) }

  /// The effects that are due: held ones that wait for no write, or the next write.
  mutating func advance(now: Milliseconds) -> [StoreEffect] {
    if let batch = current?.batch {
      guard let time = retryTime, now >= time else { return [] }
      retryTime = nil
      return [.write(batch)]
    }
    defer { (next, heldForNext) = (StorageBatch(), []) }
    guard !next.operations.isEmpty else { return heldForNext }
    current = (next, heldForNext)
    return [.write(next)]
  }

  /// - Returns: the effects that waited for the write.
  mutating func didWrite(succeeded: Bool, now: Milliseconds) -> [StoreEffect] {
    guard let held = current?.held, retryTime == nil else { preconditionFailure("no write is in progress") }
    isFailing = !succeeded
    if succeeded { current = nil } else { retryTime = now + WriteQueue.retryDelay }
    return succeeded ? held : []
  }
}
