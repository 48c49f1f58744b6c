// The pieces of uploads on this node's disk, and the uploads that it lacks.
//
//   h DIGEST/OFFSET  marks a stored piece, so that a listing reads no content
//   v DIGEST/OFFSET  its content
import Runtime

final class UploadInventory: Sendable {
  private struct State {
    /// The complete uploads of which a piece is not here. The time is set if no node had it, and says when to try again.
    var missing: [SHA256Digest: MonotonicTime?] = [:]
    var sizes: [SHA256Digest: Int] = [:]
    var mayHaveUnlisted: Bool = true
    var failure: String?
  }

  /// Uploads must not take the space that the log needs.
  private static let reservedBytes: Int = 16 << 20
  private static let markTag: [UInt8] = [UInt8(ascii: "h")]
  private static let contentTag: [UInt8] = [UInt8(ascii: "v")]

  private let disk: any RecordDisk
  private let records: LocalRecords
  private let state: Locked<State> = Locked(State())
  /// By digest. An upload is not removed between the check that a piece is here and the confirmation of that.
  private let locks: NamedLocks = NamedLocks()

  init(_ disk: any RecordDisk, _ records: LocalRecords) throws {
    (self.disk, self.records) = (disk, records)
    // A damaged database stops the start.
    _ = try disk.view().value(of: UploadInventory.markTag)
    review(records.summaries(prefix: UploadManifest.prefix).map(\.key.description))
    records.observers.add(prefixes: [UploadManifest.prefix]) { [weak self] keys, done in
      self?.review(keys)
      done()
    }
  }

  var missing: [SHA256Digest] { state.withLock { Array($0.missing.keys) } }
  var missingCount: Int { state.withLock { $0.missing.count } }
  /// The missing uploads that no running node has.
  var unavailable: [SHA256Digest] { state.withLock { $0.missing.filter { $0.value != nil }.map(\.key) } }
  var dueToFetch: [SHA256Digest] { state.withLock { $0.missing.filter { $0.value ?? .zero <= Waiting.now }.map(\.key) } }
  /// Whether this node has every upload that it can get.
  var isComplete: Bool { state.withLock { $0.missing.values.allSatisfy { $0 != nil } } }
  var totalBytes: Int { state.withLock { $0.sizes.values.reduce(0, +) } }
  /// Why missing uploads cannot be stored.
  var failure: String? { state.withLock { $0.missing.isEmpty ? nil : $0.failure } }

  /// Compares manifests with the stored pieces.
  func review(_ keys: [String]) {
    for digest in keys.compactMap({ UploadManifest.digest(key: $0) ?? LegacyRecords.piece(key: $0)?.digest }) {
      let manifest: UploadManifest? = try? records.manifest(digest)
      let isMissing: Bool = manifest.map { $0.isComplete && !$0.pieces.allSatisfy(contains) } ?? false
      state.withLock { state in
        state.sizes[digest] = manifest?.size
        state.missing[digest] = isMissing ? .some(state.missing[digest] ?? nil) : .none
        if manifest == nil { state.mayHaveUnlisted = true }
      }
    }
  }

  /// Stops waiting for an upload, and tries it less often.
  func postpone(_ digest: SHA256Digest) {
    state.withLock { if $0.missing[digest] != nil { $0.missing[digest] = Waiting.now + .seconds(2) } }
  }

  /// Waits for the postponed uploads again, because a node that has them may be back.
  func resumeAll() { state.withLock { $0.missing = $0.missing.mapValues { _ in nil } } }

  // MARK: pieces

  /// Pieces of release 0.2.0 are only ever moved here, so looking there first misses none.
  private func contains(_ piece: CodePiece) -> Bool { records.legacy.contains(piece) || isStored(piece) }

  private func isStored(_ piece: CodePiece) -> Bool {
    (try? disk.view().value(of: UploadInventory.markTag + piece.description.utf8)) != nil
  }

  func content(of piece: CodePiece) throws -> [UInt8]? {
    try (try? records.legacy.content(of: piece)) ?? disk.view().value(of: UploadInventory.contentTag + piece.description.utf8)
  }

  /// Syncs a piece to the disk, unless it is there.
  /// - Returns: false if `load` returned nil.
  func store(_ piece: CodePiece, replacing: Bool = false, _ load: () throws -> [UInt8]?) throws -> Bool {
    try locks.withLock(piece.digest.description) {
      if !replacing && isStored(piece) { return true }
      do {
        guard disk.freeBytes >= UploadInventory.reservedBytes else { throw RecordError.unavailable("the disk has under 16 MiB free") }
        guard let content = try load() else { return false }
        let name: [UInt8] = Array(piece.description.utf8)
        let operations: [StorageBatch.Operation] = [
          .put(key: UploadInventory.markTag + name, value: [1]), .put(key: UploadInventory.contentTag + name, value: content),
        ]
        try disk.write(StorageBatch(operations: operations, needsSync: true))
      } catch {
        state.withLock { [reason = "\(error)"] in $0.failure = reason }
        throw RecordError.unavailable("This node cannot store the upload: \(error). Nothing was changed.")
      }
      state.withLock { $0.failure = nil }
      return true
    }
  }

  /// Deletes the pieces that have no manifest.
  func removeUnlisted() throws {
    guard records.status.isEstablished, state.withLock({ exchange(&$0.mayHaveUnlisted, with: false) }) else { return }
    var (isDone, hasRemoved): (Bool, Bool) = (false, false)
    defer { if !isDone { state.withLock { $0.mayHaveUnlisted = true } } }
    let tags: [[UInt8]] = [UploadInventory.markTag, UploadInventory.contentTag]
    let pieces: [CodePiece] = try disk.view().scan(from: tags[0], to: StorageLayout.end(of: tags[0]), bytesMax: .max).compactMap {
      CodePiece(String(decoding: $0.key.dropFirst(), as: UTF8.self))
    }
    for (digest, pieces) in Dictionary(grouping: pieces, by: \.digest) where records.summary(UploadManifest.key(digest)) == nil {
      try locks.withLock(digest.description) {
        guard records.summary(UploadManifest.key(digest)) == nil else { return }
        try disk.write(StorageBatch(operations: pieces.flatMap { piece in tags.map { .delete(key: $0 + piece.description.utf8) } }))
        hasRemoved = true
      }
      // The manifest may have returned while the pieces were deleted.
      if records.summary(UploadManifest.key(digest)) != nil { review([UploadManifest.key(digest)]) }
    }
    isDone = true
    if hasRemoved { disk.compact() }
  }
}
