// A search in one log group, in the form in which every node runs it.
import Runtime

public struct LogQuery: Sendable {
  public static let limitMax: Int = 10_000

  public var group: String
  /// Empty for all streams.
  public var streams: [String]
  public var streamPrefix: String
  /// In milliseconds, both included.
  public var start: UInt64
  public var end: UInt64
  public var pattern: String
  var limit: Int
  /// Only events beyond this one are wanted.
  public var cursor: LogPosition?
  /// Whether the newest events come first.
  public var isBackward: Bool

  public init(
    group: String, streams: [String] = [], streamPrefix: String = "", start: UInt64 = 0, end: UInt64 = UInt64(Int64.max),
    pattern: String = "", limit: Int = LogQuery.limitMax, cursor: LogPosition? = nil, isBackward: Bool = false
  ) {
    self.group = group
    self.streams = streams
    self.streamPrefix = streamPrefix
    self.start = start
    self.end = end
    self.pattern = pattern
    self.limit = limit
    self.cursor = cursor
    self.isBackward = isBackward
  }

  func precedes(_ left: LogPosition, _ right: LogPosition) -> Bool { isBackward ? right < left : left < right }

  func covers(stream: String) -> Bool { stream.hasPrefix(streamPrefix) && (streams.isEmpty || streams.contains(stream)) }

  func covers(_ position: LogPosition) -> Bool {
    position.time >= start && position.time <= end && cursor.map { precedes($0, position) } != false
  }

  /// Whether an event in this span of time can be wanted.
  func overlaps(_ times: ClosedRange<UInt64>) -> Bool {
    times.upperBound >= max(start, isBackward ? 0 : cursor?.time ?? 0)
      && times.lowerBound <= min(end, isBackward ? cursor?.time ?? end : end)
  }

  public var json: JSONValue {
    [
      "group": .string(group), "streams": .array(streams.map { .string($0) }), "prefix": .string(streamPrefix), "start": JSONValue(start),
      "end": JSONValue(end), "pattern": .string(pattern), "limit": JSONValue(limit), "cursor": .string(cursor?.id ?? ""),
      "backward": .bool(isBackward),
    ]
  }
}

extension LogQuery {
  public init(json: JSONValue) {
    func text(_ name: String) -> String { json[name]?.stringValue ?? "" }
    func number(_ name: String) -> UInt64 { UInt64(clamping: json[name]?.intValue ?? 0) }
    self.init(
      group: text("group"), streams: (json["streams"]?.arrayValue ?? []).compactMap(\.stringValue), streamPrefix: text("prefix"),
      start: number("start"), end: number("end"), pattern: text("pattern"), limit: min(max(Int(number("limit")), 1), LogQuery.limitMax),
      cursor: LogPosition(id: text("cursor")), isBackward: json["backward"] == true)
  }
}
