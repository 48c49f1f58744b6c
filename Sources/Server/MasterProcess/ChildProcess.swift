// Starts child processes with posix_spawn, and finds the file that this program was started from.
import CEpoll
import Foundation

public enum ChildProcess {
  /// The kernel's link to the running binary. It stays valid after the file is replaced or deleted.
  static let ownBinary: String = "/proc/self/exe"

  /// Starts a program with default signal handlers.
  ///
  /// - Parameters:
  ///   - arguments: the whole argument list, beginning with the program's name.
  ///   - descriptors: each `source` is open in the child as `target`.
  ///   - blocked: the child's signal mask.
  ///   - hasOwnGroup: keeps a terminal's Ctrl-C from reaching the child.
  public static func spawn(
    _ path: String, arguments: [String], environment: [String], descriptors: [(source: Int32, target: Int32)], blocked: [Int32] = [],
    hasOwnGroup: Bool = false
  ) -> Result<Int32, ServerProcess.SpawnError> {
    var actions = posix_spawn_file_actions_t()
    var attributes = posix_spawnattr_t()
    posix_spawn_file_actions_init(&actions)
    posix_spawnattr_init(&attributes)
    defer {
      posix_spawn_file_actions_destroy(&actions)
      posix_spawnattr_destroy(&attributes)
    }
    // Duplicating a descriptor onto itself clears close-on-exec in the child only.
    for (source, target) in descriptors { posix_spawn_file_actions_adddup2(&actions, source, target) }
    var defaults = sigset_t()
    sigfillset(&defaults)
    posix_spawnattr_setsigdefault(&attributes, &defaults)
    var mask: sigset_t = ServerProcess.set(blocked)
    posix_spawnattr_setsigmask(&attributes, &mask)
    posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK | (hasOwnGroup ? POSIX_SPAWN_SETPGROUP : 0)))
    var pid: pid_t = 0
    let error: Int32 = withVectors(arguments, environment) { posix_spawn(&pid, path, &actions, &attributes, $0, $1) }
    return error == 0 ? .success(pid) : .failure(ServerProcess.SpawnError(errno: error))
  }

  /// Replaces this process with another program. Returns only on failure, with the error number.
  static func execute(_ path: String, arguments: [String], environment: [String]) -> Int32 {
    withVectors(arguments, environment) { arguments, environment in
      execve(path, arguments, environment)
      return errno
    }
  }

  /// This process's environment as `NAME=value`, with `changes` applied.
  public static func environment(changing changes: [String: String] = [:]) -> [String] {
    ProcessInfo.processInfo.environment.merging(changes) { $1 }.map { "\($0)=\($1)" }
  }

  /// The absolute path by which this program was started. Symbolic links are not resolved, so an upgrade may redirect one.
  public static func launchPath() -> String {
    let name: String = CommandLine.arguments.first ?? ""
    let folders: [Substring] = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":")
    let candidates: [String] = (name.contains("/") ? [name] : folders.map { "\($0)/\(name)" })
      .map { $0.hasPrefix("/") ? $0 : FileManager.default.currentDirectoryPath + "/" + $0 }
    let own: FileVersion? = FileVersion(path: ownBinary)
    return candidates.first { own != nil && FileVersion(path: $0) == own }
      ?? (try? FileManager.default.destinationOfSymbolicLink(atPath: ownBinary)) ?? name
  }

  private static func withVectors(
    _ arguments: [String], _ environment: [String], _ body: ([UnsafeMutablePointer<CChar>?], [UnsafeMutablePointer<CChar>?]) -> Int32
  ) -> Int32 {
    let argumentVector: [UnsafeMutablePointer<CChar>?] = arguments.map { strdup($0) } + [nil]
    let environmentVector: [UnsafeMutablePointer<CChar>?] = environment.map { strdup($0) } + [nil]
    defer { for text in argumentVector + environmentVector { free(text) } }
    return body(argumentVector, environmentVector)
  }
}

/// Differs when a file has been replaced or rewritten.
struct FileVersion: Equatable {
  private let device: UInt
  private let inode: UInt
  private let modified: [Int]

  init?(path: String) {
    var status = stat()
    guard stat(path, &status) == 0 else { return nil }
    (device, inode, modified) = (UInt(status.st_dev), UInt(status.st_ino), [status.st_mtim.tv_sec, status.st_mtim.tv_nsec])
  }
}
