// Owns: which purges were made while a response was on its way, so that what was fetched before a purge is not stored after it. Asking it
// and storing in one step is the driver's.
import Runtime

/// When another node fetched a response, milliseconds since the epoch.
public struct FetchTime: Sendable, Equatable {
  /// By that node's clock.
  public var there: Int64
  /// By this node's, at the earliest: its age before the moment at which it was asked for.
  public var here: Int64

  public init(there: Int64, here: Int64 = .min) { (self.there, self.here) = (there, here) }

  /// Whether it may have been before something. Either clock can prove that it was not.
  /// - Parameters:
  ///   - stamp: of that, by any node's clock.
  ///   - heard: when this node heard of it, by its own.
  func mayBeBefore(_ stamp: Int64, heard: Int64) -> Bool {
    // Three clocks are read to the millisecond.
    Seconds.difference(there, PurgeLedger.clockMargin) <= stamp && Seconds.difference(here, 2) <= heard
  }
}

/// The last purges, numbered from 1.
public struct PurgeLedger: Sendable {
  /// Purges that are remembered at least. A response that was under way for longer than so many is not stored.
  public static let countMax = 1_024
  /// Milliseconds by which the clocks of two nodes may differ (docs/internals/gossip.md, Time).
  public static let clockMargin: Int64 = 2_000

  /// The number of the last purge; 0 before the first.
  public private(set) var position: UInt64 = 0
  private var purges: [(purge: Purge, heard: Int64)] = []
  /// The greatest stamp among those that were forgotten.
  private var forgotten = Int64.min

  public init() {}

  /// - Parameter now: by this node's clock, milliseconds since the epoch.
  public mutating func append(_ purge: Purge, now: Int64 = .max) {
    position += 1
    purges.append((purge, now))
    if purges.count < 2 * PurgeLedger.countMax { return }
    for old in purges.prefix(PurgeLedger.countMax) { forgotten = max(forgotten, old.purge.stamp) }
    purges.removeFirst(PurgeLedger.countMax)
  }

  /// Whether a purge after `start` means a response, whether it is hard or soft.
  /// - Parameter start: `position` when its fetch began.
  public func isOvertaken(_ key: [UInt8], _ tags: [UInt64], since start: UInt64) -> Bool {
    if start >= position { return false }
    let news = position - start
    if news > UInt64(purges.count) { return true }
    return purges.suffix(Int(news)).contains { $0.purge.matches(key: key, tags: tags) }
  }

  /// Whether a purge means a response that another node fetched: a copy, or what was handed over.
  public func isOvertaken(_ key: [UInt8], _ tags: [UInt64], fetchedAt fetched: FetchTime) -> Bool {
    fetched.mayBeBefore(forgotten, heard: purges.first?.heard ?? .max)
      || purges.contains { fetched.mayBeBefore($0.purge.stamp, heard: $0.heard) && $0.purge.matches(key: key, tags: tags) }
  }
}
