// Stored metrics on their way to another node, and the rules for which node gets them and how it merges them.
import Runtime

/// For each series, hour and origin, a batch has either everything that its sender stores or nothing.
public struct HistoryBatch: Equatable, Sendable {
  /// Follows the format of `TrafficAnswer`, which travels in the same peer request.
  private static let format: UInt8 = 2

  public var series: [KnownSeries] = []
  public var minutes: [TrafficMinute] = []
  public var hours: [TrafficMinute] = []

  public init(series: [KnownSeries] = [], minutes: [TrafficMinute] = [], hours: [TrafficMinute] = []) {
    self.series = series
    self.minutes = minutes
    self.hours = hours
  }

  public var count: Int { minutes.count + hours.count }

  public var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.write(HistoryBatch.format)
    writer.writeLengthPrefixed(TrafficAnswer(series: series, minutes: minutes).bytes)
    writer.writeLengthPrefixed(TrafficAnswer(minutes: hours).bytes)
    return writer.bytes
  }

  /// The number of requests in each hour of each series and origin. Of two copies of an hour, the one with more is better.
  public var totals: [MinuteKey: UInt64] { Dictionary((minutes + hours).map { ($0.key.hour, $0.count.requests) }, uniquingKeysWith: &+) }

  /// The totals as an answer, without the rest of each count.
  public var summary: TrafficAnswer {
    TrafficAnswer(
      minutes: totals.map { key, requests in
        var count = TrafficCount()
        count.requests = requests
        return TrafficMinute(key: key, count: count)
      })
  }

  public mutating func append(_ other: HistoryBatch) {
    series += other.series
    minutes += other.minutes
    hours += other.hours
  }

  public func filter(_ isIncluded: (MinuteKey) -> Bool) -> HistoryBatch {
    HistoryBatch(series: series, minutes: minutes.filter { isIncluded($0.key.hour) }, hours: hours.filter { isIncluded($0.key.hour) })
  }

  /// What a receiver that already has `stored` must write and delete. Applying the same batch twice changes nothing.
  ///
  /// An hour that either side has already summed up is replaced as a whole, because later roll-ups add its minutes to it.
  public func changes(to stored: HistoryBatch) -> (written: HistoryBatch, removedMinutes: [MinuteKey]) {
    let summed: Set<MinuteKey> = Set((hours + stored.hours).map(\.key))
    let (offered, present): ([MinuteKey: UInt64], [MinuteKey: UInt64]) = (totals, stored.totals)
    let replaced: Set<MinuteKey> = summed.filter { offered[$0, default: 0] > present[$0, default: 0] }
    let known: [MinuteKey: UInt64] = Dictionary(stored.minutes.map { ($0.key, $0.count.requests) }, uniquingKeysWith: max)
    let written = HistoryBatch(
      minutes: minutes.filter { !summed.contains($0.key.hour) && $0.count.requests > known[$0.key, default: 0] },
      hours: TrafficMinute.sums(of: (minutes + hours).filter { replaced.contains($0.key.hour) }, in: .hours))
    return (written, stored.minutes.map(\.key).filter { replaced.contains($0.hour) })
  }

  /// The hours that each peer must receive so that `copies` of the peers have all that this node has.
  ///
  /// Every node ranks the peers for an origin in the same order, so that two senders fill the same gap instead of two different ones.
  /// - Parameter peers: the totals that each peer has, by its number.
  public static func gaps(own: [MinuteKey: UInt64], peers: [UInt64: [MinuteKey: UInt64]], copies: Int) -> [UInt64: Set<MinuteKey>] {
    var gaps: [UInt64: Set<MinuteKey>] = [:]
    for (hour, requests) in own {
      let lacking: [(node: UInt64, rank: (UInt64, UInt64))] = peers.compactMap { node, totals in
        let held: UInt64 = totals[hour, default: 0]
        return held < requests ? (node, (held, StableHash.avalanche(node ^ hour.origin.node))) : nil
      }
      let missing: Int = max(0, copies - (peers.count - lacking.count))
      for peer in lacking.sorted(by: { $0.rank > $1.rank }).prefix(missing) { gaps[peer.node, default: []].insert(hour) }
    }
    return gaps
  }
}

extension HistoryBatch {
  /// Nil if the bytes are not a batch.
  public init?(_ bytes: [UInt8]) {
    let parts: (TrafficAnswer, TrafficAnswer)? = try? bytes.withUnsafeBytes { bytes in
      var reader = ByteReader(bytes)
      guard try reader.readUInt8() == HistoryBatch.format else { return nil }
      let first = try TrafficAnswer(Array(reader.readLengthPrefixed(limit: bytes.count)))
      let second = try TrafficAnswer(Array(reader.readLengthPrefixed(limit: bytes.count)))
      try reader.expectEnd()
      return (first, second)
    }
    guard let (first, second) = parts else { return nil }
    self.init(series: first.series, minutes: first.minutes, hours: second.minutes)
  }
}

extension MinuteKey {
  /// The key of the hour that contains this minute.
  public var hour: MinuteKey { MinuteKey(series: series, minute: TrafficPeriods.hours.first(of: minute), origin: origin) }
}
