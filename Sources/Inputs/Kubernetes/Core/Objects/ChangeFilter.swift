// Drops the changes that cannot affect a translation, and finds the objects that were deleted while no watch was open.
import APIModel
import Runtime

struct ChangeFilter {
  private var fingerprints: [ObjectKind: [ObjectKey: Int]] = [:]

  func count(of kind: ObjectKind) -> Int { fingerprints[kind]?.count ?? 0 }

  /// Records a change, and returns whether the translator needs it.
  mutating func admit(_ change: ObjectChange) -> Bool {
    let key: ObjectKey = change.key
    guard let object = change.object else { return fingerprints[key.kind]?.removeValue(forKey: key) != nil }
    var hasher = Hasher()
    hasher.combine(object.metadata.picking(["uid", "generation", "labels", "annotations", "deletionTimestamp"]))
    hasher.combine(object.json.omitting(["apiVersion", "kind", "metadata"] + (key.kind == .service ? [] : ["status"])))
    let fingerprint: Int = hasher.finalize()
    return fingerprints[key.kind, default: [:]].updateValue(fingerprint, forKey: key) != fingerprint
  }

  func removals(of kind: ObjectKind, keeping listed: Set<ObjectKey>) -> [ObjectChange] {
    fingerprints[kind, default: [:]].keys.filter { !listed.contains($0) }.map { ObjectChange(removing: $0) }
  }
}
