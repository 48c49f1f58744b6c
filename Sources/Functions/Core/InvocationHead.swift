// The identifiers of a call, and the response head with which the Runtime API hands it to a process.
import Runtime

/// Builds the head of the response to `GET invocation/next` in a reused buffer.
struct InvocationHead {
  /// Longer trace ids and client contexts are left out. Lambda accepts 3,583 bytes of client context.
  static let fieldBytesMax: Int = 4096

  private(set) var bytes: [UInt8] = []
  private var generator: SeededRandom
  private var traceRange: Range<Int> = 0..<0

  /// The trace id in `bytes`. Valid after `write`.
  var traceID: String { String(decoding: bytes[traceRange], as: UTF8.self) }

  init(generator: SeededRandom) { self.generator = generator }

  /// A version 4 UUID.
  mutating func makeRequestID() -> String {
    let (high, low): (UInt64, UInt64) = (generator.next(), generator.next())
    bytes.removeAll(keepingCapacity: true)
    appendHex(high >> 32, digits: 8, then: "-")
    appendHex(high >> 16, digits: 4, then: "-4")
    appendHex(high, digits: 3, then: "-")
    appendHex(low >> 48 & 0x3fff | 0x8000, digits: 4, then: "-")
    appendHex(low, digits: 12, then: "")
    return String(decoding: bytes, as: UTF8.self)
  }

  /// Fills `bytes` with the status line and the fields. A call without a trace id gets one that is not sampled.
  mutating func write(requestID: String, arn: String, deadline: WallTime, now: WallTime, traceID: String?, clientContext: [UInt8]?) {
    bytes.removeAll(keepingCapacity: true)
    append("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nLambda-Runtime-Aws-Request-Id: ")
    bytes += requestID.utf8
    append("\r\nLambda-Runtime-Deadline-Ms: ")
    bytes += String(deadline.nanoseconds / 1_000_000).utf8
    append("\r\nLambda-Runtime-Invoked-Function-Arn: ")
    appendValue(arn.utf8.prefix(InvocationHead.fieldBytesMax))
    append("\r\nLambda-Runtime-Trace-Id: ")
    let traceStart: Int = bytes.count
    if let traceID, traceID.utf8.count <= InvocationHead.fieldBytesMax {
      appendValue(traceID.utf8)
    } else {
      append("Root=1-")
      appendHex(now.secondsSinceEpoch, digits: 8, then: "-")
      appendHex(generator.next(), digits: 8, then: "")
      appendHex(generator.next(), digits: 16, then: ";Parent=")
      appendHex(generator.next(), digits: 16, then: ";Sampled=0")
    }
    traceRange = traceStart..<bytes.count
    if let clientContext, clientContext.count <= InvocationHead.fieldBytesMax {
      append("\r\nLambda-Runtime-Client-Context: ")
      appendValue(clientContext)
    }
    append("\r\n")
  }

  private mutating func append(_ text: StaticString) { bytes += UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount) }

  /// Control characters become spaces, so that a value cannot end its line.
  private mutating func appendValue(_ value: some Sequence<UInt8>) {
    let start: Int = bytes.count
    bytes += value
    for index in start..<bytes.count where bytes[index] < 0x20 || bytes[index] == 0x7f { bytes[index] = 0x20 }
  }

  private mutating func appendHex(_ value: UInt64, digits: Int, then suffix: StaticString) {
    for position in (0..<digits).reversed() {
      let digit: UInt8 = UInt8(value >> UInt64(position * 4) & 15)
      bytes.append(digit + (digit < 10 ? UInt8(ascii: "0") : UInt8(ascii: "a") - 10))
    }
    append(suffix)
  }
}
