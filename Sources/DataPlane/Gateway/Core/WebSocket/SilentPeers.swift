// The peers that stopped responding recently, and whether their connections may still be open.

struct SilentPeers: Sendable {
  /// A node that returns within this time of being declared dead may keep its connections. Later, their backups' holder closes them.
  private static let returnNanoseconds: UInt64 = BackupLedger.silenceNanoseconds + 500_000_000
  /// A partition looks like the crash of most nodes. After this time, it is treated as one.
  private static let partitionNanoseconds: UInt64 = 60_000_000_000
  /// When a partition ends, the peers do not all reappear at once.
  private static let rejoinNanoseconds: UInt64 = 5_000_000_000

  private var silentAt: [UInt64: UInt64] = [:]
  private var cutOffUntil: UInt64 = 0
  /// An isolated node suspects its peers one by one, so in a large cluster the first is dead before most are missed.
  private var isLosingPeers: Bool = false

  /// Call it when a peer is suspected, and again when it is declared dead.
  mutating func note(_ peer: UInt64, now: UInt64) { silentAt[peer] = now }

  /// Call it every second.
  mutating func update(readyPeers: Set<UInt64>, now: UInt64) {
    silentAt = silentAt.filter { peer, time in
      now < time + (readyPeers.contains(peer) ? SilentPeers.returnNanoseconds : SilentPeers.partitionNanoseconds)
    }
    let missing: [UInt64] = silentAt.keys.filter { !readyPeers.contains($0) }
    isLosingPeers = missing.count { isExpectedBack($0, now: now) } > 1
    let isInMinority: Bool = missing.count > readyPeers.count + 1
    if isInMinority { cutOffUntil = now + SilentPeers.rejoinNanoseconds }
  }

  /// Whether commands for the peer's connections should wait for its return.
  func isExpectedBack(_ peer: UInt64, now: UInt64) -> Bool { silentAt[peer].map { now < $0 + SilentPeers.returnNanoseconds } ?? false }

  /// Whether this node has lost most of its cluster or may be about to. The nodes that it believes dead may then still serve.
  func isCutOff(now: UInt64) -> Bool { isLosingPeers || now < cutOffUntil }
}
