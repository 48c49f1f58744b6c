// Owns what a node keeps of quotas below its data folder, so that what was used is not given again after a restart. It is written at once,
// many quotas together where many change, and brought to the device a moment later: no request waits for a disk.
import Cache
import Dispatch
import Foundation
import Gossip
import Observability
import Runtime
import Storage

/// Keeps quotas, on a queue of its own.
///
/// SAFETY: (@unchecked Sendable) what changes is used on the queue only.
final class QuotaStore: @unchecked Sendable {
  private static let format: UInt8 = 1

  let folder: String
  private let quotas: SharedQuotas
  private let log: NodeLog
  private let queue = DispatchQueue(label: "quotas", qos: .userInitiated)
  private var database: RecordDatabase?
  /// What was read at the start, for as long as the database has not been opened. The previous process may still be writing to it.
  private var readAtStart: [QuotaFact]?
  /// What could not be written yet; the newest of each quota holds.
  private var waiting: [UInt64: [UInt8]] = [:]
  /// What was written and may not have reached the device. It is written again if the database fails.
  private var unsynced: [UInt64: [UInt8]] = [:]
  private let failure: Locked<String?> = Locked(nil)
  private var isRetryDue: Bool = false
  private let syncing = DispatchQueue(label: "quotas sync")
  private var isSyncDue = false
  private var hasEnded = false
  /// For which a node may forget what was used when it is killed; so often a quota that is in use is written.
  private static let saveAfter = DispatchTimeInterval.milliseconds(2)
  /// For which the machine may forget what was used when it loses its power.
  private static let syncAfter = DispatchTimeInterval.milliseconds(50)

  /// Takes back what an earlier life has kept, and keeps what follows.
  /// - Parameter data: the node's data folder.
  init(data: String, _ quotas: SharedQuotas, log: NodeLog) {
    folder = data + "/usage"
    self.quotas = quotas
    self.log = log
    let kept = DiskFolder.hasDatabase(folder) ? read() : []
    // Opening takes as long as hundreds of requests, which a kill would take along. What fails is tried again, and said, with the first.
    if (try? open()) == nil { readAtStart = kept }
    quotas.restore(kept, now: SystemTime().wall().nanoseconds) { [weak self] in
      guard let self else { return }
      queue.asyncAfter(deadline: .now() + QuotaStore.saveAfter) { self.save() }
    }
  }

  /// Waits until everything is kept and the database closed: nothing of it may run while the process ends.
  func close() {
    let last = queue.sync { () -> RecordDatabase? in
      save(isRetry: true)
      hasEnded = true
      defer { database = nil }
      return database
    }
    syncing.sync {}
    try? last?.sync()
    last?.emptyLog()
  }

  /// Why counts would not survive a restart; nil if they would.
  var fault: String? { failure.withLock { $0 } }

  /// Brings all counts to the device.
  /// - Parameter completion: called once, on any thread, with the reason if that has failed.
  func flush(_ completion: @escaping @Sendable (String?) -> Void) {
    queue.async { [self] in
      if hasEnded { return completion("the node is stopping") }
      save(isRetry: true)
      sync { completion($0 ?? self.fault) }
    }
  }

  private func read() -> [QuotaFact] {
    do throws(DiskFault) {
      var database = try? RecordDatabase(folder: folder, .readOnly)
      if database == nil { database = try open() }
      guard let database else { return [] }
      return try QuotaStore.facts(in: database)
    } catch {
      // Opening does not read the table files, so their damage shows only here. Only the holder of the lock may move the folder.
      let mayMove: Bool = error.kind == .corrupt && (try? open()) != nil
      database = nil
      if !mayMove || (try? setAside(because: error)) == nil { fail(error) }
      return []
    }
  }

