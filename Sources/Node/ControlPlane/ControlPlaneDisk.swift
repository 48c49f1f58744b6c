// The records of the management APIs in the data folder: a RocksDB with a header and a value for each record.
import Cache
import Config
import ControlPlane
import Foundation
import Runtime
import Storage

final class ControlPlaneDisk: RecordDisk {
  private struct State {
    var database: SealedDatabase?
    /// False for a database that was opened on a full disk or whose last write failed. The next write opens it again.
    var isWritable: Bool = false
    var isClosed: Bool = false
  }

  static let folderName: String = SealedDatabase.Store.controlPlane.name
  static let formatKey: [UInt8] = StoredFormat.formatKey
  private static let headerTag: UInt8 = UInt8(ascii: "h")
  private static let valueTag: UInt8 = UInt8(ascii: "v")

  private let data: String
  private let keys: StorageKeys
  let folder: String
  private let state: Locked<State> = Locked(State())
  private let lastFault: Locked<String?> = Locked(nil)

  /// Nothing is created before the first write.
  init(data: String, keys: StorageKeys) {
    (self.data, self.keys) = (data, keys)
    folder = data + "/" + ControlPlaneDisk.folderName
  }

  /// Why the last write failed; nil if it succeeded.
  var fault: String? { lastFault.withLock { $0 } }

  func close() {
    state.withLock { state in
      if state.isWritable { state.database?.emptyLog() }
      state = State(isClosed: true)
    }
  }

  func headers() throws -> [RecordHeader] {
    let tag: UInt8 = ControlPlaneDisk.headerTag
    return try (forReading()?.records(from: [tag], to: [tag + 1]) ?? []).map { record in
      guard let header = RecordHeader(bytes: record.value) else { throw DiskFault(.corrupt, "a record's header is damaged") }
      return header
    }
  }

  func value(of key: [UInt8]) throws -> [UInt8]? { try forReading()?.record([ControlPlaneDisk.valueTag] + key) }

  func write(_ records: [StoredRecord], forgetting forgotten: [[UInt8]]) throws {
    var written: [(key: [UInt8], value: [UInt8])] = [(ControlPlaneDisk.formatKey, [1])]
    var removed: [[UInt8]] = forgotten.map { [ControlPlaneDisk.headerTag] + $0 }
    for record in records {
      let valueKey: [UInt8] = [ControlPlaneDisk.valueTag] + record.header.key
      written.append(([ControlPlaneDisk.headerTag] + record.header.key, record.header.bytes))
      if record.header.byteCount == nil { removed.append(valueKey) } else { written.append((valueKey, record.value)) }
    }
    do { try store(written, removing: removed) } catch {
      lastFault.withLock { [reason = "\(error)"] in $0 = reason }
      throw error
    }
    lastFault.withLock { $0 = nil }
  }

  private func store(_ written: [(key: [UInt8], value: [UInt8])], removing removed: [[UInt8]]) throws {
    try state.withLock { state in
      if state.isClosed { throw DiskFault(.io, "the node is stopping") }
      if !state.isWritable {
        state.database = nil
        try FileManager.default.createDirectory(atPath: data, withIntermediateDirectories: true)
        // Records hold API keys and the environment of functions.
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        state.database = try SealedDatabase(.controlPlane, folder: folder, keys: keys)
      }
      state.isWritable = false
      try state.database?.write(written, removing: removed)
      state.isWritable = true
    }
  }

  private func forReading() throws -> SealedDatabase? {
    try state.withLock { state -> SealedDatabase? in
      guard state.database == nil, !state.isClosed, DiskFolder.hasDatabase(folder) else { return state.database }
      do throws(DiskFault) {
        state.database = try SealedDatabase(.controlPlane, folder: folder, keys: keys)
        state.isWritable = true
      } catch {
        if error.kind == .corrupt { throw error }
        state.database = try SealedDatabase(.controlPlane, folder: folder, keys: keys, readOnly: true)
      }
      return state.database
    }
  }
}
