// Follows the shards of a stream, and starts a reader for each one whose lease this node gets.
import APIModel
import Runtime

final class StreamPoller: Sendable {
  private struct Listing {
    var shards: [StreamShard] = []
    var finished: Set<String> = []
    var due: MonotonicTime = .zero
    var startTime: Double?
  }

  let source: RunningSource
  let mapping: EventSourceMapping
  let client: SourceClient
  let checkpoints: CheckpointStore
  private let leases: SourceLeases

  init(_ source: RunningSource, mapping: EventSourceMapping) {
    (self.source, self.mapping, leases) = (source, mapping, SourceLeases(source))
    (client, checkpoints) = (SourceClient(mapping.source, for: source), CheckpointStore(source))
  }

  /// Returns when the source is stopped.
  func run() {
    var listing: Listing = Listing()
    repeat {
      if SystemTime().monotonic() >= listing.due { source.attempt("listing") { try list(&listing) } }
      source.attempt("leases") { try balance(&listing) }
    } while (try? source.signal.pause(.seconds(1))) != nil
    leases.stop()
  }

  private func list(_ listing: inout Listing) throws {
    listing.due = SystemTime().monotonic() + .seconds(5)
    let shards: [StreamShard] = try client.shards()
    if client.isAWS { listing.due += .seconds(25) }
    (listing.shards, listing.finished) = (shards, listing.finished.intersection(shards.map(\.id)))
    if !shards.isEmpty { try checkpoints.prune(keeping: shards) }
  }

  private func balance(_ listing: inout Listing) throws {
    listing.startTime = try listing.startTime ?? checkpoints.startTime(proposing: source.startTime)
    for shard in listing.shards where try !listing.finished.contains(shard.id) && checkpoints.read(shard.id).isFinished {
      listing.finished.insert(shard.id)
      listing.due = .zero
    }
    do { _ = try source.capacity() } catch {
      leases.stop()
      throw error
    }
    let start: Double? = mapping.startingPosition == .latest ? listing.startTime : mapping.startingTime
    try leases.balance(StreamShard.readable(listing.shards, finished: listing.finished)) { [self] shard, lease in
      var reader: ShardReader = ShardReader(ShardDelivery(stream: self, shard: shard, lease: lease), startTime: start)
      reader.run()
    }
  }
}
