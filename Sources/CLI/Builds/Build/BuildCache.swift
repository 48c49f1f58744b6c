// The folder outside the user's project that holds installed packages, tools and build results.
import Foundation
import Functions
import Proxy
import Runtime

/// Shared by all projects of a user. Several processes can use it at once.
struct BuildCache {
  let folder: String

  /// `$XDG_CACHE_HOME/tidegate`, or `~/.cache/tidegate`.
  init() {
    let environment: [String: String] = ProcessInfo.processInfo.environment
    let given: String? = environment["XDG_CACHE_HOME"].flatMap { $0.hasPrefix("/") ? $0 : nil }
    folder = (given ?? (environment["HOME"] ?? NSHomeDirectory()) + "/.cache") + "/tidegate"
  }

  /// Where the entry for these inputs is, whether or not it exists.
  func path(_ kind: String, key: [String]) -> String { "\(folder)/\(kind)/\(digest(key))" }

  func digest(_ key: [String]) -> String { String(SHA256Hasher().digest(key.joined(separator: "\0")).description.prefix(24)) }

  /// Waits until no other process works on this path of the cache. Closing the descriptor releases the lock.
  func lock(_ path: String, beforeWaiting: () -> Void = {}) throws(FunctionError) -> Int32 {
    try BuildFiles.makeFolder(BuildFiles.parent(path))
    let lock: Int32 = open(path + ".lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
    guard lock >= 0 else {
      throw FunctionError("cannot write to \(folder): \(String(cString: strerror(errno))); set XDG_CACHE_HOME to a writable folder")
    }
    if flock(lock, LOCK_EX | LOCK_NB) == 0 { return lock }
    beforeWaiting()
    while flock(lock, LOCK_EX) != 0 && errno == EINTR {}
    return lock
  }

  /// The folder of an entry. `fill` runs in an empty folder, unless it has succeeded for this key before.
  ///
  /// The folder is filled in place, because installed programs contain their own path.
  func entry(_ kind: String, key: [String], fill: (String) throws -> Void) throws(FunctionError) -> String {
    let path: String = path(kind, key: key)
    var isComplete: Bool { BuildFiles.exists(path + ".complete") && BuildFiles.isFolder(path) }
    if isComplete { return path }
    let lock: Int32 = try lock(path)
    defer { close(lock) }
    if isComplete { return path }
    for stale in [path + ".complete", path] { BuildFiles.remove(stale) }
    defer { if !isComplete { BuildFiles.remove(path) } }
    try BuildFiles.makeFolder(path)
    try BuildFiles.attempt("fill \(path)") { try fill(path) }
    try BuildFiles.write("", to: path + ".complete")
    return path
  }
}
