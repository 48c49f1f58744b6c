// Owns what a node has counted in one minute, by whom and in which life of it: the unit that is kept, handed to other nodes and asked for.
// It only grows while its minute lasts, so that of two copies the larger one is the newer. Pure.
import Runtime

/// Who has counted: a node, between one start and the next.
public struct TrafficOrigin: Hashable, Sendable {
  public var node: UInt64
  /// Later ones are greater.
  public var life: UInt64

  public init(node: UInt64, life: UInt64) {
    self.node = node
    self.life = life
  }
}

/// Names one minute of one series.
public struct MinuteKey: Hashable, Sendable {
  /// `TrafficSeries.number`
  public var series: UInt64
  /// Since 1970.
  public var minute: UInt32
  public var origin: TrafficOrigin

  public init(series: UInt64, minute: UInt32, origin: TrafficOrigin) {
    self.series = series
    self.minute = minute
    self.origin = origin
  }
}

public struct TrafficMinute: Hashable, Sendable {
  public var key: MinuteKey
  public var count: TrafficCount

  public func encode(to writer: inout ByteWriter) {
    writer.write(key.series)
    writer.writeVarint(UInt64(key.minute))
    writer.write(key.origin.node)
    writer.writeVarint(key.origin.life)
    count.encode(to: &writer)
  }

  public init(key: MinuteKey, count: TrafficCount) { (self.key, self.count) = (key, count) }

  public init(from reader: inout ByteReader) throws(ByteReadError) {
    let series = try reader.readUInt64()
    let minute = try reader.readVarint()
    guard minute <= UInt64(UInt32.max) else { throw .notAllowed(at: reader.position) }
    let origin = TrafficOrigin(node: try reader.readUInt64(), life: try reader.readVarint())
    key = MinuteKey(series: series, minute: UInt32(minute), origin: origin)
    count = try TrafficCount(from: &reader)
  }
}

/// Periods in which minutes are summed up.
public struct TrafficPeriods: Hashable, Sendable {
  /// Where one of them begins, in minutes since 1970; none is earlier.
  public var start: UInt32
  /// Minutes; above 0.
  public var length: UInt32

  public init(start: UInt32, length: UInt32) { (self.start, self.length) = (start, length) }

  public static let hours = TrafficPeriods(start: 0, length: 60)

  /// The first minute of the period that a minute is in.
  public func first(of minute: UInt32) -> UInt32 { minute < start ? minute : start + (minute - start) / length * length }
}

extension TrafficMinute {
  /// Minutes summed up: what each node has counted in a period, under its first minute.
  public static func sums(of minutes: [TrafficMinute], in periods: TrafficPeriods) -> [TrafficMinute] {
    var sums: [MinuteKey: TrafficCount] = [:]
    for minute in minutes {
      let key = MinuteKey(series: minute.key.series, minute: periods.first(of: minute.key.minute), origin: minute.key.origin)
      sums[key, default: TrafficCount()].add(minute.count)
    }
    return sums.map { TrafficMinute(key: $0.key, count: $0.value) }
  }
}

/// Minutes of several nodes, each once.
public struct MinuteSet: Sendable {
  public private(set) var minutes: [MinuteKey: TrafficCount] = [:]

  public init() {}

  /// Takes a minute, unless a newer copy of it is there.
  public mutating func take(_ minute: TrafficMinute) {
    if let known = minutes[minute.key], known.requests >= minute.count.requests { return }
    minutes[minute.key] = minute.count
  }
}
