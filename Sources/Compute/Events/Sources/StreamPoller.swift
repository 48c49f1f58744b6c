// Follows the shards of a stream, and starts a reader for each one whose lease this node gets.
import APIModel
import Catalog
import Runtime

// SAFETY: only the chain of `tick` uses the variables.
final class StreamPoller: @unchecked Sendable {
  /// For a second after the start or after a closed shard has become readable, so that a line of short shards passes quickly.
  private static let shortTick: Duration = .milliseconds(50)

  let source: RunningSource
  let mapping: EventSourceMapping
  let client: StreamClient
  let checkpoints: CheckpointStore
  private let leases: SourceLeases
  private let lister: ShardLister
  private let newListing: Locked<[StreamShard]?> = Locked(nil)
  private let closed: Locked<Set<String>> = Locked([])
  private var shards: [StreamShard] = []
  private var finished: Set<String> = []
  private var readable: Set<String> = []
  private var firstRun: Double?
  private var shortTicksEnd: MonotonicTime = SystemTime().monotonic() + .seconds(1)

  init(_ source: RunningSource, mapping: EventSourceMapping) {
    self.source = source
    self.mapping = mapping
    leases = SourceLeases(source)
    client = StreamClient(transport: SourceClient(mapping.source, for: source))
    checkpoints = CheckpointStore(source)
    lister = ShardLister(source, client: client)
  }

  var roleARN: String {
    "arn:aws:iam::\(source.host.account):role/\(source.catalogFunction?.current.definition.role?.name ?? source.function.name)"
  }

  func isClosed(_ shard: String) -> Bool { closed.withLock { $0.contains(shard) } }

  /// Polling goes on until the source is stopped.
  func start() {
    lister.list { [self] shards in newListing.withLock { $0 = shards } }
    tick()
  }

  private func tick() {
    guard !source.signal.isStopped else { return leases.stop() }
    SourceThreads.blocking({ try self.balance() }) { [self] result in
      _ = source.attempt("leases") { try result.get() }
      source.signal.after(SystemTime().monotonic() < shortTicksEnd ? StreamPoller.shortTick : .seconds(1)) { self.tick() }
    }
  }

  private func balance() throws {
    firstRun = try firstRun ?? checkpoints.startTime(proposing: source.startTime)
    let start: Double? = mapping.startingPosition == .latest ? firstRun : mapping.startingTime
    if let listing = newListing.withLock({ $0.take() }) { try adopt(listing, start: start) }
    try findFinished()
    do { _ = try source.capacity() } catch {
      leases.stop()
      throw error
    }
    let wanted: [String] = StreamShard.readable(shards, finished: finished)
    if wanted.contains(where: { !readable.contains($0) && isClosed($0) }) { shortTicksEnd = SystemTime().monotonic() + .seconds(1) }
    readable = Set(wanted)
    try leases.balance(
      wanted, start: { shard, lease, done in ShardReader(self, shard: shard, lease: lease, startTime: start, done: done).start() })
  }

  private func adopt(_ listing: [StreamShard], start: Double?) throws {
    let ids: Set<String> = Set(listing.map(\.id))
    for shard in readable.subtracting(ids) where try !checkpoints.read(shard).isFinished {
      source.host.warn("\(Shown.text(shard)) has left the stream; any records that were not processed are lost", about: source.trigger)
    }
    shards = listing
    finished.formIntersection(ids)
    readable.formIntersection(ids)
    closed.withLock { $0 = Set(listing.filter(\.isClosed).map(\.id)) }
    if let start {
      // A shard with a checkpoint was still open at the start, whatever its children's ids say.
      let history: Set<String> = StreamShard.closed(before: start, among: listing).subtracting(finished)
      finished.formUnion(try history.filter { try checkpoints.read($0) == ShardCheckpoint() })
    }
    if !listing.isEmpty { try checkpoints.prune(keeping: listing) }
  }

  private func findFinished() throws {
    for shard in shards where try !finished.contains(shard.id) && checkpoints.read(shard.id).isFinished {
      finished.insert(shard.id)
      // The listing is older than the shard's end, so it lacks the children.
      if !shard.isClosed { lister.refresh() }
    }
  }
}
