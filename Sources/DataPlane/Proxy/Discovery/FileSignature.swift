// Detects that a file was rewritten or replaced, without reading it.
import Glibc

/// The identity, size and change time of the file that a path leads to. Symbolic links are followed, so swapping one changes it too.
public struct FileSignature: Sendable, Equatable {
  /// Empty if the file cannot be found.
  private let values: [Int64]

  public init(path: String) {
    var status = stat()
    guard stat(path, &status) == 0 else {
      values = []
      return
    }
    values = [
      Int64(truncatingIfNeeded: status.st_dev), Int64(truncatingIfNeeded: status.st_ino), Int64(status.st_size),
      Int64(status.st_ctim.tv_sec), Int64(status.st_ctim.tv_nsec),
    ]
  }
}
