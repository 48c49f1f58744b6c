// A folder for files that are needed only while a command runs.
import Foundation

/// A private folder that is deleted with this object. If a signal ends the process first, a later command deletes it.
public final class TemporaryFolder {
  /// The sticky bit marks a folder that its owner has locked. A longer name would leave no room for the paths of Unix sockets.
  private static let lockedMode: mode_t = 0o1700
  /// The child of a killed process may still write to the folder.
  private static let abandonedSecondsMin: Int = 60
  private static let sweep: Void = removeAbandoned()

  public let path: String
  private let lock: Int32

  /// - Parameter prefix: a later command deletes the folder only if this starts with `tidegate-`.
  public init?(prefix: String) {
    TemporaryFolder.sweep
    var name: [CChar] = Array((NSTemporaryDirectory() + prefix + "-XXXXXX").utf8CString)
    guard mkdtemp(&name) != nil else { return nil }
    path = String(decoding: name.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
    lock = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    if flock(lock, LOCK_EX | LOCK_NB) == 0 { fchmod(lock, TemporaryFolder.lockedMode) }
  }

  deinit {
    BuildFiles.remove(path)
    close(lock)
  }

  private static func removeAbandoned() {
    for name in BuildFiles.names(in: NSTemporaryDirectory()) where name.hasPrefix("tidegate-") {
      let path: String = NSTemporaryDirectory() + name
      let descriptor: Int32 = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
      guard descriptor >= 0 else { continue }
      defer { close(descriptor) }
      var status: stat = stat()
      guard fstat(descriptor, &status) == 0, status.st_uid == geteuid(), status.st_mode & 0o7777 == lockedMode else { continue }
      let isOld: Bool = time(nil) - status.st_mtim.tv_sec >= abandonedSecondsMin
      if isOld, flock(descriptor, LOCK_EX | LOCK_NB) == 0 { BuildFiles.remove(path) }
    }
  }
}
