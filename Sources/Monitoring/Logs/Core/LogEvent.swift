// One event of CloudWatch Logs, and a page of such events as nodes exchange it.
import Runtime

/// The place of an event in the order of all events of a group.
public struct LogPosition: Comparable, Sendable {
  /// Milliseconds since 1970.
  public var time: UInt64
  /// When a node stored the event, in nanoseconds. The low bits tell the nodes apart.
  public var serial: UInt64

  static let last: LogPosition = LogPosition(time: .max, serial: .max)

  public init(time: UInt64, serial: UInt64) { (self.time, self.serial) = (time, serial) }

  public init?(id: some StringProtocol) {
    guard id.count == 40, let time = UInt64(id.prefix(20)), let serial = UInt64(id.suffix(20)) else { return nil }
    self.init(time: time, serial: serial)
  }

  /// The `eventId`: 40 digits.
  public var id: String { [time, serial].map { String($0, width: 20) }.joined() }

  public static func < (left: LogPosition, right: LogPosition) -> Bool { (left.time, left.serial) < (right.time, right.serial) }
}

public struct LogEvent: Sendable, Equatable {
  /// What AWS counts for each event in addition to its message.
  static let overheadBytes: Int = 26
  public static let messageBytesMax: Int = (256 << 10) - overheadBytes

  public var position: LogPosition
  public var stream: String
  public var message: String

  var bytes: Int { message.utf8.count + LogEvent.overheadBytes }

  /// Without the stream, which the container names.
  func encode(into writer: inout ByteWriter) {
    writer.writeVarint(position.time)
    writer.write(position.serial)
    writer.write(string: message)
  }

  /// The events up to the first damaged one.
  // SAFETY: the reader is used only while the bytes are lent.
  static func decode(_ bytes: [UInt8], stream: String) -> [LogEvent] {
    bytes.withUnsafeBytes { bytes in
      var (reader, events): (ByteReader, [LogEvent]) = (ByteReader(bytes), [])
      while let time = try? reader.readVarint(), let serial = try? reader.readUInt64(),
        let message = try? reader.readString(limit: bytes.count)
      {
        events.append(LogEvent(position: LogPosition(time: time, serial: serial), stream: stream, message: message))
      }
      return events
    }
  }
}

/// The first events that match a query, in the query's direction.
public struct LogPage: Sendable {
  static let bytesMax: Int = 1 << 20

  public var events: [LogEvent]
  public var hasMore: Bool

  public init(events: [LogEvent] = [], hasMore: Bool = false) {
    self.events = events
    self.hasMore = hasMore
  }

  /// Sorts the events and keeps as many as fit.
  mutating func trim(to query: LogQuery) {
    events.sort { query.precedes($0.position, $1.position) }
    var bytes: Int = 0
    let count: Int = events.prefix(query.limit).prefix { event in
      bytes += event.bytes
      return bytes <= LogPage.bytesMax
    }.count
    if count < events.count { (events, hasMore) = (Array(events[..<count]), true) }
  }

  /// Joins the pages of several nodes. Beyond the end of an incomplete page, that node's events would be missing.
  public static func merged(_ pages: [LogPage], for query: LogQuery) -> LogPage {
    // Not a key path: Swift's runtime evaluates this one with an overlapping memcpy, which AddressSanitizer reports.
    let end: LogPosition? = pages.filter(\.hasMore).compactMap { $0.events.last?.position }.min(by: query.precedes)
    var page: LogPage = LogPage(
      events: pages.flatMap(\.events).filter { event in end.map { !query.precedes($0, event.position) } ?? true }, hasMore: end != nil)
    page.trim(to: query)
    return page
  }

  public var json: JSONValue {
    ["more": .bool(hasMore), "events": .array(events.map { [.string($0.position.id), .string($0.stream), .string($0.message)] })]
  }
}

extension LogPage {
  public init(json: JSONValue) {
    let events: [LogEvent] = (json["events"]?.arrayValue ?? []).compactMap { event in
      LogPosition(id: event[0]?.stringValue ?? "").map {
        LogEvent(position: $0, stream: event[1]?.stringValue ?? "", message: event[2]?.stringValue ?? "")
      }
    }
    self.init(events: events, hasMore: json["more"] == true)
  }
}

/// What a node has of one stream.
public struct LogStreamSummary: Sendable {
  public var group: String
  public var name: String
  public var created: UInt64
  /// The times of the first and the last event. Nil for a stream without events.
  public var times: ClosedRange<UInt64>?
  public var ingested: UInt64
  public var bytes: Int

  mutating func add(_ other: LogStreamSummary) {
    (created, ingested, bytes) = (min(created, other.created), max(ingested, other.ingested), bytes + other.bytes)
    guard let more = other.times else { return }
    times = times.map { min($0.lowerBound, more.lowerBound)...max($0.upperBound, more.upperBound) } ?? more
  }

  public var json: JSONValue {
    let numbers: [UInt64] = [created, ingested, UInt64(bytes)] + (times.map { [$0.lowerBound, $0.upperBound] } ?? [])
    return [.string(group), .string(name), .array(numbers.map { JSONValue($0) })]
  }
}

extension LogStreamSummary {
  public init?(json: JSONValue) {
    let numbers: [UInt64] = (json[2]?.arrayValue ?? []).compactMap { $0.intValue.flatMap { UInt64(exactly: $0) } }
    guard let group = json[0]?.stringValue, let name = json[1]?.stringValue, numbers.count >= 3 else { return nil }
    self.init(
      group: group, name: name, created: numbers[0], times: numbers.count == 5 ? numbers[3]...max(numbers[3], numbers[4]) : nil,
      ingested: numbers[1], bytes: Int(numbers[2]))
  }
}
