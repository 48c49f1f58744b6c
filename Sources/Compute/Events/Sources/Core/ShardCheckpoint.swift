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

  var json: JSONValue {
    let json: JSONValue = ["sequence": sequence.map(JSONValue.string) ?? .null, "finished": .bool(isFinished)]
    // The state is text, so that no member of it is taken for a reference to an upload.
    return window.map { json.merging(["window": JSONValue($0), "state": .string(state.text())]) } ?? json
  }
}

extension ShardCheckpoint {
  init(json: JSONValue) throws {
    (sequence, isFinished, window) = (json[text: "sequence"], json.isTrue("finished"), json["window"]?.intValue.map { Int($0) })
    state = try JSONValue.parse(json[text: "state"] ?? "{}")
  }
}

struct StreamShard: Equatable, Sendable {
  let id: String
  /// One after a split, and two after a merge.
  var parents: [String] = []

  /// A shard waits for its parents, which have the earlier records of its keys. A parent that is no longer listed has expired.
  static func readable(_ shards: [StreamShard], finished: Set<String>) -> [String] {
    let open: Set<String> = Set(shards.map(\.id)).subtracting(finished)
    return shards.filter { open.contains($0.id) && open.isDisjoint(with: $0.parents) }.map(\.id)
  }
}
