// The folder in which a project's local AWS server stores its data between starts.
import Config
import Foundation
import Functions
import Runtime

public struct ProjectData: Sendable {
  /// `$XDG_STATE_HOME/tidegate`, or `~/.local/state/tidegate`.
  public static var root: String {
    let environment: [String: String] = ProcessInfo.processInfo.environment
    let given: String? = environment["XDG_STATE_HOME"].flatMap { $0.hasPrefix("/") ? $0 : nil }
    return (given ?? (environment["HOME"] ?? NSHomeDirectory()) + "/.local/state") + "/tidegate"
  }

  let folder: String
  /// The server inherits it, so the folder stays locked until the data is saved.
  let lock: Int32

  /// - Parameter project: an absolute path.
  static func folder(of project: String) -> String {
    "\(root)/projects/\(Configuration.Stack.plainName(BuildFiles.name(project)))-\(String(StableHash.hash(project), radix: 36))"
  }

  public static func makePrivateFolder(_ path: String) throws(FunctionError) {
    try BuildFiles.makeFolder(path)
    chmod(path, 0o700)
  }

  init(locking folder: String) throws(FunctionError) {
    try ProjectData.makePrivateFolder(folder)
    (self.folder, lock) = (folder, open(folder + "/lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600))
    guard lock >= 0 else { throw FunctionError("cannot write to \(folder); set XDG_STATE_HOME to a writable folder") }
    // The server of a process that was killed a moment ago may still be saving.
    for _ in 0..<100 {
      if flock(lock, LOCK_EX | LOCK_NB) == 0 { return }
      Thread.sleep(forTimeInterval: 0.05)
    }
    close(lock)
    throw FunctionError("another tidegate process uses the data in \(folder)")
  }

  /// Deletes the data of a project that is not running.
  public static func reset(_ project: String) throws(FunctionError) {
    guard BuildFiles.exists(folder(of: project)) else { return }
    let data: ProjectData = try ProjectData(locking: folder(of: project))
    defer { close(data.lock) }
    for name in BuildFiles.names(in: data.folder) where !["lock", "port"].contains(name) {
      try BuildFiles.attempt("delete \(data.folder)/\(name)") { try FileManager.default.removeItem(atPath: "\(data.folder)/\(name)") }
    }
  }
}
