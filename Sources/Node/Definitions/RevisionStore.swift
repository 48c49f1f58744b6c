// Owns what a node keeps of deployments below its data folder: the ledger, and the revisions that it names. A disk that fails stops nobody:
// what could not be written stays in memory, is said, and is retried every second.
import Cache
import Config
import Foundation
import Observability
import Runtime
import Storage

/// Stores revisions and the ledger. Calls block.
///
/// The ledger is one record, which is all that earlier releases read. A change to a large ledger is written as a journal record of its
/// API. The whole ledger is written again after one change for every `apisPerJournalWrite` APIs, and when the store is closed.
final class RevisionStore: Sendable {
  private struct State {
    var database: SealedDatabase?
    var ledger: DeploymentLedger = DeploymentLedger()
    /// The APIs that have a journal record, and how many such records were written since the whole ledger was.
    var journal: Set<String> = []
    var journalWrites: Int = 0
    /// The revisions that a stored ledger or journal record has named. Those that are no longer needed go with the journal.
    var named: Set<RevisionDigest> = []
    /// What is not on the disk yet.
    var changed: Set<String> = []
    var revisions: [RevisionDigest: [UInt8]] = [:]
    /// Why not.
    var fault: String?
    var isRetryDue: Bool = false
    var isClosed: Bool = false
  }

  private static let ledgerKey = SealedDatabase.Store.definitions.markerKey
  private static let apisPerJournalWrite: Int = 32
  private static let journalTag: UInt8 = UInt8(ascii: "a")
  private static func journalKey(_ id: String) -> [UInt8] { [journalTag] + id.utf8 }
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
    guard DiskFolder.hasDatabase(folder) else { return DeploymentLedger() }
    return state.withLock { state in
      guard let database = openForReading(&state) else { return DeploymentLedger() }
      do throws(DiskFault) {
        guard let bytes = try database.record(RevisionStore.ledgerKey) else { return DeploymentLedger() }
        guard var ledger = try? DeploymentLedger(bytes) else {
          log.error("cannot read the stored deployments: another version wrote them", ["folder": .string(folder)])
          return DeploymentLedger()
        }
        state.named = ledger.revisions
        for record in try database.records(from: [RevisionStore.journalTag], to: [RevisionStore.journalTag + 1]) {
          for (id, api) in (try? DeploymentLedger(record.value))?.apis ?? [:] {
            ledger.set(id, api)
            state.journal.insert(id)
          }
        }
        if !state.journal.isEmpty { state.named.formUnion(ledger.revisions) }
        (state.ledger, state.journalWrites) = (ledger, state.journal.count)
        // Revisions that were written when the node died before it knew what they were for.
        let known = Set(state.named.map(RevisionStore.key) + state.journal.map(RevisionStore.journalKey))
        let strays = try database.keys().filter { $0 != RevisionStore.ledgerKey && !known.contains($0) }
        if !strays.isEmpty { try? state.database?.write([], removing: strays) }
        return ledger
      } catch {
        fail(error, &state)
        return DeploymentLedger()
      }
    }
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
      for (digest, bytes) in revisions {
        state.revisions[digest] = bytes
        state.named.remove(digest)
      }
      write(&state)
    }
  }

  /// Stores the ledger's entries of some APIs. An empty entry removes its API.
  func keep(_ apis: [String: DeploymentLedger.API]) {
    state.withLock { state in
      for (id, api) in apis where state.ledger[id] != api {
        state.ledger.set(id, api)
        state.changed.insert(id)
        state.named.formUnion(DeploymentLedger([id: api]).revisions)
      }
      catchUp(&state)
    }
  }

  /// Gives the files back.
  func close() {
    state.withLock { state in
      if state.journal.isEmpty { catchUp(&state) } else { write(&state, isWhole: true) }
      state.database?.emptyLog()
      (state.database, state.isClosed) = (nil, true)
    }
  }

  // MARK: the disk

  /// Writes what a disk that failed has not taken.
  private func catchUp(_ state: inout State) {
    if !state.changed.isEmpty || !state.revisions.isEmpty || state.fault != nil { write(&state) }
  }

  private func write(_ state: inout State, isWhole: Bool = false) {
    guard let database = open(&state) else { return }
    let writes: Int = state.journalWrites + state.changed.count
    let isWhole: Bool = isWhole || !state.changed.isEmpty && writes * RevisionStore.apisPerJournalWrite > state.ledger.apis.count
    let gone: Set<RevisionDigest> = isWhole ? state.named.subtracting(state.ledger.revisions) : []
    var records: [SealedDatabase.Record] = state.revisions.filter { !gone.contains($0.key) }.map { (RevisionStore.key($0), $1) }
    if isWhole {
      records.append((RevisionStore.ledgerKey, state.ledger.bytes))
    } else {
      records += state.changed.map { (RevisionStore.journalKey($0), DeploymentLedger([$0: state.ledger[$0]]).bytes) }
    }
    do throws(DiskFault) {
      try database.write(records, removing: gone.map(RevisionStore.key) + (isWhole ? state.journal.map(RevisionStore.journalKey) : []))
      state.named.subtract(gone)
      if isWhole {
        (state.journal, state.journalWrites) = ([], 0)
      } else {
        state.journal.formUnion(state.changed); state.journalWrites = writes
      }
      (state.changed, state.revisions) = ([], [:])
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
        let path = try DiskFolder.setAside(folder)
        log.error(
          "the stored deployments are unusable and were set aside", ["folder": .string(path), "reason": .string(error.description)])
        state.database = try make()
        state.changed.formUnion(state.ledger.apis.keys)
      }
      return state.database
    } catch {
      fail(error, &state)
      return nil
    }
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
