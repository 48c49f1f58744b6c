// What the master passes to its own next binary across execve: its sockets, its children and the result of the upgrade.
// An older release writes this and a newer one reads it, so fields may only be added, and only as optionals.
import CEpoll
import Foundation

struct MasterState: Codable {
  private static let variable: String = "TIDEGATE_MASTER_STATE"

  var sockets: [SocketKeeper.Entry]
  var server: Int32
  var retired: [Int32]
  var control: Int32
  var crashRegion: Int32
  var configuration: Int32
  var dataPath: String?
  var binaryPath: String
  var upgrade: String

  init(_ master: MasterLoop) {
    (sockets, server, retired) = (master.keeper.entries, master.pid, master.upgrade.retired)
    (control, crashRegion, configuration) = (master.control, master.crashRegion, master.keptConfiguration)
    (dataPath, binaryPath, upgrade) = (master.dataPath, master.upgrade.path, master.upgrade.steps.status.text)
  }

  /// The state that the previous binary left; nil at an ordinary start.
  static func inherited() -> MasterState? {
    guard let text = ProcessInfo.processInfo.environment[variable] else { return nil }
    unsetenv(variable)
    guard let descriptor = Int32(text), lseek(descriptor, 0, SEEK_SET) == 0,
      let data = try? FileHandle(fileDescriptor: descriptor, closeOnDealloc: true).readToEnd()
    else { return nil }
    return try? JSONDecoder().decode(MasterState.self, from: data)
  }

  func restore(into master: MasterLoop) {
    setCloseOnExec(true)
    master.keeper.adopt(sockets)
    (master.pid, master.upgrade.retired) = (server, retired)
    (master.control, master.crashRegion, master.keptConfiguration) = (control, crashRegion, configuration)
    (master.dataPath, master.upgrade.path) = (dataPath, binaryPath)
    master.upgrade.steps.status = UpgradeStatus(text: upgrade) ?? UpgradeStatus()
  }

  /// Continues as `path`, with the same process id. Returns only on failure, with the error number.
  func execute(_ path: String) -> Int32 {
    let memory: Int32 = memfd_create("tidegate-master", 0)
    guard memory >= 0 else { return errno }
    defer { close(memory) }
    guard let data = try? JSONEncoder().encode(self), CrashReport.writeAll(memory, Array(data)) else { return errno }
    setCloseOnExec(false)
    defer { setCloseOnExec(true) }
    return ChildProcess.execute(
      path, arguments: CommandLine.arguments, environment: ChildProcess.environment(changing: [MasterState.variable: String(memory)]))
  }

  private func setCloseOnExec(_ closes: Bool) {
    for descriptor in sockets.flatMap(\.descriptors) + [control, crashRegion, configuration] where descriptor >= 0 {
      _ = fcntl(descriptor, F_SETFD, closes ? FD_CLOEXEC : 0)
    }
  }
}
