// How far a shard has been processed, and which shards of a stream may be read.
import APIModel
import Runtime

struct ShardCheckpoint: Equatable, Sendable {
  /// The last record that needs no further call.
  var sequence: String?
  /// Whether the shard is closed and all of it is processed.
  var isFinished: Bool = false
  /// The start of the open tumbling window, in seconds since 1970.
  var window: Int?
  /// What the function has returned last in that window.
  var state: JSONValue = [:]
  /// Where `LATEST` was in a DynamoDB shard. It counts until there is a `sequence`.
  var startIterator: String?

  mutating func closeWindow() {
    window = nil
    state = [:]
  }

  var json: JSONValue {
    var json: JSONValue = ["sequence": sequence.map(JSONValue.string) ?? .null, "finished": .bool(isFinished)]
    if sequence == nil, let startIterator { json[text: "iterator"] = startIterator }
    // The state is text, so that no member of it is taken for a reference to an upload.
    return window.map { json.merging(["window": JSONValue($0), "state": .string(state.text())]) } ?? json
  }
}

extension ShardCheckpoint {
  init(json: JSONValue) throws {
    (sequence, isFinished, window) = (json[text: "sequence"], json.isTrue("finished"), json["window"]?.intValue.map { Int($0) })
    state = try JSONValue.parse(json[text: "state"] ?? "{}")
    startIterator = json[text: "iterator"]
  }
}

struct StreamShard: Equatable, Sendable {
  let id: String
  /// One after a split, and two after a merge.
  var parents: [String] = []
  var isClosed: Bool = false

  /// A shard waits for its parents, which have the earlier records of its keys. A parent that is no longer listed has expired.
  static func readable(_ shards: [StreamShard], finished: Set<String>) -> [String] {
    let open: Set<String> = Set(shards.map(\.id)).subtracting(finished)
    return shards.filter { open.contains($0.id) && open.isDisjoint(with: $0.parents) }.map(\.id)
  }
}

extension StreamShard {
  /// A reader that begins later than this after its mapping searches the shard by time, so that an outage loses no records.
  private static let startSecondsMax: Double = 30

  init(json: JSONValue) {
    id = json[text: "ShardId"] ?? ""
    parents = ["ParentShardId", "AdjacentParentShardId"].compactMap { json[text: $0] }
    isClosed = json[at: "SequenceNumberRange"][text: "EndingSequenceNumber"] != nil
  }

  /// Seconds since 1970, from DynamoDB's `shardId-MILLISECONDS-HASH`. AWS does not promise this form. With any other, no history is
  /// passed over unread.
  static func openingTime(of id: String) -> Double? {
    let parts: [Substring] = id.split(separator: "-")
    guard parts.count == 3, parts[1].count == 20, let milliseconds = UInt64(parts[1]), milliseconds > 1_000_000_000_000 else { return nil }
    return Double(milliseconds) / 1_000
  }

  /// A shard closes when its children open.
  static func closed(before time: Double, among shards: [StreamShard]) -> Set<String> {
    let replaced: [String] = shards.filter { (openingTime(of: $0.id) ?? .infinity) < time }.flatMap(\.parents)
    return Set(shards.filter(\.isClosed).map(\.id)).intersection(replaced)
  }

  /// Whether the present end of an open shard may stand for `start`, the time at which a mapping with `LATEST` first ran.
  static func startsAtEnd(_ id: String, start: Double, now: Double) -> Bool {
    (openingTime(of: id) ?? .infinity) < start && now - start < startSecondsMax
  }
}
