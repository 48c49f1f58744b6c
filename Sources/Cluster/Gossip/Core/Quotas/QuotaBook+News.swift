// What each member has yet to hear of quotas, told until it says that it has: changes are numbered, and each member acknowledges up to
// which number it has all of them. Nothing is ever given up, for a quota lasts for weeks.
import Runtime

extension QuotaBook {
  /// A change of a row; void when the row has changed again since.
  struct Change: Sendable {
    var version: UInt64
    var slot: Int
    var row: Int
  }

  /// Another member as this node tells it.
  struct Peer: Sendable {
    var member: CounterMember
    /// Up to here it has heard all; up to there it was told.
    var heard: UInt64 = 0
    var told: UInt64 = 0
    /// When it was told the first of what it has not acknowledged.
    var toldAt: UInt64 = 0
    /// Up to here it is told also what others have counted: what was known here before it came.
    var whole: UInt64
    /// Of its own changes: up to here this node has heard all.
    var seen: UInt64 = 0
  }

  static let bodyBytesMax = 1_200
  /// Nanoseconds after which what was not acknowledged is told again.
  static let tellAgainAfter: UInt64 = 100_000_000
  /// Bodies for one member at a time.
  static let bodiesAtOnce = 16

  mutating func noteChange(_ slot: Int, _ row: Int) {
    version += 1
    entries[slot].rows[row].version = version
    changes.append(Change(version: version, slot: slot, row: row))
    if changes.count > 1024 && changes.count > 4 * index.count * (peers.count + 1) { changes = changes.filter(isCurrent) }
    tellAt = min(tellAt, peers.isEmpty ? .max : 0)
  }

  private func isCurrent(_ change: Change) -> Bool {
    let rows = entries[change.slot].rows
    return change.row < rows.count && rows[change.row].version == change.version
  }

  /// Whether some member has all that was told: should this node go, that one tells the others.
  var isSpread: Bool { peers.isEmpty || peers.contains { $0.heard == version } }

  /// Takes a list of the other members that live.
  public mutating func setMembers(_ list: [CounterMember]) {
    let gone = peers.filter { peer in !list.contains { $0.id == peer.member.id } }
    peers = list.map { member in
      if let known = peers.first(where: { $0.member.id == member.id && $0.member.generation == member.generation }) { return known }
      return Peer(member: member, whole: version)
    }
    // What a member told some before it went, all are to know.
    for peer in gone {
      for slot in entries.indices {
        if let row = entries[slot].rows.firstIndex(where: { $0.member == peer.member.id && $0.used > 0 }) { noteChange(slot, row) }
      }
    }
    if peers.isEmpty { (tellAt, changes) = (.max, changes.filter(isCurrent)) } else { tellAt = 0 }
  }

  /// What is to be told to whom now; `tellAt` then says when to come again.
  public mutating func advance(now: UInt64) -> [(to: MemberID, body: [UInt8])] {
    for slot in untold where entries[slot].isUntold {
      entries[slot].isUntold = false
      noteChange(slot, 0)
    }
    untold.removeAll(keepingCapacity: true)
    tellAt = .max
    var bodies: [(to: MemberID, body: [UInt8])] = []
    for peer in peers.indices {
      if peers[peer].heard < peers[peer].told && now >= peers[peer].toldAt + QuotaBook.tellAgainAfter {
        peers[peer].told = peers[peer].heard
      }
      tell(peer, now, &bodies)
      if peers[peer].heard < version { tellAt = min(tellAt, max(peers[peer].toldAt, now) + QuotaBook.tellAgainAfter) }
    }
    return bodies
  }

  private mutating func tell(_ peer: Int, _ now: UInt64, _ bodies: inout [(to: MemberID, body: [UInt8])]) {
    var at = firstChange(after: peers[peer].told)
    for _ in 0..<QuotaBook.bodiesAtOnce where peers[peer].told < version {
      if peers[peer].told == peers[peer].heard { peers[peer].toldAt = now }
      var writer = ByteWriter(limit: QuotaBook.bodyBytesMax)
      var facts = ByteWriter(limit: QuotaBook.bodyBytesMax - 20)
      let from = peers[peer].told
      while at < changes.count && facts.room >= QuotaFact.bytesMax {
        let change = changes[at]
        if isCurrent(change) && concerns(change, peers[peer]) { fact(change.slot, change.row).encode(into: &facts) }
        peers[peer].told = change.version
        at += 1
      }
      if at == changes.count { peers[peer].told = version }
      writer.writeVarint(from)
      writer.writeVarint(peers[peer].told)
      writer.write(bytes: facts.bytes)
      bodies.append((peers[peer].member.id, writer.bytes))
    }
  }

  /// Members tell of themselves. What they said to this node others hear only if they came later, or if that one is gone.
  private func concerns(_ change: Change, _ peer: Peer) -> Bool {
    let member = entries[change.slot].rows[change.row].member
    return member == me || change.version <= peer.whole || !peers.contains { $0.member.id == member }
  }

  /// The changes are in the order of their versions.
  private func firstChange(after version: UInt64) -> Int {
    var (low, high) = (0, changes.count)
    while low < high {
      let middle = (low + high) / 2
      if changes[middle].version <= version { low = middle + 1 } else { high = middle }
    }
    return low
  }

  /// Takes what a member told.
  /// - Returns: up to where all of its changes have come, for it to hear; nil for a stranger.
  /// - Throws: when it is no news of quotas; what came before the fault counts.
  public mutating func receive(
    _ body: UnsafeRawBufferPointer, from sender: CounterMember, now: UInt64
  ) throws(ByteReadError) -> UInt64? {
    var reader = ByteReader(body)
    let (from, to) = (try reader.readVarint(), try reader.readVarint())
    while !reader.isAtEnd { merge(try QuotaFact(from: &reader), now: now) }
    guard let peer = peers.firstIndex(where: { $0.member.id == sender.id && $0.member.generation == sender.generation }) else { return nil }
    if from <= peers[peer].seen { peers[peer].seen = max(peers[peer].seen, to) }
    return peers[peer].seen
  }

  /// A member has heard all changes up to a number.
  public mutating func acknowledged(_ version: UInt64, by sender: CounterMember) {
    guard let peer = peers.firstIndex(where: { $0.member.id == sender.id && $0.member.generation == sender.generation }) else { return }
    // One that this node took for dead meanwhile has heard more than it was told since.
    let version = min(version, peers[peer].told)
    // Who took this node for dead meanwhile has forgotten up to where it had heard.
    if version < peers[peer].heard { peers[peer].told = version }
    peers[peer].heard = version
    if peers[peer].told < self.version { tellAt = 0 }
  }
}
