// A server that runs beside this process and ends with it.
import Glibc
import Runtime

/// The child's standard input ends when `requestStop` is called or this process dies. The child must then exit.
public final class ServiceProcess: Sendable {
  private static let lineBytesMax: Int = 4_096

  private let pid: pid_t
  private let output: Int32
  private let lifeline: Locked<Int32>

  /// - Parameter descriptors: become the child's descriptors from 2 on. The caller still owns them.
  public init(_ arguments: [String], environment: [String: String], descriptors: [Int32]) throws(SystemFault) {
    let (input, pipe) = (try OwnedDescriptor.pipe(), try OwnedDescriptor.pipe())
    var passed: [OwnedDescriptor] = [input.reader, pipe.writer]
    for number in descriptors { passed.append(try OwnedDescriptor(fcntl(number, F_DUPFD_CLOEXEC, 0), from: "dup")) }
    pid = try ChildProcess.spawn(arguments, environment: environment.map { "\($0)=\($1)" }, descriptors: passed)
    output = withExtendedLifetime(pipe) { fcntl(pipe.reader.number, F_DUPFD_CLOEXEC, 0) }
    lifeline = Locked(withExtendedLifetime(input) { fcntl(input.writer.number, F_DUPFD_CLOEXEC, 0) })
  }

  public func requestStop() {
    lifeline.withLock { descriptor in
      if descriptor >= 0 { close(descriptor) }
      descriptor = -1
    }
  }

  /// Passes on each line of standard output until the child ends. Call it once.
  public func wait(onLine: (String) -> Void) {
    var (line, buffer): ([UInt8], [UInt8]) = ([], [UInt8](repeating: 0, count: ServiceProcess.lineBytesMax))
    while case let count = read(output, &buffer, buffer.count), count > 0 || (count < 0 && errno == EINTR) {
      for byte in buffer.prefix(max(count, 0)) {
        if byte == 0x0A {
          onLine(String(decoding: exchange(&line, with: []), as: UTF8.self))
        } else if line.count < ServiceProcess.lineBytesMax {
          line.append(byte)
        }
      }
    }
    close(output)
    requestStop()
    _ = ChildProcess.reap(pid)
  }
}
