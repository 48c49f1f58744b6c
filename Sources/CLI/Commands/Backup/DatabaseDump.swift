// A database's records as one file: each key and value follows its length, a little-endian 32-bit number.
import Cache
import Config
import Foundation
import Storage

enum DatabaseDump {
  private static let batchBytes: Int = 4 << 20

  /// The database may be open in a running node. Applied log entries are left out, because a restored node has no peer that needs them.
  /// - Returns: the loss if the database lacks changes that it had stored.
  static func write(_ folder: String, to path: String, keys: StorageKeys) throws -> DiskFault? {
    let database = try RecordDatabase(folder: folder, .readOnly)
    let hasLog: Bool = folder.hasSuffix("/" + SealedDatabase.Store.controlPlane.name)
    let trail = hasLog ? SealedDatabase.logTrail(in: database, keys: keys) : nil
    let file: FileHandle = try PrivateFiles.create(path)
    var pending: [UInt8] = []
    for key in try database.keys() where trail?.contains(key) != true {
      guard let value = try database.record(key) else { continue }
      for part in [key, value] { pending += (0..<4).map { UInt8(truncatingIfNeeded: part.count >> (8 * $0)) } + part }
      if pending.count < batchBytes { continue }
      try file.write(contentsOf: pending)
      pending = []
    }
    try file.write(contentsOf: pending)
    return database.loss
  }

  /// Replaces the dump at `path` with a database.
  static func load(_ path: String) throws {
    let dump = try Data(contentsOf: URL(fileURLWithPath: path), options: .alwaysMapped)
    try FileManager.default.removeItem(atPath: path)
    try PrivateFiles.createFolder(path)
    let database = try RecordDatabase(folder: path)
    var offset: Int = 0
    func take(_ count: Int) throws(BackupError) -> Data {
      guard count <= dump.count - offset else { throw BackupError("a database in it ends in the middle of a record") }
      defer { offset += count }
      return dump[offset..<offset + count]
    }
    func part() throws(BackupError) -> [UInt8] { Array(try take(try take(4).reversed().reduce(0) { $0 << 8 | Int($1) })) }
    while offset < dump.count {
      let start: Int = offset
      var records: [(key: [UInt8], value: [UInt8])] = []
      while offset < dump.count && offset - start < batchBytes { records.append((try part(), try part())) }
      try database.write(records, removing: [])
    }
  }
}
