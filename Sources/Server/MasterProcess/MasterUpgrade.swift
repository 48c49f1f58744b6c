// Carries out a binary upgrade in the master process. `UpgradeSteps` decides; docs/internals/decisions/0003-master-process.md explains.
import CEpoll
import Glibc

/// Confined to the master's only thread.
final class MasterUpgrade {
  /// The hidden command with which a binary confirms that it can take over a node.
  static let checkCommand: String = "check-upgrade"
  private static let checkOutputBytesMax: Int = 2_048
  /// ArgumentParser's exit code for an unknown command.
  private static let usageExitCode: Int32 = 64

  /// Where the new binary is expected: the path from which the node was started.
  var path: String = ChildProcess.launchPath()
  var steps: UpgradeSteps = UpgradeSteps()
  /// Earlier serving processes that are finishing their last requests.
  var retired: [Int32] = []
  /// The binary that a serving process is started from.
  private(set) var serverBinary: String = ChildProcess.ownBinary
  private var previousBinary: String = ChildProcess.ownBinary
  private var check: (pid: Int32, output: Int32)?
  private var checkedFile: FileVersion?

  func handle(_ event: UpgradeSteps.Event, _ master: MasterLoop) {
    for effect in steps.handle(event, now: tg_now(CLOCK_MONOTONIC)) {
      switch effect {
      case .startCheck: startCheck(master)
      case .killCheck: if let pid = takeCheck()?.pid { kill(pid, SIGKILL) }
      case .requestHandOver: master.send(.command(.handOver))
      case .killServer: if master.pid > 0 { kill(master.pid, SIGKILL) }
      case .retireServer:
        retired.append(master.pid)
        master.pid = 0
        master.closeControl()
      case .startNewBinary:
        (previousBinary, serverBinary) = (serverBinary, path)
        master.handle(.replace)
      case .startOldBinary:
        serverBinary = previousBinary
        master.handle(.replace)
      case .report: report(master)
      case .replaceMaster: replaceMaster(master)
      }
    }
  }

  /// Takes note of a child that is not the serving process.
  func reaped(_ pid: Int32, _ end: ServerEnd, _ master: MasterLoop) {
    retired.removeAll { $0 == pid }
    guard pid == check?.pid, let output = takeCheck()?.output else { return }
    let failure: String? =
      switch end {
      case .exited(0): nil
      case .exited(MasterUpgrade.usageExitCode): "\(path) cannot take over a running node; stop the node and start it again instead"
      case .exited, .signalled, .notStarted: "\(path) failed its check (\(MasterLoop.sentence(end))): \(output)"
      }
    handle(.checked(failure: failure), master)
  }

  private func startCheck(_ master: MasterLoop) {
    checkedFile = FileVersion(path: path)
    let output: Int32 = memfd_create("tidegate-check", UInt32(MFD_CLOEXEC))
    let started: Result<Int32, ServerProcess.SpawnError> = ChildProcess.spawn(
      path, arguments: [path, MasterUpgrade.checkCommand] + master.arguments, environment: ChildProcess.environment(),
      descriptors: [(output, STDOUT_FILENO), (output, STDERR_FILENO)])
    switch started {
    case .success(let pid): check = (pid, output)
    case .failure(let error):
      close(output)
      handle(.checked(failure: "cannot run \(path): \(String(cString: strerror(error.errno)))"), master)
    }
  }

  private func takeCheck() -> (pid: Int32, output: String)? {
    guard let (pid, descriptor) = check.take() else { return nil }
    defer { close(descriptor) }
    var bytes = [UInt8](repeating: 0, count: MasterUpgrade.checkOutputBytesMax)
    let count: Int = pread(descriptor, &bytes, bytes.count, 0)
    return (pid, String(decoding: bytes.prefix(max(count, 0)), as: UTF8.self).split(separator: "\n").joined(separator: "; "))
  }

  private func report(_ master: MasterLoop) {
    let status: UpgradeStatus = steps.status
    master.send(.command(.upgradeStatus(status)))
    switch status.outcome {
    case .none: break
    case .running: MasterLog.line(.info, "upgrading", [("binary", path)])
    case .upgraded: MasterLog.line(.info, "upgraded", [("binary", path)])
    case .refused: MasterLog.line(.error, "the upgrade was refused; nothing has changed", [("reason", status.detail)])
    case .rolledBack: MasterLog.line(.error, "the upgrade failed; starting the previous binary again", [("reason", status.detail)])
    }
  }

  /// If this fails, the old master goes on supervising the new serving process.
  private func replaceMaster(_ master: MasterLoop) {
    let cause: String =
      FileVersion(path: path) == checkedFile
      ? String(cString: strerror(MasterState(master).execute(path))) : "the file changed during the upgrade; upgrade again"
    MasterLog.line(.warn, "the master process still runs the previous binary", [("cause", cause)])
  }
}
