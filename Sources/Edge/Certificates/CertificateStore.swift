// Stores certificates, pending orders and account keys, encrypted, in a file and in the cluster's register.
import ACME
import ClusterServices
import Config
import Glibc
import Gossip
import Observability
import Runtime
import Storage

/// The file and the register repair each other: whichever has the older version of a record gets the newer one. Any thread may use the
/// store, but only `certificates` and `certificate` may be called on a worker, because the other methods write to disk.
public final class CertificateStore: Sendable {
  private struct State {
    var configuration: Configuration
    var box: SecretBox?
    var records: [String: SealedRecord] = [:]
    /// When the register was first seen to lack pieces of a record. They may still be on their way.
    var incompleteSince: [String: MonotonicTime] = [:]
    /// Records whose pieces may be sealed under an earlier key.
    var unchecked: Set<String> = []
    var isSaved: Bool = true
    var hasReportedSave: Bool = false
  }

  static let fileName: String = "certificates"
  private static let magic: [UInt8] = Array("TGCERTS1".utf8)
  private static let fileBytesMax: Int = 64 << 20
  private static let repairDelay: Duration = .seconds(5)
  /// For how long a record outlives its certificate and its last change.
  private static let retentionSeconds: Int64 = 30 * 86_400

  private let path: String
  private let mirror: RegisterMirror
  private let log: NodeLog
  private let state: Locked<State>
  private let changedIDs: Locked<Set<String>> = Locked([])
  private let decoded: Locked<[String: CertificateRecord]> = Locked([:])

  /// - Throws: if the file exists and cannot be read.
  init(_ configuration: Configuration, mirror: RegisterMirror, log: NodeLog) throws(DataFile.Fault) {
    (path, self.mirror, self.log) = (configuration.node.data + "/" + CertificateStore.fileName, mirror, log)
    state = Locked(State(configuration: configuration))
    try state.withLock { state throws(DataFile.Fault) in try load(&state) }
    mirror.observe { [self] name in
      guard name.hasPrefix(SealedRecord.piecePrefix), let id = name.split(separator: "/").dropFirst().first else { return }
      changedIDs.withLock { _ = $0.insert(String(id)) }
    }
  }

  /// Takes over changed cluster keys. What is stored is sealed again under the first one.
  func use(_ configuration: Configuration) {
    state.withLock { state in
      defer { state.configuration = configuration }
      guard configuration.cluster?.keys != state.configuration.cluster?.keys else { return }
      (state.box, state.unchecked, state.isSaved) = (nil, Set(state.records.keys), state.records.isEmpty)
    }
  }

  // MARK: reading and writing

  var certificates: [CertificateRecord] { decoded.withLock { Array($0.values) } }

  func certificate(directory: String, name: String) -> CertificateRecord {
    let id: String = SealedRecord.id(directory: directory, name: name)
    return decoded.withLock { $0[id] } ?? CertificateRecord(directory: directory, name: name)
  }

  func save(_ record: CertificateRecord) {
    let expiresAt: Int64 = max(record.issued?.notAfter ?? 0, SystemTime().seconds) + CertificateStore.retentionSeconds
    write(SealedRecord.id(directory: record.directory, name: record.name), record.json, record.issued?.receivedAt ?? 0, expiresAt)
  }

  func accountKey(directory: String) -> String? {
    state.withLock { $0.records[SealedRecord.id(directory: directory, name: "")]?.content["account_key"]?.stringValue }
  }

  func save(accountKey: String, directory: String) {
    write(SealedRecord.id(directory: directory, name: ""), ["account_key": .string(accountKey)], 0, .max)
  }

  private func write(_ id: String, _ content: JSONValue, _ issuedAt: Int64, _ expiresAt: Int64) {
    state.withLock { state in
      let old: SealedRecord? = state.records[id]
      let record = SealedRecord(
        id: id, issuedAt: max(issuedAt, old?.issuedAt ?? 0), revision: (old?.revision ?? 0) + 1, expiresAt: expiresAt, content: content)
      take(record, &state)
      publish(record, &state)
      saveIfNeeded(&state)
    }
  }

  private func take(_ record: SealedRecord, _ state: inout State) {
    (state.records[record.id], state.isSaved) = (record, false)
    decoded.withLock { $0[record.id] = CertificateRecord(json: record.content) }
  }

  private func box(_ state: inout State) throws(DataFile.Fault) -> SecretBox {
    let box: SecretBox = if let known = state.box { known } else { try SecretBox(state.configuration, purpose: "certificates") }
    state.box = box
    return box
  }