  /// While the disk fails, only retries try it, so that it is not opened again for every request.
  private func save(isRetry: Bool = false) {
    if hasEnded { return }
    var gone: [UInt64] = collectChanges()
    if fault == nil ? waiting.isEmpty && gone.isEmpty : !isRetry { return }
    do throws(DiskFault) {
      guard let database = try open() else { return }
      if let earlier = readAtStart {
        quotas.restore(try QuotaStore.facts(in: database), replacing: earlier, now: SystemTime().wall().nanoseconds)
        readAtStart = nil
        gone += collectChanges()
      }
      try database.write(waiting.map { (QuotaStore.key($0), $1) }, removing: gone.map(QuotaStore.key), isSynced: false)
      syncSoon()
      unsynced.merge(waiting) { _, newer in newer }
      waiting.removeAll(keepingCapacity: true)
      if failure.withLock({ $0.take() }) != nil { log.info("quota usage is stored on disk again", ["folder": .string(folder)]) }
    } catch { fail(error) }
  }

  /// Moves the changed quotas to `waiting`, and returns the keys of those that have expired.
  private func collectChanges() -> [UInt64] {
    let (kept, gone) = quotas.takeUnsaved(now: SystemTime().wall().nanoseconds)
    for (key, facts) in kept { waiting[key] = QuotaStore.record(facts) }
    return gone
  }

  private func syncSoon() {
    if isSyncDue { return }
    isSyncDue = true
    queue.asyncAfter(deadline: .now() + QuotaStore.syncAfter) { [self] in
      isSyncDue = false
      sync { _ in }
    }
  }

  private func sync(_ completion: @escaping @Sendable (String?) -> Void) {
    guard let database else { return completion(nil) }
    let batch = unsynced
    unsynced = [:]
    syncing.async { [self] in
      do throws(DiskFault) {
        try database.sync()
        completion(nil)
      } catch {
        queue.async { [self] in
          unsynced.merge(batch) { newer, _ in newer }
          fail(error)
          completion(error.description)
        }
      }
    }
  }

  private func open() throws(DiskFault) -> RecordDatabase? {
    if let database { return database }
    do {
      try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    } catch { throw DiskFault(.io, "\(folder) cannot be made: \(error.localizedDescription)") }
    do throws(DiskFault) { database = try RecordDatabase(folder: folder, .strict, bufferBytes: 1 << 20, detectsLoss: true) } catch {
      guard error.kind == .corrupt else { throw error }
      try setAside(because: error)
      database = try RecordDatabase(folder: folder, bufferBytes: 1 << 20, detectsLoss: true)
    }
    return database
  }

  private func setAside(because fault: DiskFault) throws(DiskFault) {
    let path = try DiskFolder.setAside(folder)
    log.error(
      "the stored quota usage is unreadable and was set aside; recovering it from other nodes",
      ["folder": .string(path), "reason": .string(fault.description)])
  }

  /// A database that has failed once takes no more writes: the next one opens it again.
  private func fail(_ fault: DiskFault) {
    database = nil
    waiting.merge(unsynced) { newer, _ in newer }
    unsynced = [:]
    if self.fault == nil {
      log.error(
        "cannot store quota usage on disk; it would not survive a restart",
        ["folder": .string(folder), "reason": .string(fault.description)])
    }
    failure.withLock { $0 = fault.description }
    if isRetryDue { return }
    isRetryDue = true
    queue.asyncAfter(deadline: .now() + .seconds(1)) { [weak self] in
      self?.isRetryDue = false
      self?.save(isRetry: true)
    }
  }

  // MARK: records

  private static func key(_ key: UInt64) -> [UInt8] { withUnsafeBytes(of: key.bigEndian) { Array($0) } }

  private static func record(_ facts: [QuotaFact]) -> [UInt8] {
    var writer = ByteWriter(reserving: 1 + 46 * facts.count)
    writer.write(format)
    for fact in facts { fact.encode(into: &writer) }
    return writer.bytes
  }

  private static func facts(in database: RecordDatabase) throws(DiskFault) -> [QuotaFact] {
    var all: [QuotaFact] = []
    for key in try database.keys() {
      if let value = try database.record(key) { all += facts(value) }
    }
    return all
  }

  /// What a later version has written another way is its own.
  private static func facts(_ record: [UInt8]) -> [QuotaFact] {
    // SAFETY: the array outlives the call; what is read is copied out of it.
    record.withUnsafeBytes { bytes in
      var reader = ByteReader(bytes)
      guard (try? reader.readUInt8()) == format else { return [] }
      var facts: [QuotaFact] = []
      while !reader.isAtEnd, let fact = try? QuotaFact(from: &reader) { facts.append(fact) }
      return facts
    }
  }
}
