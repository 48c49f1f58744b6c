// Owns: which keys this node has lately said to be stale, for nodes that it did not know to be there then. Who has come, and how they are
// told, is the node's.
import Runtime

/// What has become stale in the last seconds. A node that comes, or comes back, stores from the moment that it knows the others; these hear
/// of it a little later, and have not told it what became stale in between.
public struct RecentKeys: Sendable {
  /// Milliseconds: more than it takes until everybody knows who has come.
  public static let reach: Int64 = 15_000

  private var said: [(key: [UInt8], at: Int64)] = []
  /// In `said`, where those begin that count; what lies before goes when it is half of all.
  private var first = 0
  private var bytes = 0
  /// When the last was said that is forgotten before its time.
  private var forgotten = Int64.min

  public init() {}

  /// - Parameter now: monotonic milliseconds.
  public mutating func note(_ key: [UInt8], now: Int64) {
    said.append((key, now))
    bytes += key.count
    while first < said.count, isTooMuch || Seconds.difference(now, said[first].at) > RecentKeys.reach {
      if isTooMuch { forgotten = said[first].at }
      bytes -= said[first].key.count
      first += 1
    }
    if first > 64, first * 2 > said.count {
      said.removeFirst(first)
      first = 0
    }
  }

  private var isTooMuch: Bool { said.count - first > AwayKeys.countMax || bytes > AwayKeys.bytesMax }

  /// What somebody who has just come may have missed; it is to be said to all, so that nobody has to hear of it again.
  /// - Returns: each key once; nil where there are more than are remembered.
  public mutating func takeMissed(now: Int64) -> [[UInt8]]? {
    defer { self = RecentKeys() }
    if forgotten != .min, Seconds.difference(now, forgotten) <= RecentKeys.reach { return nil }
    var seen: Set<[UInt8]> = []
    return said[first...].filter { Seconds.difference(now, $0.at) <= RecentKeys.reach && seen.insert($0.key).inserted }.map(\.key)
  }
}
