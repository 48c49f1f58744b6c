// What one worker has of the cache for itself: its way into the tiers, what it asks other nodes, and what it is asked for most.
import Cache
import Proxy
import Runtime
import Synchronization

/// One worker's part.
///
/// SAFETY: `lines` lives as long as this, and is bounded where it is written; `limit` is the pulse's, which outlives every worker.
final class CacheWorker: TurnObserver {
  let reader: MemoryReader
  /// Where a request's key is written.
  var key: [UInt8] = []
  /// Reads bodies on disk; nil where there are none.
  let pages: DiskPageReader?
  /// What is read there so often that it is better had in RAM.
  var hotOnDisk = HotKeys()
  /// What is asked for most, for operators; every so many hits one is noted.
  let top = Locked(TopKeys())
  private var hits: UInt32 = 0
  /// A hit that is to be noted there when its answer has left, which would wait for it long enough to show in the tail.
  private var sampledHash: UInt64?
  private var sampledKey: [UInt8] = []
  /// Whom this worker asks.
  var load = AskedLoad()
  var hot = HotKeys()
  /// What this worker asks other nodes, and who waits to ask the same.
  var questions = QuestionTable<CacheRequest>()
  /// Questions that keep others waiting.
  let tickets = WorkerDelay<QuestionTicket>(QuestionTicket.patience) { $0.release($1, isShared: true) }
  /// Questions whose answer is due.
  let awaited = WorkerDelay<any PeerAwaited>(CacheRequest.patience) { question, _ in question.patienceEnds() }
  /// Keys of which a copy is on its way, for a moment's use.
  var borrowing: Set<[UInt8]> = []
  static let borrowingMax = 64
  /// Where the lines of a hit are written.
  let lines: UnsafeMutablePointer<UInt8>

  /// Up to when what is stored may be used (`CachePulse.limit`).
  private let limit: UnsafeMutablePointer<Atomic<Int64>>

  init(_ memory: MemoryTier, _ pulse: CachePulse, _ pages: DiskPageReader? = nil) {
    self.pages = pages
    limit = pulse.limit
    guard let reader = memory.makeReader() else { preconditionFailure("more workers than the RAM tier has readers") }
    self.reader = reader
    lines = .allocate(capacity: 512)
  }

  deinit { lines.deallocate() }

  /// What is stored under `key` has answered a request.
  @inline(__always) func noteHit(_ service: CacheService) {
    hits &+= 1
    if hits % TopKeys.sampling == 0 || hits < TopKeys.wholeMax { sample(service) }
  }

  @inline(never)
  private func sample(_ service: CacheService) {
    noteSample()
    sampledHash = key.withUnsafeBytes { service.hash($0).high }
    sampledKey += key
  }

  @inline(__always) private func noteSample() {
    guard let hash = sampledHash.take() else { return }
    top.withLock { $0.note(hash) { sampledKey } }
    sampledKey.removeAll(keepingCapacity: true)
  }

  /// As `CachePulse.allows`.
  @inline(__always) func isAllowed(_ wall: Int64) -> Bool { wall < limit.pointee.load(ordering: .acquiring) }

  /// Lets go of the requests that were still waited for when the worker ended: they hold on to the service, and it to this.
  func close() {
    questions = QuestionTable()
    tickets.clear()
    awaited.clear()
  }

  override func turnBegins() { reader.enter() }
  override func turnEnds() {
    reader.leave()
    pages?.letGo()
    noteSample()
  }
}