  // MARK: the register

  /// Compares the records that have changed on either side, and saves the file if it is behind.
  public func synchronize() {
    state.withLock { state in
      let now: Int64 = SystemTime().seconds
      for record in state.records.values where record.expiresAt < now {
        (state.records[record.id], state.isSaved) = (nil, false)
        decoded.withLock { $0[record.id] = nil }
        removePieces(of: record.id, from: 0)
      }
      let ids: Set<String> = changedIDs.withLock { exchange(&$0, with: []) }.union(state.incompleteSince.keys).union(state.unchecked)
      if mirror.cluster != nil, !ids.isEmpty, let box = try? box(&state) {
        for id in ids { reconcile(id, box, now: now, &state) }
      }
      state.unchecked = []
      saveIfNeeded(&state)
    }
  }

  private func reconcile(_ id: String, _ box: SecretBox, now: Int64, _ state: inout State) {
    let since: MonotonicTime = state.incompleteSince.removeValue(forKey: id) ?? SystemTime().monotonic()
    guard let shared = SealedRecord(id: id, box: box, piece: { mirror[$0] }), shared.id == id else {
      guard let own = state.records[id] else { return }
      let isUnknown: Bool = state.unchecked.contains(id) && mirror[SealedRecord.pieceName(id, 0)] == nil
      if !isUnknown && SystemTime().monotonic() - since < CertificateStore.repairDelay {
        state.incompleteSince[id] = since
      } else {
        publish(own, &state)
      }
      return
    }
    if state.records[id].map(shared.supersedes) ?? true {
      guard shared.expiresAt >= now else { return removePieces(of: id, from: 0) }
      take(shared, &state)
    }
    let hasOldSeal: Bool = state.unchecked.contains(id) && !box.isSealedWithFirstKey(mirror[SealedRecord.pieceName(id, 0)] ?? [])
    if let own = state.records[id], own.supersedes(shared) || hasOldSeal { publish(own, &state) }
  }

  private func publish(_ record: SealedRecord, _ state: inout State) {
    guard mirror.cluster != nil, let box = try? box(&state) else { return }
    let pieces: [[UInt8]] = record.pieces(box)
    for (index, piece) in pieces.enumerated() { mirror.write(SealedRecord.pieceName(record.id, index), piece) }
    removePieces(of: record.id, from: pieces.count)
    // If the register refuses the pieces, nothing reports a change. The next comparison then finds them missing.
    state.incompleteSince[record.id] = SystemTime().monotonic()
  }

  private func removePieces(of id: String, from first: Int) {
    var index: Int = first
    while mirror[SealedRecord.pieceName(id, index)] != nil {
      mirror.write(SealedRecord.pieceName(id, index), nil)
      index += 1
    }
  }

  // MARK: the file

  private func load(_ state: inout State) throws(DataFile.Fault) {
    guard let bytes = try DataFile.read(path, bytesMax: CertificateStore.fileBytesMax) else { return }
    let (box, sealed): (SecretBox, [UInt8]) = (try box(&state), Array(bytes.dropFirst(CertificateStore.magic.count)))
    guard let plain = box.open(sealed, context: CertificateStore.fileName), let records = (try? JSONValue.parse(plain))?.arrayValue else {
      guard rename(path, path + ".unreadable") == 0 else { throw DataFile.Fault(cannot: "move", path) }
      return log.error(
        "the stored certificates are damaged or encrypted under another key; they will come from other nodes or be ordered again",
        ["moved_to": .string(path + ".unreadable")])
    }
    for record in records.compactMap(SealedRecord.init(json:)) { take(record, &state) }
    (state.unchecked, state.isSaved) = (Set(state.records.keys), box.isSealedWithFirstKey(sealed))
  }

  private func writeFile(_ state: inout State) throws(DataFile.Fault) {
    guard !state.isSaved else { return }
    let plain: [UInt8] = JSONValue.array(state.records.values.map(\.json)).serialized()
    try DataFile.replace(path, CertificateStore.magic + box(&state).seal(plain, context: CertificateStore.fileName))
    (state.isSaved, state.hasReportedSave) = (true, false)
  }

  private func saveIfNeeded(_ state: inout State) {
    do { try writeFile(&state) } catch {
      guard !exchange(&state.hasReportedSave, with: true) else { return }
      log.error(
        "cannot store the certificates; they may be ordered again after a restart; retrying", ["reason": .string(error.description)])
    }
  }
}
