// Owns the minutes that a node has in hand: those that it counts itself, and those that it keeps for others. What is older lies on disk;
// reading counters, time and other nodes are TrafficRecorder's. Pure.
import APIModel

public struct TrafficBook {
  private struct Entry {
    var count: TrafficCount
    /// Of this node's own changes; 0 in minutes of others.
    var serial: UInt64
    var isSaved: Bool
  }

  /// The most minutes that wait for a disk which does not take them.
  static let entriesMax = 100_000

  public private(set) var origin: TrafficOrigin
  /// Minutes before this one may have been let go of.
  private var firstInHand: UInt32 = 0
  private var entries: [MinuteKey: Entry] = [:]
  public private(set) var series: [UInt64: KnownSeries] = [:]
  /// Series that the disk does not have as they are here.
  private var unsavedSeries: Set<UInt64> = []
  /// Counts this node's changes, on from whatever an earlier life of it has said.
  public private(set) var serial: UInt64

  public init(origin: TrafficOrigin) {
    self.origin = origin
    serial = origin.life << 20
  }

  /// Counts what a series has done, for itself and for what is wider.
  public mutating func count(_ more: TrafficCount, of series: TrafficSeries, in minute: UInt32) {
    // The clock was set back: counted from 0 again, the minute would take the place of what is kept of it.
    if minute < firstInHand { (origin, firstInHand) = (TrafficOrigin(node: origin.node, life: origin.life + 1), 0) }
    // A mapping's series has its id in place of a function's name, so the wider series would be a function that does not exist.
    let isMapping: Bool = series.kind == .function && series.stage?.hasPrefix(EventMetric.mappingGroup) == true
    for series in isMapping ? [series] : series.withWider {
      let key = MinuteKey(series: see(KnownSeries(series: series, lastMinute: minute)), minute: minute, origin: origin)
      serial += 1
      entries[key, default: Entry(count: TrafficCount(), serial: 0, isSaved: false)].count.add(more)
      entries[key]!.serial = serial
      entries[key]!.isSaved = false
    }
  }

  /// - Returns: its number.
  @discardableResult
  public mutating func see(_ known: KnownSeries, isSaved: Bool = false) -> UInt64 {
    let number = known.series.number
    guard series[number].map({ $0.lastMinute < known.lastMinute }) ?? true else { return number }
    series[number] = known
    if !isSaved { unsavedSeries.insert(number) }
    return number
  }

  /// Keeps what another node has counted.
  public mutating func keep(_ answer: TrafficAnswer) {
    for known in answer.series { see(known) }
    for minute in answer.minutes where minute.key.origin != origin {
      if let known = entries[minute.key], known.count.requests >= minute.count.requests { continue }
      entries[minute.key] = Entry(count: minute.count, serial: 0, isSaved: false)
    }
  }

  /// What this node has counted since a serial.
  public func changes(since serial: UInt64) -> TrafficAnswer {
    var answer = TrafficAnswer(serial: self.serial)
    var told: Set<UInt64> = []
    for (key, entry) in entries where key.origin == origin && entry.serial > serial {
      answer.minutes.append(TrafficMinute(key: key, count: entry.count))
      if told.insert(key.series).inserted, let known = series[key.series] { answer.series.append(known) }
    }
    return answer
  }

  public func minutes(of series: Set<UInt64>, from: UInt32, through: UInt32) -> [TrafficMinute] {
    entries.compactMap { key, entry in
      series.contains(key.series) && key.minute >= from && key.minute <= through ? TrafficMinute(key: key, count: entry.count) : nil
    }
  }

  /// What this node itself has counted, in the order of minutes and series.
  public func ownMinutes(from: UInt32, through: UInt32) -> [(series: TrafficSeries, minute: UInt32, count: TrafficCount)] {
    entries.filter { $0.key.origin == origin && $0.key.minute >= from && $0.key.minute <= through }
      .sorted { ($0.key.minute, $0.key.series) < ($1.key.minute, $1.key.series) }
      .compactMap { key, entry in series[key.series].map { ($0.series, key.minute, entry.count) } }
  }

  // MARK: the disk

  /// What is to be written. It counts as saved from now on; `saveAgain` takes that back.
  public mutating func takeUnsaved() -> (series: [KnownSeries], minutes: [TrafficMinute]) {
    let minutes = entries.compactMap { key, entry in entry.isSaved ? nil : TrafficMinute(key: key, count: entry.count) }
    for minute in minutes { entries[minute.key]?.isSaved = true }
    defer { unsavedSeries = [] }
    return (unsavedSeries.compactMap { series[$0] }, minutes)
  }

  public mutating func saveAgain(_ series: [KnownSeries], _ minutes: [TrafficMinute]) {
    for known in series { unsavedSeries.insert(known.series.number) }
    for minute in minutes { entries[minute.key]?.isSaved = false }
  }

  /// Lets go of minutes that the disk has and nobody changes any more, and of the oldest where there are too many.
  public mutating func forget(before minute: UInt32) {
    firstInHand = max(firstInHand, minute)
    entries = entries.filter { $0.key.minute >= minute || !$0.value.isSaved }
    if entries.count <= TrafficBook.entriesMax { return }
    let kept = entries.keys.map(\.minute).sorted(by: >)[TrafficBook.entriesMax]
    entries = entries.filter { $0.key.minute > kept }
  }

  /// Lets go of series of which nothing is kept any more.
  /// - Returns: their numbers.
  public mutating func forgetSeries(before minute: UInt32) -> [UInt64] {
    let gone = series.filter { $0.value.lastMinute < minute }.map(\.key)
    for number in gone { series[number] = nil }
    return gone
  }
}
