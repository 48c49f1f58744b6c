// The database's files, open for reading beside it. A descriptor is never closed while the tier lives: another file, or none, is put behind
// its number, so that a thread that reads meanwhile finds what does not fit its place, and nothing else.
import CEpoll
import Glibc
import Runtime
import Synchronization

/// SAFETY: (@unchecked Sendable) slots are atomics in memory that lives as long as this; all else is behind the lock.
final class DiskFiles: @unchecked Sendable {
  /// Files that are open at once, besides those that the database has open itself.
  static let slotsMax = 1024

  private struct Slot: ~Copyable {
    let descriptor = Atomic<Int32>(-1)
    /// Counts the files that this was; a place knows which one it means.
    let serial = Atomic<UInt32>(0)
    /// Threads that rely on no other file coming behind its number.
    let pins = Atomic<Int32>(0)
  }

  private struct Table {
    /// The slot of each open file, by its number.
    var slots: [UInt64: Int] = [:]
    /// What each slot is: the file's number, and the generation that it belongs to.
    var files: [(number: UInt64, generation: UInt64)?] = Array(repeating: nil, count: slotsMax)
  }

  private let folder: String
  private let slots: UnsafeMutablePointer<Slot>
  private let table = Locked(Table())
  /// What is behind the number of a slot that is free.
  private let nothing = Glibc.open("/dev/null", O_RDONLY | O_CLOEXEC)
  /// The file system does not say whether a read would wait, as tmpfs does not.
  private let isUnsupported = Atomic<Bool>(false)

  /// - Parameter folder: the database's.
  init(folder: String) {
    self.folder = folder
    slots = .allocate(capacity: DiskFiles.slotsMax)
    for index in 0..<DiskFiles.slotsMax { (slots + index).initialize(to: Slot()) }
  }

  deinit {
    for index in 0..<DiskFiles.slotsMax {
      let descriptor = slots[index].descriptor.load(ordering: .relaxed)
      if descriptor >= 0 { close(descriptor) }
    }
    if nothing >= 0 { close(nothing) }
    slots.deinitialize(count: DiskFiles.slotsMax)
    slots.deallocate()
  }

  /// Opens a blob file, if it is not open.
  /// - Parameters:
  ///   - number: the one in the file's name.
  ///   - generation: what it belongs to.
  /// - Returns: where it is open; nil if it cannot be, or is of no use.
  func open(_ number: UInt64, of generation: UInt64) -> (slot: UInt32, serial: UInt32)? {
    if nothing < 0 || isUnsupported.load(ordering: .relaxed) { return nil }
    return table.withLock { table in
      if let at = table.slots[number] { return (UInt32(at), slots[at].serial.load(ordering: .relaxed)) }
      // Whoever has a slot keeps it: what is read again and again is worth more than what was asked for last.
      let free = table.files.indices.first { table.files[$0] == nil && slots[$0].pins.load(ordering: .sequentiallyConsistent) == 0 }
      guard let at = free else { return nil }
      let digits = String(number)
      let name = String(repeating: "0", count: max(0, 6 - digits.utf8.count)) + digits
      let file = Glibc.open("\(folder)/\(name).blob", O_RDONLY | O_CLOEXEC)
      if file < 0 { return nil }
      tg_keep_access_time(file)
      // As RocksDB has it: a body's neighbours are nobody's next wish.
      posix_fadvise(file, 0, 0, POSIX_FADV_RANDOM)
      put(file, at)
      table.files[at] = (number, generation)
      table.slots[number] = at
      return (UInt32(at), slots[at].serial.load(ordering: .relaxed))
    }
  }

  /// Lets go of the files of all generations but these, and of deleted ones, so that their room is free.
  func keep(only generations: Set<UInt64>) {
    table.withLock { table in
      for (at, file) in table.files.enumerated() {
        guard let file, !generations.contains(file.generation) || isDeleted(at) else { continue }
        table.slots[file.number] = nil
        table.files[at] = nil
        slots[at].serial.wrappingAdd(1, ordering: .sequentiallyConsistent)
        _ = tg_replace(slots[at].descriptor.load(ordering: .relaxed), nothing)
      }
    }
  }

  private func isDeleted(_ at: Int) -> Bool {
    var status = stat()
    return fstat(slots[at].descriptor.load(ordering: .relaxed), &status) == 0 && status.st_nlink == 0
  }

  /// Puts a file behind a slot's number.
  private func put(_ file: Int32, _ at: Int) {
    slots[at].serial.wrappingAdd(1, ordering: .releasing)
    let descriptor = slots[at].descriptor.load(ordering: .relaxed)
    if descriptor < 0 { return slots[at].descriptor.store(file, ordering: .releasing) }
    _ = tg_replace(descriptor, file)
    close(file)
  }

  /// Of a place's file; nil where that is gone. Another file may be behind it at any time.
  func descriptor(of place: DiskPlace) -> Int32? {
    guard Int(place.slot) < DiskFiles.slotsMax, slots[Int(place.slot)].serial.load(ordering: .acquiring) == place.serial else { return nil }
    return slots[Int(place.slot)].descriptor.load(ordering: .relaxed)
  }

  /// As `descriptor(of:)`, and until `unpin` that file is behind it, or none.
  func pin(_ place: DiskPlace) -> Int32? {
    guard Int(place.slot) < DiskFiles.slotsMax else { return nil }
    let slot = slots + Int(place.slot)
    slot.pointee.pins.wrappingAdd(1, ordering: .sequentiallyConsistent)
    if slot.pointee.serial.load(ordering: .sequentiallyConsistent) == place.serial {
      return slot.pointee.descriptor.load(ordering: .relaxed)
    }
    unpin(place.slot)
    return nil
  }

  func unpin(_ slot: UInt32) { slots[Int(slot)].pins.wrappingSubtract(1, ordering: .releasing) }

  /// Brings a body to the page cache, and waits for it without copying it: for its middle, and for its ends, whose pages may have come
  /// with its neighbours. Where a device brings another page later still, the body's reader finds that and looks it up.
  /// - Returns: false where it cannot be read.
  func load(_ place: DiskPlace) -> Bool {
    guard let descriptor = descriptor(of: place) else { return false }
    let (start, count) = (off_t(place.offset), off_t(place.storedBytes))
    posix_fadvise(descriptor, start, count, POSIX_FADV_WILLNEED)
    var byte: UInt8 = 0
    return [count / 2, 0, count - 1].allSatisfy { pread(descriptor, &byte, 1, start + $0) == 1 }
  }

  /// Reads what is stored at a place, if all of it is in the page cache.
  /// - Parameters:
  ///   - out: room for `storedBytes`.
  ///   - descriptor: the place's.
  func read(_ place: DiskPlace, into out: UnsafeMutableRawPointer, from descriptor: Int32) -> Bool {
    let count = tg_read_cached(descriptor, out, Int(place.storedBytes), place.offset)
    if count < 0 && tg_errno() == EOPNOTSUPP { isUnsupported.store(true, ordering: .relaxed) }
    return count == Int(place.storedBytes)
  }
}
