// Detects that a file was rewritten or replaced, without reading it.
import Glibc
import Runtime

/// The identity, size and change time of the file that a path leads to. Symbolic links are followed, so swapping one changes it too.
public struct FileSignature: Sendable, Equatable {
  /// Empty if the file cannot be found.
  private let values: [Int64]

  public init(path: String) {
    var status = stat()
    self.init(stat(path, &status) == 0 ? status : nil)
  }

  /// A signature that every later write changes. Take it before reading the file.
  ///
  /// Nil if the file cannot be opened, or has changed in the last two seconds: a second write could then get the same timestamp.
  public init?(settled path: String) {
    // On NFS, `open` refreshes the cached attributes and `stat` does not.
    let descriptor: Int32 = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
    guard descriptor >= 0 else { return nil }
    defer { close(descriptor) }
    var status = stat()
    let now: Int = Int(SystemTime().wall().nanoseconds / 1_000_000_000)
    guard fstat(descriptor, &status) == 0, status.st_ctim.tv_sec > 0, status.st_ctim.tv_sec < now - 2 else { return nil }
    self.init(status)
  }

  private init(_ status: stat?) {
    guard let status else {
      values = []
      return
    }
    values = [
      Int64(truncatingIfNeeded: status.st_dev), Int64(truncatingIfNeeded: status.st_ino), Int64(status.st_size),
      Int64(status.st_ctim.tv_sec), Int64(status.st_ctim.tv_nsec), Int64(status.st_mtim.tv_sec), Int64(status.st_mtim.tv_nsec),
    ]
  }
}
