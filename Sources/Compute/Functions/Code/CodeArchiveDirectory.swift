// Refuses a zip file whose central directory is too large, before libzip loads all of it into memory.
import Glibc

/// The sections refer to PKWARE's APPNOTE.TXT.
enum CodeArchiveDirectory {
  /// `CodeSize.entriesMax` entries with names of about 290 bytes.
  private static let bytesMax: UInt64 = 64 << 20
  /// The end record, its comment, and the Zip64 locator before it.
  private static let tailBytes: Int = 22 + 65_535 + 20

  /// A file that cannot be read is left to libzip, which says why.
  static func checkSize(_ path: String, label: String) throws(CodeError) {
    let file: Int32 = open(path, O_RDONLY | O_CLOEXEC)
    guard file >= 0 else { return }
    defer { close(file) }
    let size: Int = lseek(file, 0, SEEK_END)
    let tail: [UInt8] = read(file, at: max(size - tailBytes, 0), count: tailBytes)
    // libzip tries every end record (§4.3.16) in the tail. One that is larger than the file is a chance match.
    for at in 0..<max(tail.count - 21, 0) where tail[at] == 0x50 && number(tail, at, 4) == 0x0605_4b50 {
      var (entries, bytes): (UInt64, UInt64) = (number(tail, at + 10, 2), number(tail, at + 12, 4))
      if at >= 20, number(tail, at - 20, 4) == 0x0706_4b50 {
        // §4.3.15 and §4.3.14
        let record: [UInt8] = read(file, at: Int(clamping: number(tail, at - 12, 8)), count: 56)
        if record.count == 56 { (entries, bytes) = (number(record, 32, 8), number(record, 40, 8)) }
      }
      if bytes <= size, bytes > bytesMax || entries > CodeSize.entriesMax { throw CodeSize.tooManyEntries(label) }
    }
  }

  private static func read(_ file: Int32, at offset: Int, count: Int) -> [UInt8] {
    var bytes = [UInt8](repeating: 0, count: count)
    let received: Int = pread(file, &bytes, count, offset)
    return Array(bytes.prefix(max(received, 0)))
  }

  /// Little-endian.
  private static func number(_ bytes: [UInt8], _ offset: Int, _ count: Int) -> UInt64 {
    bytes[offset..<offset + count].reversed().reduce(0) { $0 << 8 | UInt64($1) }
  }
}
