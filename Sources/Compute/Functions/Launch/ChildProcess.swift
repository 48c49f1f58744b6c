// Starting child processes, and running a tool such as pip to its end.
import CEpoll
import CProcess
import Foundation
import Runtime

/// A descriptor that is closed with its last reference.
final class OwnedDescriptor {
  let number: Int32

  /// Takes the result of a system call.
  init(_ number: Int32, from call: String) throws(SystemFault) {
    guard number >= 0 else { throw SystemFault(call: call) }
    self.number = number
  }

  deinit { close(number) }

  static func pipe() throws(SystemFault) -> (reader: OwnedDescriptor, writer: OwnedDescriptor) {
    var ends: [Int32] = [-1, -1]
    _ = tg_pipe(&ends)
    return (try OwnedDescriptor(ends[0], from: "pipe"), try OwnedDescriptor(ends[1], from: "pipe"))
  }

  /// Opens a pipe again. Unlike a duplicate, the result has its own `O_NONBLOCK`.
  func reopened(_ flags: Int32) throws(SystemFault) -> OwnedDescriptor {
    try OwnedDescriptor(withExtendedLifetime(self) { open("/proc/self/fd/\(number)", flags | O_CLOEXEC) }, from: "open a pipe")
  }

  static func null() throws(SystemFault) -> OwnedDescriptor { try OwnedDescriptor(open("/dev/null", O_RDWR | O_CLOEXEC), from: "open") }

  /// A file in memory that holds `text`.
  static func memoryFile(_ text: String) throws(SystemFault) -> OwnedDescriptor {
    let file: OwnedDescriptor = try OwnedDescriptor(tg_memory_file("environment"), from: "memfd_create")
    guard pwrite(file.number, text, text.utf8.count, 0) == text.utf8.count else { throw SystemFault(call: "write") }
    return file
  }
}

enum ChildProcess {
  /// What a tool printed, and whether it exited with 0.
  struct Outcome {
    var succeeded: Bool
    /// The end of its standard output and standard error.
    var output: String

    /// The last lines of the output, as one line for a message.
    var lastLines: String { output.split(separator: "\n").suffix(3).joined(separator: " ") }
  }

  private static let outputBytesMax: Int = 64 << 10

  /// Starts `arguments[0]`, which must be a path. `descriptors[i]` becomes its descriptor `i`; it inherits nothing else.
  static func spawn(_ arguments: [String], environment: [String], descriptors: [OwnedDescriptor]) throws(SystemFault) -> pid_t {
    // SAFETY: the copies are freed after the child has called exec, which `tg_spawn` waits for.
    let argv: [UnsafeMutablePointer<CChar>?] = arguments.map { strdup($0) } + [nil]
    let envp: [UnsafeMutablePointer<CChar>?] = environment.map { strdup($0) } + [nil]
    defer { for text in argv + envp { free(text) } }
    let pid: pid_t = withExtendedLifetime(descriptors) { tg_spawn(argv, envp, descriptors.map(\.number), Int32(descriptors.count)) }
    guard pid > 0 else { throw SystemFault(call: "run \(arguments[0])", code: -pid) }
    return pid
  }

  /// Kills what remains of the child's process group, and returns the child's exit status in the shell's convention.
  static func reap(_ pid: pid_t) -> Int {
    // Until the child is reaped, its id cannot be given to another process or group.
    kill(-pid, SIGKILL)
    var status: Int32 = 0
    while waitpid(pid, &status, 0) < 0 && errno == EINTR {}
    return Int(status & 0x7f == 0 ? status >> 8 & 0xff : 128 + status & 0x7f)
  }

  /// The node's own environment. Tools need it for proxies and version managers; functions never get it.
  static var inheritedEnvironment: [String: String] { ProcessInfo.processInfo.environment }

  /// Runs a tool and blocks until it exits or `seconds` have passed.
  static func run(_ arguments: [String], environment: [String: String], seconds: Int) -> Outcome {
    do {
      let (reader, writer): (OwnedDescriptor, OwnedDescriptor) = try OwnedDescriptor.pipe()
      let pid: pid_t = try spawn(arguments, environment: environment.map { "\($0)=\($1)" }, descriptors: [.null(), writer, writer])
      let exitNotice: Int32 = tg_process_descriptor(pid)
      defer { withExtendedLifetime((reader, writer)) { _ = close(exitNotice) } }
      let deadline: UInt64 = tg_now(CLOCK_MONOTONIC) + UInt64(seconds) * 1_000_000_000
      var (output, buffer): ([UInt8], [UInt8]) = ([], [UInt8](repeating: 0, count: outputBytesMax))
      while tg_now(CLOCK_MONOTONIC) < deadline {
        var events: [pollfd] = [reader.number, exitNotice].map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        poll(&events, 2, 1000)
        if events[0].revents != 0 {
          let count: Int = read(reader.number, &buffer, outputBytesMax)
          output = (output + buffer.prefix(max(count, 0))).suffix(outputBytesMax)
        } else if events[1].revents != 0 {
          return Outcome(succeeded: reap(pid) == 0, output: String(decoding: output, as: UTF8.self))
        }
      }
      _ = reap(pid)
      return Outcome(succeeded: false, output: "\(arguments[0]) did not finish within \(seconds) seconds")
    } catch {
      return Outcome(succeeded: false, output: error.description)
    }
  }
}
