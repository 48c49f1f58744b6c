// Owns what a node keeps of deployments below its data folder: the ledger, and the revisions that it names. A disk that fails stops nobody:
// what could not be written stays in memory, is said, and is retried every second.
import Cache
import Config
import Foundation
import Observability
import Runtime
import Storage

/// Keeps revisions and the ledger. Calls block.
final class RevisionStore: Sendable {
  private struct State {
    var database: SealedDatabase?
    /// What is not on the disk yet.
    var ledger: [UInt8]?
    var revisions: [RevisionDigest: [UInt8]] = [:]
    /// Why not.
    var fault: String?
    var isRetryDue: Bool = false
    var isClosed: Bool = false
  }

  private static let ledgerKey = SealedDatabase.Store.definitions.markerKey
  private static func key(_ digest: RevisionDigest) -> [UInt8] { Array("r".utf8) + digest.bytes }

  let folder: String
  private let keys: StorageKeys
  private let log: NodeLog
  private let state = Locked(State())

  /// - Parameter data: the node's data folder. Nothing is made in it before there is something to keep.
  init(data: String, keys: StorageKeys = StorageKeys(), log: NodeLog) {
    folder = data + "/definitions"
    self.keys = keys
    self.log = log
  }

  /// Why what was deployed would not survive a restart; nil where it does.
  var fault: String? { state.withLock { $0.fault } }

  /// What an earlier life of the node has kept.
  func read() -> DeploymentLedger {
    guard RecordDatabase.exists(in: folder) else { return DeploymentLedger() }
    return state.withLock { state in
      guard let database = openForReading(&state) else { return DeploymentLedger() }
      do throws(DiskFault) {
        guard let bytes = try database.record(RevisionStore.ledgerKey) else { return DeploymentLedger() }
        guard let ledger = try? DeploymentLedger(bytes) else {
          log.error("cannot read the stored deployments: another version wrote them", ["folder": .string(folder)])
          return DeploymentLedger()
        }
        // Revisions that were written when the node died before it knew what they were for.
        let known = Set(ledger.revisions.map(RevisionStore.key))
        let strays = try database.keys().filter { $0 != RevisionStore.ledgerKey && !known.contains($0) }
        if !strays.isEmpty { try? state.database?.write([], removing: strays) }
        return ledger
      } catch {
        // Opening does not read the table files, so their damage shows only here. Only the holder of the lock may move the folder.
        let mayMove: Bool = error.kind == .corrupt && state.database.take() != nil
        if !mayMove || (try? setAside(because: error)) == nil { fail(error, &state) }
        return DeploymentLedger()
      }
    }
  }

  /// The function code that the served revisions in a data folder need.
  static func servedArchives(data: String, keys: StorageKeys) throws -> [SHA256Digest] {
    guard RecordDatabase.exists(in: data + "/definitions") else { return [] }
    let database = try SealedDatabase(.definitions, folder: data + "/definitions", keys: keys, readOnly: true)
    guard let ledger = try database.record(ledgerKey).map(DeploymentLedger.init) else { return [] }
    return try ledger.apis.values.compactMap(\.served).flatMap { try database.record(key($0)).map { try Revision($0).archives } ?? [] }
  }

  func revision(_ digest: RevisionDigest) -> Revision? { bytes(of: digest).flatMap { try? Revision($0) } }

  func bytes(of digest: RevisionDigest) -> [UInt8]? {
    let (bytes, database) = state.withLock { state in
      (state.revisions[digest], state.fault != nil && state.revisions[digest] == nil ? openForReading(&state) : state.database)
    }
    if let bytes { return bytes }
    do throws(DiskFault) { return try database?.record(RevisionStore.key(digest)) } catch {
      log.error("a deployed revision cannot be read", ["revision": .string(digest.short), "reason": .string(error.description)])
      return nil
    }
  }

  /// Keeps revisions before the ledger names them.
  func keep(_ revisions: [(digest: RevisionDigest, bytes: [UInt8])]) {
    if revisions.isEmpty { return }
    state.withLock { state in
      for (digest, bytes) in revisions { state.revisions[digest] = bytes }
      write(&state, removing: [])
    }
  }

  /// Keeps the ledger, and forgets the revisions that only the one before it named.
  func keep(_ ledger: DeploymentLedger, over before: DeploymentLedger) {
    if ledger == before { return state.withLock { catchUp(&$0) } }
    let gone = before.revisions.subtracting(ledger.revisions)
    state.withLock { state in
      state.ledger = ledger.bytes
      for digest in gone { state.revisions[digest] = nil }
      write(&state, removing: gone.map(RevisionStore.key))
    }
  }

  /// Gives the files back.
  func close() {
    state.withLock { state in
      catchUp(&state)
      state.database?.emptyLog()
      (state.database, state.isClosed) = (nil, true)
    }
  }

  // MARK: the disk

  /// Writes what a disk that failed has not taken.
  private func catchUp(_ state: inout State) {
    if state.ledger != nil || !state.revisions.isEmpty || state.fault != nil { write(&state, removing: []) }
  }

  private func write(_ state: inout State, removing: [[UInt8]]) {
    guard let database = open(&state) else { return }
    let records = (state.ledger.map { [(RevisionStore.ledgerKey, $0)] } ?? []) + state.revisions.map { (RevisionStore.key($0), $1) }
    do throws(DiskFault) {
      try database.write(records, removing: removing)
      (state.ledger, state.revisions) = (nil, [:])
      if state.fault != nil { log.info("deployments are stored on disk again", ["folder": .string(folder)]) }
      state.fault = nil
    } catch { fail(error, &state) }
  }

  /// Opening for writing needs free space. What is stored must be served on a full disk too.
  private func openForReading(_ state: inout State) -> SealedDatabase? {
    open(&state) ?? (try? SealedDatabase(.definitions, folder: folder, keys: keys, readOnly: true))
  }

  private func open(_ state: inout State) -> SealedDatabase? {
    if let database = state.database { return database }
    do throws(DiskFault) {
      do throws(DiskFault) { state.database = try make() } catch {
        guard error.kind == .corrupt else { throw error }
        try setAside(because: error)
        state.database = try make()
      }
      return state.database
    } catch {
      fail(error, &state)
      return nil
    }
  }

  private func setAside(because fault: DiskFault) throws(DiskFault) {
    let path = try DiskFolder.setAside(folder)
    log.error("the stored deployments are unusable and were set aside", ["folder": .string(path), "reason": .string(fault.description)])
  }

  private func make() throws(DiskFault) -> SealedDatabase {
    do {
      let data = String(folder[..<(folder.lastIndex(of: "/") ?? folder.startIndex)])
      try FileManager.default.createDirectory(atPath: data, withIntermediateDirectories: true)
      // What stages are given in variables may be secret.
      try FileManager.default.createDirectory(
        atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    } catch { throw DiskFault(.io, "cannot create \(folder): \(error.localizedDescription)") }
    return try SealedDatabase(.definitions, folder: folder, keys: keys)
  }

  /// A database that has failed once takes no more writes: the next one opens it again.
  private func fail(_ fault: DiskFault, _ state: inout State) {
    state.database = nil
    if state.fault == nil {
      log.error(
        "cannot store deployments on disk; they would not survive a restart",
        ["folder": .string(folder), "reason": .string(fault.description)])
    }
    state.fault = fault.description
    if state.isRetryDue { return }
    state.isRetryDue = true
    DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(1)) { [weak self] in self?.retry() }
  }

  private func retry() {
    state.withLock { state in
      state.isRetryDue = false
      if !state.isClosed { catchUp(&state) }
    }
  }
}
