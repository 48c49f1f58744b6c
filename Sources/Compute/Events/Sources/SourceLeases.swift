// Runs each part of a source, such as a shard, on the one node that holds its lease.
import APIModel
import Records
import Runtime

/// A lease as its holder uses it.
final class SourceLease: Sendable {
  /// Well below the ten seconds after which another node may take over.
  private static let confirmationLifetime: Duration = .seconds(2)

  let signal: StopSignal
  private let held: HeldLease
  private let replica: RecordReplica
  private let confirmed: Locked<MonotonicTime?> = Locked(nil)

  fileprivate init(_ held: HeldLease, of source: RunningSource) {
    (self.held, replica, signal) = (held, source.environment.replica, StopSignal(parent: source.signal))
  }

  /// Throws on a node that was paused or is cut off, so that it calls no function while its successor does.
  func confirm() throws {
    let now: MonotonicTime = SystemTime().monotonic()
    if isConfirmed { return }
    try replica.requireCurrent()
    _ = try draft()
    confirmed.withLock { $0 = now }
  }

  func confirm(then completion: @escaping Completion<Void>) {
    if isConfirmed { return SourceThreads.steps.run { completion(.success(())) } }
    SourceThreads.blocking({ try self.confirm() }, then: completion)
  }

  private var isConfirmed: Bool {
    confirmed.withLock { $0 }.map { SystemTime().monotonic() - $0 < SourceLease.confirmationLifetime } ?? false
  }

  /// Stores a record if the lease is still held.
  func write(_ key: String, _ value: JSONValue) throws {
    let (draft, now): (RecordDraft, MonotonicTime) = (try draft(), SystemTime().monotonic())
    draft.write(key, value.serialized())
    guard try replica.commit(draft) != nil else { throw RecordError.leaseLost }
    confirmed.withLock { $0 = now }
  }

  /// Looks only at this node's records. A reader of an idle shard confirms nothing, and would go on reading beside its successor.
  fileprivate func stopIfLost() throws {
    do { _ = try draft() } catch is StopSignal.Stopped { return }
  }

  private func draft() throws -> RecordDraft {
    let draft: RecordDraft = try replica.draft()
    do { try draft.require(held) } catch {
      signal.stop()
      throw StopSignal.Stopped()
    }
    return draft
  }
}

final class SourceLeases: Sendable {
  /// Runs as a step. Call `done` once, when the part is finished or the lease's signal has stopped it.
  typealias Start = @Sendable (_ part: String, SourceLease, _ done: @escaping Step) -> Void

  private let source: RunningSource
  private let placements: Locked<[String: LeasePlacement]> = Locked([:])
  private let held: Locked<[String: SourceLease]> = Locked([:])

  init(_ source: RunningSource) { self.source = source }

  /// Takes and releases leases. It blocks. Call it about once a second, one call at a time.
  func balance(_ parts: [String], start: @escaping Start) throws {
    let (wanted, membership): (Set<String>, RecordMembership) = (Set(parts), source.host.membership)
    let running: [String: SourceLease] = held.withLock { $0 }
    for (part, lease) in running where !wanted.contains(part) { lease.signal.stop() }
    placements.withLock { $0 = $0.filter { wanted.contains($0.key) } }
    for part in parts where !source.signal.isStopped {
      var placement: LeasePlacement = placements.withLock { $0[part] } ?? LeasePlacement(lease: "source/\(source.trigger.id)/\(part)")
      defer { placements.withLock { [placement] in $0[part] = placement } }
      let now: MonotonicTime = SystemTime().monotonic()
      let isFree: Bool = source.environment.replica.records.summary(Lease.grantPrefix + placement.lease) == nil
      placement.observe(own: membership.own.name, peers: membership.peers.map(\.name), isFree: isFree, now: now)
      if let lease = running[part] {
        if placement.shouldRelease(now: now) { lease.signal.stop() } else { try lease.stopIfLost() }
      } else if placement.shouldClaim(now: now) {
        try claim(part, as: placement.lease, start: start)
      }
    }
  }

  func stop() { for lease in held.withLock({ $0 }).values { lease.signal.stop() } }

  private func claim(_ part: String, as name: String, start: @escaping Start) throws {
    let environment: SourceEnvironment = source.environment
    guard environment.leaseSlots.wait(timeout: .now()) == .success else {
      throw SourceError("this node reads \(SourceEnvironment.shardsMax) shards, which is its limit; add nodes")
    }
    var isStarted: Bool = false
    defer { if !isStarted { environment.leaseSlots.signal() } }
    guard let granted = try environment.replica.acquireLease(name) else { return }
    let lease: SourceLease = SourceLease(granted, of: source)
    held.withLock { $0[part] = lease }
    isStarted = true
    environment.busy.enter()
    let done: Step = { [self] in
      SourceThreads.blocking {
        granted.release()
      } then: { [self] _ in
        held.withLock { $0[part] = nil }
        environment.leaseSlots.signal()
        environment.busy.leave()
      }
    }
    SourceThreads.steps.run { start(part, lease, done) }
  }
}
