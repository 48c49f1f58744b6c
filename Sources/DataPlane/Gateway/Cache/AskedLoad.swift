// Which other nodes a worker has asked how often of late, and which of them were slow: consistent hashing with bounded loads (Mirrokni,
// Thorup and Zadimoghaddam, SODA 2018), by what the asking worker itself has seen. Pure.

/// The questions of one worker in a window of time.
struct AskedLoad {
  /// A node is asked too often beyond this multiple of its share, which is by weight among the other nodes.
  static let bound = 1.25
  /// Questions in a window before anybody's share is looked at: of fewer the peak says nothing.
  static let countMin = 256
  static let windowMilliseconds: Int64 = 1_000
  static let slowMilliseconds: Int64 = 1_000

  private var counts: [UInt64: Int] = [:]
  /// Those of the window before count half.
  private var before: [UInt64: Int] = [:]
  private var sum = 0
  private var begun: Int64 = -1 << 62
  private var slow: [UInt64: Int64] = [:]
  /// Those that cannot be reached, though they live.
  private var lost: [UInt64: Int64] = [:]
  static let lostMilliseconds: Int64 = 5_000

  /// A node is asked for something; this one itself where it stands in for an owner.
  mutating func note(_ member: CacheMember, now: Int64) {
    if begun > now || now &- begun >= AskedLoad.windowMilliseconds {
      let isNext = begun <= now && now &- begun < 2 * AskedLoad.windowMilliseconds
      before = isNext ? counts : [:]
      counts = [:]
      begun = now
      sum = before.values.reduce(0, +) / 2
    }
    counts[member.node, default: 0] += 1
    sum += 1
  }

  /// Whether the owner of a key has been asked too often, and its replica has not.
  /// - Parameters:
  ///   - ranked: the nodes that come first for the key.
  ///   - weight: of all nodes but this one.
  func isOver(_ ranked: [CacheMember], among weight: Double) -> Bool {
    func isOver(_ member: CacheMember) -> Bool {
      let load = counts[member.node, default: 0] + before[member.node, default: 0] / 2
      return Double(load) * weight > AskedLoad.bound * Double(sum) * member.weight
    }
    return sum >= AskedLoad.countMin && ranked.count > 1 && isOver(ranked[0]) && (ranked[1].endpoint == nil || !isOver(ranked[1]))
  }

  /// An endpoint has not answered in time.
  mutating func noteSlow(_ endpoint: UInt64, now: Int64) {
    if slow.count >= 64 { slow.removeAll() }
    slow[endpoint] = now &+ AskedLoad.slowMilliseconds
  }

  /// An endpoint could not be reached in time: others stand in for it for a while.
  mutating func noteLost(_ endpoint: UInt64, now: Int64) {
    if lost.count >= 64 { lost.removeAll() }
    lost[endpoint] = now &+ AskedLoad.lostMilliseconds
  }

  func isLost(_ endpoint: UInt64, now: Int64) -> Bool {
    guard !lost.isEmpty, let until = lost[endpoint] else { return false }
    return now < until && until &- now <= AskedLoad.lostMilliseconds
  }

  func isSlow(_ endpoint: UInt64, now: Int64) -> Bool {
    guard !slow.isEmpty, let until = slow[endpoint] else { return false }
    return now < until && until &- now <= AskedLoad.slowMilliseconds
  }
}
