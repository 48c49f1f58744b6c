// The folder of one FunctionHost, with its bootstraps and scratch folders. During an upgrade, two hosts share a state folder.
import Glibc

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
      guard Files.write(source + "\n", to: "\(path)/\(name)", mode: 0o644) else {
        throw FunctionError("cannot write \(path)/\(name), which functions need: \(String(cString: strerror(errno)))")
      }
    }
  }

  deinit {
    remove()
    close(lock)
  }

  func remove() { Files.remove(path) }
}
