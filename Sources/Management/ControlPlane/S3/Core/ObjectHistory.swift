// The versions and delete markers of one S3 key, and what a write or a deletion does to them.
import Runtime

/// A version of an object, or a delete marker.
struct ObjectVersion: JSONRecord {
  var modified: String?
  var versionID: String?
  var bytes: Int = 0
  var entityTag: String?
  var blob: String?
  var headers: [String: String] = [:]
  var tags: JSONValue = .null
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("modified", &modified)
    map("VersionId", &versionID)
    map("Size", &bytes)
    map("ETag", &entityTag)
    map("blob", &blob)
    map("headers", &headers)
    map("tags", &tags)
  }

  var id: String { versionID ?? ObjectHistory.nullID }
  var isMarker: Bool { blob == nil }
}

struct ObjectHistory: Equatable {
  /// The id of a version that was written while versioning was off or suspended. A key has at most one.
  static let nullID: String = "null"

  /// The newest comes first.
  private(set) var entries: [ObjectVersion]

  /// What a call without a version reads.
  var current: ObjectVersion? { entries.prefix(1).first { !$0.isMarker } }

  /// All entries except `current`.
  var noncurrent: [ObjectVersion] { Array(entries.dropFirst(entries.first?.isMarker == false ? 1 : 0)) }

  mutating func add(_ entry: ObjectVersion) {
    remove(entry.id)
    entries.insert(entry, at: 0)
  }

  /// Replaces the entry of the same id, in its position.
  mutating func update(_ entry: ObjectVersion) {
    entries = entries.map { $0.id == entry.id ? entry : $0 }
  }

  /// Without an id, a versioned bucket hides the object behind `marker`. A key without entries gets none, so it takes no space.
  /// - Parameter marker: has a `VersionId` if the bucket is or was versioned.
  mutating func delete(_ id: String?, marker: ObjectVersion) -> ObjectVersion? {
    if id == nil, marker.versionID != nil, !entries.isEmpty {
      add(marker)
      return marker
    }
    let index: Int? = entries.firstIndex { $0.id == id ?? ObjectHistory.nullID }
    return index.map { entries.remove(at: $0) }
  }

  private mutating func remove(_ id: String) { entries.removeAll { $0.id == id } }
}
