// Finds damaged and missing state in a data folder or in a copy of one, without changing it.
import APIKeys
import Config
import Functions
import Records
import Runtime
import Storage

/// Each finding is a phrase for the operator. Stores that `keys` cannot decrypt are not inspected.
public struct DataInspection {
  private let folder: String
  private let keys: StorageKeys

  public init(folder: String, keys: StorageKeys) {
    self.folder = folder
    self.keys = keys
  }

  public var damagedFiles: [String] {
    [ManagedKeys.damage(in: folder), StorageEncryption.keyFileDamage(in: folder, keys)].compactMap(\.self)
  }

  /// The code that a served deployment needs.
  public var missingCode: String? {
    let code = CodeStore(folder: folder + "/functions")
    let missing: [SHA256Digest] = ((try? RevisionStore.servedArchives(data: folder, keys: keys)) ?? []).filter { !code.contains($0) }
    return missing.first.map { "functions/archives/\($0).zip is missing" }
  }

  /// No node may be running on the folder, because the two databases are read one after the other.
  public var missingUploads: String? {
    let (records, uploads): (SealedDatabase.Store, SealedDatabase.Store) = (.controlPlane, .uploads)
    guard RecordDatabase.exists(in: folder + "/" + records.name) else {
      return RecordDatabase.exists(in: folder + "/" + uploads.name) ? "\(records.name) is missing, although \(uploads.name) exists" : nil
    }
    guard let recordDisk = try? ReplicaDatabase(reading: records, data: folder, keys: keys),
      let uploadDisk = try? ReplicaDatabase(reading: uploads, data: folder, keys: keys),
      let count = try? UploadManifest.missingCount(records: recordDisk, uploads: uploadDisk), count > 0
    else { return nil }
    return "\(uploads.name) lacks \(count) of the cluster's uploads"
  }
}
