// Owns what nodes tell each other of the requests that they have counted: questions as a line of text, answers as bytes. Pure.
import APIModel
import Runtime

/// What one node asks another.
public enum TrafficQuestion: Equatable, Sendable {
  /// What has changed of the other node's own minutes since a serial that it gave; all that it has in memory for 0.
  case changes(since: UInt64)
  /// Minutes that the other node has, whoever counted them; both ends are among them.
  case minutes(series: [UInt64], from: UInt32, through: UInt32)
  /// The same summed up, each period under its first minute: nobody needs the minutes of a fortnight.
  case sums(series: [UInt64], from: UInt32, through: UInt32, TrafficPeriods)
  /// By the hour, as what is older is kept.
  case hours(series: [UInt64], from: UInt32, through: UInt32)
  /// The number of requests that it stores for each hour and origin of a series. Release 0.1.0 does not know this query.
  case held(series: UInt64, from: UInt32, through: UInt32)
  /// Every series that it knows.
  case series

  /// The most series that are asked for at once.
  public static let seriesMax = 1500

  public var text: String {
    switch self {
    case .changes(let serial): "changes \(serial)"
    case .minutes(let series, let from, let through): TrafficQuestion.text("minutes", series, from, through)
    case .hours(let series, let from, let through): TrafficQuestion.text("hours", series, from, through)
    case .sums(let series, let from, let through, let periods):
      TrafficQuestion.text("sums \(periods.start) \(periods.length)", series, from, through)
    case .held(let series, let from, let through): TrafficQuestion.text("held", [series], from, through)
    case .series: "series"
    }
  }

  private static func text(_ unit: String, _ series: [UInt64], _ from: UInt32, _ through: UInt32) -> String {
    "\(unit) \(from) \(through) " + series.map { String($0, radix: 16) }.joined(separator: ",")
  }

  /// nil where it is none that this version knows.
  public init?(text: String) {
    let words = text.split(separator: " ")
    switch (words.first, words.count) {
    case ("changes", 2):
      guard let serial = UInt64(words[1]) else { return nil }
      self = .changes(since: serial)
    case ("minutes", 4), ("hours", 4):
      guard let from = UInt32(words[1]), let through = UInt32(words[2]), from <= through else { return nil }
      let series = words[3].split(separator: ",", maxSplits: TrafficQuestion.seriesMax).compactMap { UInt64($0, radix: 16) }
      guard !series.isEmpty, series.count <= TrafficQuestion.seriesMax else { return nil }
      self =
        words[0] == "hours"
        ? .hours(series: series, from: from, through: through) : .minutes(series: series, from: from, through: through)
    case ("sums", 6):
      guard let start = UInt32(words[1]), let length = UInt32(words[2]), length > 0,
        case .minutes(let series, let from, let through)? = TrafficQuestion(text: "minutes " + words[3...].joined(separator: " "))
      else { return nil }
      self = .sums(series: series, from: from, through: through, TrafficPeriods(start: start, length: length))
    case ("held", 4):
      guard let from = UInt32(words[1]), let through = UInt32(words[2]), from <= through, let series = UInt64(words[3], radix: 16) else {
        return nil
      }
      self = .held(series: series, from: from, through: through)
    case ("series", 1): self = .series
    case _: return nil
    }
  }
}

/// A series, and when something was counted last.
public struct KnownSeries: Equatable, Sendable {
  public var series: TrafficSeries
  /// Since 1970.
  public var lastMinute: UInt32

  public init(series: TrafficSeries, lastMinute: UInt32) {
    self.series = series
    self.lastMinute = lastMinute
  }
}

/// What a node answers.
public struct TrafficAnswer: Equatable, Sendable {
  private static let format: UInt8 = 1

  /// Of the node's own changes; 0 where nobody asked for them.
  public var serial: UInt64 = 0
  public var series: [KnownSeries] = []
  public var minutes: [TrafficMinute] = []

  public init(serial: UInt64 = 0, series: [KnownSeries] = [], minutes: [TrafficMinute] = []) {
    (self.serial, self.series, self.minutes) = (serial, series, minutes)
  }

  public var bytes: [UInt8] {
    var writer = ByteWriter(reserving: 64 + 64 * series.count + 256 * minutes.count)
    writer.write(TrafficAnswer.format)
    writer.writeVarint(serial)
    writer.writeVarint(UInt64(series.count))
    for known in series {
      known.series.encode(to: &writer)
      writer.writeVarint(UInt64(known.lastMinute))
    }
    writer.writeVarint(UInt64(minutes.count))
    for minute in minutes { minute.encode(to: &writer) }
    return writer.bytes
  }

  public init(_ bytes: [UInt8]) throws(ByteReadError) {
    // SAFETY: the array outlives the call; what is read is copied out of it.
    let read = bytes.withUnsafeBytes { bytes in
      Result { () throws(ByteReadError) -> TrafficAnswer in
        var reader = ByteReader(bytes)
        guard try reader.readUInt8() == TrafficAnswer.format else { throw .notAllowed(at: 0) }
        var answer = TrafficAnswer(serial: try reader.readVarint())
        for _ in 0..<(try reader.readCount()) {
          let series = try TrafficSeries(from: &reader)
          answer.series.append(KnownSeries(series: series, lastMinute: UInt32(clamping: try reader.readVarint())))
        }
        for _ in 0..<(try reader.readCount()) { answer.minutes.append(try TrafficMinute(from: &reader)) }
        try reader.expectEnd()
        return answer
      }
    }
    self = try read.get()
  }
}

extension ByteReader {
  /// How many things follow, of a byte at least each.
  fileprivate mutating func readCount() throws(ByteReadError) -> Int {
    let count = try readVarint()
    guard count <= UInt64(remaining) else { throw .overLimit(at: position) }
    return Int(count)
  }
}
