// A small file beside a store that describes what the store had on the device, so that a later loss can be noticed.
import Config
import Glibc
import Runtime

/// Holds two little-endian numbers and their hash. Write it after the store is synced. It is not synced itself, so it may lag behind the
/// store but is never ahead of it.
public struct MarkFile: Sendable {
  private static let byteCount: Int = 24

  private let path: String

  public init(_ path: String) { self.path = path }

  /// Nil if the file is missing or incomplete. Releases up to 0.3.0 write none.
  public func read() -> (UInt64, UInt64)? {
    guard let bytes = try? DataFile.read(path, bytesMax: MarkFile.byteCount), bytes.count == MarkFile.byteCount else { return nil }
    var words: [UInt64] = [0, 0, 0]
    words.withUnsafeMutableBytes { $0.copyBytes(from: bytes) }
    let numbers: (UInt64, UInt64) = (UInt64(littleEndian: words[0]), UInt64(littleEndian: words[1]))
    return MarkFile.words(numbers.0, numbers.1) == words ? numbers : nil
  }

  /// A failure only leaves the mark behind.
  public func write(_ first: UInt64, _ second: UInt64) {
    let file: Int32 = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
    guard file >= 0 else { return }
    _ = pwrite(file, MarkFile.words(first, second), MarkFile.byteCount, 0)
    close(file)
  }

  public func remove() { unlink(path) }

  private static func words(_ first: UInt64, _ second: UInt64) -> [UInt64] {
    [first, second, StableHash.hash("\(first) \(second)")].map(\.littleEndian)
  }
}
