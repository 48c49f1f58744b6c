// A body on its way to disk: bytes are collected into chunks here and handed to the writer. Whether the body is whole, the caller knows.
import Runtime

/// A store whose body arrives over time. Dropping it, or `abort`, leaves no entry.
public final class DiskFill: Sendable {
  let shared: DiskShared
  let parts: DiskEntryParts
  let number: UInt64
  /// What the writer knows about it, and who hears of that.
  let written = Locked<Written>(Written())
  private let collected: Locked<Collected>

  struct Written {
    var generation: UInt64 = 0
    /// The index that the next chunk must have; a gap means that a chunk was given up.
    var nextIndex: UInt32 = 1
    /// The way to the chunks that can be read; it keeps their generation.
    var readable: DiskCursor?
    /// Told how many bytes of the body can be read.
    var told: (@Sendable (Int) -> Void)?
  }

  private struct Collected {
    var first: [UInt8] = []
    /// The same, for those who read while the rest is coming.
    var beginning: [UInt8] = []
    var current: [UInt8] = []
    var bodyBytes: UInt64 = 0
    var nextIndex: UInt32 = 0
    var isOver = false
    /// Bytes claimed from the write-behind's bound and not handed over.
    var held: Int { first.count + current.count }
  }

  init(shared: DiskShared, parts: DiskEntryParts, number: UInt64) {
    self.shared = shared
    self.parts = parts
    self.number = number
    collected = Locked(Collected())
  }

  deinit { end() }

  /// Adds bytes to the body.
  /// - Returns: false when the store is over, because too much waits to be written or the body is too long for the tier; nothing is stored
  ///   then, and what was stored under the key before is removed.
  public func append(_ bytes: UnsafeRawBufferPointer) -> Bool {
    if bytes.isEmpty { return true }
    let accepted = collected.withLock { collected in !collected.isOver && add(bytes, &collected) }
    if !accepted { shed() }
    return accepted
  }

  private func add(_ bytes: UnsafeRawBufferPointer, _ collected: inout Collected) -> Bool {
    let (sum, overflow) = collected.bodyBytes.addingReportingOverflow(UInt64(bytes.count))
    guard !overflow, sum <= DiskTier.bodyBytesMax(shared.options), shared.queue.claim(bytes.count) else { return false }
    collected.bodyBytes = sum
    var rest = bytes[...]
    while !rest.isEmpty {
      let room = shared.options.chunkBytes - collected.current.count
      collected.current.append(contentsOf: rest.prefix(room))
      rest = rest.dropFirst(room)
      if collected.current.count == shared.options.chunkBytes && !handOver(&collected) {
        // What is left of `bytes` was claimed too, and nobody holds it.
        shared.queue.giveBack(rest.count)
        return false
      }
    }
    return true
  }

  /// A chunk is full or the last. The first stays here: it goes with the head, which goes last.
  private func handOver(_ collected: inout Collected) -> Bool {
    let index = collected.nextIndex
    if index == 0 {
      collected.first = collected.current
      collected.beginning = collected.current
    } else if !shared.queue.add(.chunk(self, index: index, collected.current)) {
      return false
    }
    collected.current = []
    collected.nextIndex = index + 1
    return true
  }

  // MARK: reading meanwhile

  /// Has `told` hear, on the writer's thread, how many bytes of the body can be read; from the second chunk on.
  public func whenWritten(_ told: @escaping @Sendable (Int) -> Void) {
    let readable = written.withLock { written -> Int? in
      written.told = told
      return written.readable?.bodyBytes
    }
    if let readable { told(readable) }
  }

  /// What has been written of the body: its first chunk, and the way to the others. Nil where that is nothing, or too many bodies are being
  /// read.
  public func read() -> (first: [UInt8], rest: DiskCursor)? {
    guard let rest = written.withLock({ $0.readable })?.another() else { return nil }
    return (collected.withLock { $0.beginning }, rest)
  }

  /// On the writer's thread: so much of the body can be read in a generation.
  func noteWritten(_ bytes: UInt64, in generation: DiskGeneration) {
    var record = HeadRecord(number: number)
    record.chunkBytes = UInt32(shared.options.chunkBytes)
    record.bodyBytes = bytes
    // Whatever others read: what is written can be read.
    shared.cursors.wrappingAdd(1, ordering: .relaxed)
    let readable = DiskCursor(shared: shared, generation: generation, hash: parts.key.hash, record: record)
    let told = written.withLock { written in
      written.readable = readable
      return written.told
    }
    told?(Int(clamping: bytes))
  }

  /// The body is whole: the entry becomes valid once the writer has written it.
  /// - Returns: whether it is to be written.
  public func commit() -> DiskStoring {
    let outcome = collected.withLock { collected -> DiskStoring in
      guard !collected.isOver else { return .shed }
      if !collected.current.isEmpty && !handOver(&collected) { return .off }
      guard shared.queue.add(.commit(self, first: collected.first, bodyBytes: collected.bodyBytes)) else { return .off }
      collected.isOver = true
      collected.first = []
      return .accepted
    }
    if outcome == .off { end() }
    return outcome
  }

  /// The body broke off or is not to be stored after all.
  public func abort() { end() }

  private func shed() {
    let wasOver = collected.withLock { $0.isOver }
    end()
    if wasOver { return }
    shared.counters.shed.count()
    _ = shared.queue.addRemoval(parts.key.hash, nil)
  }

  private func end() {
    let held = collected.withLock { collected in
      defer {
        collected.isOver = true
        collected.first = []
        collected.current = []
      }
      return collected.held
    }
    shared.queue.giveBack(held)
  }
}
