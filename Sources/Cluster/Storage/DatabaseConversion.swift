// Encrypts a database, changes its key or decrypts it, in place, while no node has it open.
//
// The marker lists the new form before the first value has it, and drops the old forms only when no file holds a value in them. So a
// conversion that is killed at any point continues at the next start, also towards another form.
import Cache
import Config
import Foundation
import Gossip

struct DatabaseConversion {
  private static let batchBytes: Int = 4 << 20
  /// RocksDB may move a file to the last level without rewriting it. The next compaction then rewrites it.
  private static let compactionsMax: Int = 2

  let store: SealedDatabase.Store
  let folder: String
  let keys: StorageKeys

  func run() throws(DiskFault) {
    var marker: SealedDatabase.Marker = try rewriteValues()
    try dropOldFiles()
    marker.forms = [keys.form]
    try marker.write(to: try open(), of: store)
  }

  private func open() throws(DiskFault) -> RecordDatabase { try RecordDatabase(folder: folder, store.opening) }

  private func rewriteValues() throws(DiskFault) -> SealedDatabase.Marker {
    let database: RecordDatabase = try open()
    var marker = try SealedDatabase.Marker(store, in: database)
    if !marker.forms.contains(keys.form) { marker.forms.append(keys.form) }
    try marker.write(to: database, of: store)
    let box: SecretBox? = keys.box(for: store.name)
    var (batch, bytes): ([SealedDatabase.Record], Int) = ([], 0)
    for key in try database.keys() where key != store.markerKey {
      guard let value = try database.record(key), let new = try converted(value, of: key, box: box, forms: marker.forms) else { continue }
      batch.append((key, new))
      bytes += key.count + new.count
      if bytes < DatabaseConversion.batchBytes { continue }
      try database.write(batch, removing: [])
      (batch, bytes) = ([], 0)
    }
    try database.write(batch, removing: [])
    return marker
  }

  /// Nil if the value has the wanted form already.
  private func converted(_ value: [UInt8], of key: [UInt8], box: SecretBox?, forms: [StorageKeys.Form]) throws(DiskFault) -> [UInt8]? {
    guard let box else { return nil }
    let context: String = SealedDatabase.context(key)
    guard let plain = box.open(value, context: context) else {
      guard forms.contains(.plain) else { throw DiskFault(.io, "a record cannot be decrypted, because it was damaged or altered") }
      return keys.form == .plain ? nil : box.seal(value, context: context)
    }
    if keys.form == .plain { return plain }
    return box.isSealedWithFirstKey(value) ? nil : box.seal(plain, context: context)
  }

  /// Replaced and deleted values stay in the write-ahead log and in table files until a compaction, which reports no errors.
  private func dropOldFiles() throws(DiskFault) {
    let old: Set<String> = try dataFiles()
    for _ in 0..<DatabaseConversion.compactionsMax {
      try open().rewriteAllFiles()
      if try dataFiles().isDisjoint(with: old) { return }
    }
    throw DiskFault(.io, "its old files could not be replaced")
  }

  private func dataFiles() throws(DiskFault) -> Set<String> {
    guard let names = try? FileManager.default.contentsOfDirectory(atPath: folder) else { throw DiskFault(.io, "it cannot be listed") }
    return Set(names.filter { [".sst", ".log", ".blob"].contains(where: $0.hasSuffix) })
  }
}
