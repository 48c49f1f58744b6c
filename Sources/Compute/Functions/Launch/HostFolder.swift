// The folder of one FunctionHost, with its bootstraps and scratch folders. During an upgrade, two hosts share a state folder.
import Glibc
import Runtime

/// A folder that is locked while its host lives, so that a later host can remove it after a crash.
final class HostFolder: Sendable {
  private static let prefix: String = "function-host-"

  let path: String
  private let lock: Int32

  init(in stateFolder: String) throws(FunctionError) {
    let parent: String = try Files.makeFolder(stateFolder)
    for name in Files.names(in: parent) where name.hasPrefix(HostFolder.prefix) {
      // A folder without bootstraps may belong to a host that has not taken its lock yet.
      guard Files.mode("\(parent)/\(name)/\(NodeBootstrap.fileName)") != nil else { continue }
      let other: Int32 = open("\(parent)/\(name)", O_RDONLY | O_DIRECTORY | O_CLOEXEC)
      if flock(other, LOCK_EX | LOCK_NB) == 0 { Files.remove("\(parent)/\(name)") }
      close(other)
    }
    path = try Files.makeUniqueFolder(prefix: "\(parent)/\(HostFolder.prefix)")
    lock = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    flock(lock, LOCK_EX | LOCK_NB)
    for (name, source) in [(NodeBootstrap.fileName, NodeBootstrap.source), (PythonBootstrap.fileName, PythonBootstrap.source)] {
      guard Files.write(source, to: "\(path)/\(name)", mode: 0o644) else {
        throw FunctionError("cannot write \(path)/\(name), which functions need: \(String(cString: strerror(errno)))")
      }
    }
  }

  deinit {
    remove()
    close(lock)
  }

  /// A subfolder with these symbolic links and executable scripts, by name. Functions that need equal contents share it.
  func subfolder(links: [String: String] = [:], scripts: [String: String] = [:]) throws(FunctionError) -> String {
    let key: UInt64 = StableHash.hash("\(links.sorted(by: <))\(scripts.sorted(by: <))")
    let folder: String = "\(path)/support-\(String(key, radix: 16))"
    if Files.isFolder(folder) { return folder }
    guard mkdir(folder, 0o755) == 0, chmod(folder, 0o755) == 0, links.allSatisfy({ symlink($0.value, "\(folder)/\($0.key)") == 0 }),
      scripts.allSatisfy({ Files.write($0.value, to: "\(folder)/\($0.key)", mode: 0o755) })
    else {
      defer { Files.remove(folder) }
      throw FunctionError("cannot write \(folder): \(String(cString: strerror(errno)))")
    }
    return folder
  }

  func remove() { Files.remove(path) }
}
