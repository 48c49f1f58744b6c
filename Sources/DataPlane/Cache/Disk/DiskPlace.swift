// Where the body of a stored response lies in a file, so that a worker can have it without a lookup and without another thread: as long as
// it is in the machine's page cache, reading it never waits for the disk. Which responses are read so is the caller's.
import CEpoll
import CLZ4

/// The place of a body. What is read there is checked, so that an outdated one gives nothing.
public struct DiskPlace: BitwiseCopyable, Sendable, Equatable {
  /// Which open file it is in, and which one that was when the place was made (`DiskFiles`).
  var slot: UInt32
  var serial: UInt32
  public internal(set) var offset: UInt64
  var storedBytes: UInt32
  /// Bytes before the body in what is unpacked; nil where the body lies there as it is.
  var headBytes: UInt32?
  /// Bytes of the body.
  var bodyBytes: UInt32
  /// `DiskCheck` of what is stored.
  var check: UInt64

  /// Reads a place back from its bytes; nil for any other count of them.
  public init?(_ bytes: UnsafeRawBufferPointer) {
    guard bytes.count == MemoryLayout<DiskPlace>.size else { return nil }
    self = bytes.loadUnaligned(as: DiskPlace.self)
  }

  init(slot: UInt32, serial: UInt32, offset: UInt64, storedBytes: UInt32, headBytes: UInt32?, bodyBytes: UInt32, check: UInt64) {
    self.slot = slot
    self.serial = serial
    self.offset = offset
    self.storedBytes = storedBytes
    self.headBytes = headBytes
    self.bodyBytes = bodyBytes
    self.check = check
  }

  /// Bytes of the body.
  public var bytes: Int { Int(bodyBytes) }

  /// What a body with its head has at most, to be read so: a worker reads it in one go.
  static let plainBytesMax = 160 << 10
}

/// One thread's way to bodies in the page cache.
///
/// SAFETY: (@unchecked Sendable) used by one thread at a time; the buffers live as long as this.
public final class DiskPageReader: @unchecked Sendable {
  let files: DiskFiles
  private let stored = UnsafeMutableRawBufferPointer.allocate(byteCount: DiskPlace.plainBytesMax, alignment: 64)
  private let plain = UnsafeMutableRawBufferPointer.allocate(byteCount: DiskPlace.plainBytesMax, alignment: 64)
  /// The file in which the body that was read last stands as it is, where it is worth sending from there; until `letGo` its number
  /// means no other.
  public private(set) var file: Int32?
  private var pinned: UInt32?
  private static let fileBytesMin = 32 << 10

  init(_ files: DiskFiles) { self.files = files }

  /// `file` is needed no more.
  public func letGo() {
    file = nil
    if let slot = pinned.take() { files.unpin(slot) }
  }

  deinit {
    letGo()
    stored.deallocate()
    plain.deallocate()
  }

  /// The body at a place, valid until the next call; nil where it is not there any more, or not all of it in the page cache.
  public func read(_ place: DiskPlace) -> UnsafeRawBufferPointer? {
    let count = Int(place.storedBytes)
    letGo()
    guard count <= stored.count, let start = stored.baseAddress, let descriptor = files.pin(place) else { return nil }
    // What is checked is what is sent.
    pinned = place.slot
    if place.headBytes == nil && count >= DiskPageReader.fileBytesMin { file = descriptor }
    guard files.read(place, into: start, from: descriptor) else { return nil }
    guard DiskCheck.of(UnsafeRawBufferPointer(start: start, count: count)) == place.check else { return nil }
    let bytes = Int(place.bodyBytes)
    guard let head = place.headBytes.map({ Int($0) }) else { return UnsafeRawBufferPointer(start: start, count: bytes) }
    guard head + bytes <= plain.count, let out = plain.baseAddress else { return nil }
    // SAFETY: LZ4_decompress_safe writes at most as much as it is told, which fits, and reads no more than was read.
    let written = LZ4_decompress_safe(
      start.assumingMemoryBound(to: CChar.self), out.assumingMemoryBound(to: CChar.self), Int32(count), Int32(head + bytes))
    return Int(written) == head + bytes ? UnsafeRawBufferPointer(start: out + head, count: bytes) : nil
  }
}
