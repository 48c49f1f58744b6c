// Runs a profile's `credential_process` or a kubeconfig's exec plugin, and collects its output.
import Glibc
import Runtime

public enum CredentialProcess {
  private static let timeout: Duration = .seconds(30)
  private static let outputBytesMax: Int = 1 << 20

  /// Blocks until the command has ended. Its standard error is discarded, because it may contain secrets.
  /// - Parameter arguments: `$0`, `$1` and so on of the shell that runs `command`.
  public static func output(
    of command: String, arguments: [String] = [], named name: String, environment: [String: String]
  ) throws(AWSFailure) -> [UInt8] {
    let deadline: MonotonicTime = SystemTime().monotonic() + timeout
    var ends: [Int32] = [-1, -1]
    guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
      throw AWSFailure("\(SystemFault(call: "cannot start \(name)"))")
    }
    defer { close(ends[0]) }
    let started: Result<pid_t, SystemFault> = spawn([command] + arguments, environment: environment, output: ends[1])
    close(ends[1])
    let child: pid_t = try started.mapError { AWSFailure("cannot start \(name): \($0)") }.get()
    let output: Result<[UInt8], AWSFailure> = Result { () throws(AWSFailure) -> [UInt8] in
      try BoundedRead.all(ends[0], named: "the output of \(name)", bytesMax: outputBytesMax, within: timeout)
    }
    let isComplete: Bool = if case .success = output { true } else { false }
    let status: Int32 = reap(child, killAt: isComplete ? deadline : .zero)
    let bytes: [UInt8] = try output.get()
    guard status == 0 else {
      let ending: String = status & 0x7F == 0 ? "exited with status \(status >> 8)" : "was ended by signal \(status & 0x7F)"
      throw AWSFailure("\(name) \(ending); run it by hand to see its error")
    }
    return bytes
  }

  /// Returns the wait status. The child leads a process group, which is killed if the child is still running at the deadline.
  private static func reap(_ child: pid_t, killAt deadline: MonotonicTime) -> Int32 {
    var status: Int32 = 0
    while waitpid(child, &status, WNOHANG) == 0 {
      if SystemTime().monotonic() >= deadline { kill(-child, SIGKILL) }
      poll(nil, 0, 5)
    }
    return status
  }

  private static func spawn(_ command: [String], environment: [String: String], output: Int32) -> Result<pid_t, SystemFault> {
    var actions = posix_spawn_file_actions_t()
    var attributes = posix_spawnattr_t()
    posix_spawn_file_actions_init(&actions)
    posix_spawnattr_init(&attributes)
    let arguments: [UnsafeMutablePointer<CChar>?] = (["sh", "-c"] + command).map { (text: String) in strdup(text) } + [nil]
    let variables: [UnsafeMutablePointer<CChar>?] = environment.map { strdup("\($0.key)=\($0.value)") } + [nil]
    defer {
      posix_spawn_file_actions_destroy(&actions)
      posix_spawnattr_destroy(&attributes)
      for text in arguments + variables { free(text) }
    }
    posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO)
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
    posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0)
    var signals = sigset_t()
    sigemptyset(&signals)
    posix_spawnattr_setsigmask(&attributes, &signals)
    sigfillset(&signals)
    posix_spawnattr_setsigdefault(&attributes, &signals)
    posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP))
    var child: pid_t = 0
    let result: Int32 = posix_spawn(&child, "/bin/sh", &actions, &attributes, arguments, variables)
    return result == 0 ? .success(child) : .failure(SystemFault(call: "posix_spawn", code: result))
  }
}
