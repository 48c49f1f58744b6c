// The versions and delete markers of one S3 key, and what a write or a deletion does to them.
import Runtime

struct ObjectHistory: Equatable {
  /// The id of a version that was written while versioning was off or suspended. A key has at most one.
  static let nullID: String = "null"

  /// The newest comes first. An entry without `blob` is a delete marker.
  private(set) var entries: [JSONValue]

  static func id(of entry: JSONValue) -> String { entry["VersionId"]?.stringValue ?? nullID }

  static func isMarker(_ entry: JSONValue) -> Bool { entry["blob"] == nil }

  /// What a call without a version reads.
  var current: JSONValue? { entries.prefix(1).first { !ObjectHistory.isMarker($0) } }

  /// All entries except `current`.
  var noncurrent: [JSONValue] { Array(entries.dropFirst(entries.first.map(ObjectHistory.isMarker) == false ? 1 : 0)) }

  mutating func add(_ entry: JSONValue) {
    remove(ObjectHistory.id(of: entry))
    entries.insert(entry, at: 0)
  }

  /// Replaces the entry of the same id, in its position.
  mutating func update(_ entry: JSONValue) {
    entries = entries.map { ObjectHistory.id(of: $0) == ObjectHistory.id(of: entry) ? entry : $0 }
  }

  /// Without an id, a versioned bucket hides the object behind `marker`. A key without entries gets none, so it takes no space.
  /// - Parameter marker: has a `VersionId` if the bucket is or was versioned.
  mutating func delete(_ id: String?, marker: JSONValue) -> JSONValue {
    if id == nil, marker["VersionId"] != nil, !entries.isEmpty {
      add(marker)
      return marker
    }
    let index: Int? = entries.firstIndex { ObjectHistory.id(of: $0) == id ?? ObjectHistory.nullID }
    return index.map { entries.remove(at: $0) } ?? .null
  }

  private mutating func remove(_ id: String) { entries.removeAll { ObjectHistory.id(of: $0) == id } }
}
