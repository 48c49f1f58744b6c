// Reads a file or a pipe to its end, within limits of size and time.
import Glibc
import Runtime

enum BoundedRead {
  static func all(_ descriptor: Int32, named name: String, bytesMax: Int, within timeout: Duration) throws(AWSFailure) -> [UInt8] {
    let deadline: MonotonicTime = SystemTime().monotonic() + timeout
    var bytes: [UInt8] = []
    var buffer: [UInt8] = [UInt8](repeating: 0, count: 16_384)
    while true {
      var watched = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
      let milliseconds: UInt64 = deadline.nanoseconds(since: SystemTime().monotonic()) / 1_000_000
      let ready: Int32 = milliseconds == 0 ? 0 : poll(&watched, 1, Int32(milliseconds))
      if ready == 0 { throw AWSFailure("\(name) did not end within \(timeout.components.seconds) s") }
      let count: Int = ready < 0 ? -1 : read(descriptor, &buffer, 16_384)
      if count == 0 { return bytes }
      if count < 0 {
        if errno == EINTR || errno == EAGAIN { continue }
        throw AWSFailure("\(SystemFault(call: "cannot read \(name)"))")
      }
      guard bytes.count + count <= bytesMax else { throw AWSFailure("\(name) is larger than the limit of \(bytesMax) bytes") }
      bytes += buffer[..<count]
    }
  }
}
