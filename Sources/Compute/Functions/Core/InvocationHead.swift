// The identifiers of a call, and the fields that precede its event on the way to a process.
import Runtime

/// Writes the fields into a reused buffer.
final class InvocationHead {
  enum Format {
    /// The head of the response to `GET invocation/next`.
    case http
    /// For `EventPipe`: the request id, the deadline, the ARN, the trace id, the client context and the tenant, each on a line.
    case lines
  }

  /// Longer trace ids and client contexts are left out. Lambda accepts 3,583 bytes of client context.
  static let fieldBytesMax: Int = 4096
  private static let rootBytes: Int = 40

  private var text: TextBuffer = TextBuffer()
  private var generator: SeededRandom

  init(generator: SeededRandom) { self.generator = generator }

  /// A version 4 UUID.
  func makeRequestID() -> String {
    let (high, low): (UInt64, UInt64) = (generator.next(), generator.next())
    return text.string { text in
      text.append(hex: high >> 32, digits: 8, then: "-")
      text.append(hex: high >> 16, digits: 4, then: "-4")
      text.append(hex: high, digits: 3, then: "-")
      text.append(hex: low >> 48 & 0x3fff | 0x8000, digits: 4, then: "-")
      text.append(hex: low, digits: 12, then: "")
    }
  }

  /// A call without a trace id gets one that is not sampled. A root alone is completed, since X-Ray's SDKs open no subsegment under it.
  func traceID(given: String?, now: WallTime) -> String {
    if let given, given.utf8.count == InvocationHead.rootBytes, given.utf8.starts(with: "Root=".utf8) {
      let parent: UInt64 = generator.next()
      return text.string { text in
        text.append(line: given)
        text.append(";Parent=")
        text.append(hex: parent, digits: 16, then: ";Sampled=0")
      }
    }
    if let given, given.utf8.count <= InvocationHead.fieldBytesMax { return text.string { $0.append(line: given) } }
    let (first, second, parent): (UInt64, UInt64, UInt64) = (generator.next(), generator.next(), generator.next())
    return text.string { text in
      text.append("Root=1-")
      text.append(hex: now.secondsSinceEpoch, digits: 8, then: "-")
      text.append(hex: first, digits: 8, then: "")
      text.append(hex: second, digits: 16, then: ";Parent=")
      text.append(hex: parent, digits: 16, then: ";Sampled=0")
    }
  }

  /// - Parameter clientContext: JSON in Base64.
  /// - Returns: bytes that are valid until this object is used again.
  func write(_ call: CallContext, clientContext: String?, as format: Format) -> UnsafeBufferPointer<UInt8> {
    let isHTTP: Bool = format == .http
    let client: [UInt8]? = clientContext.flatMap { Base64Text.decode($0) }.flatMap { $0.count <= InvocationHead.fieldBytesMax ? $0 : nil }
    return text.rewrite { text in
      if isHTTP { text.append("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nLambda-Runtime-Aws-Request-Id: ") }
      text.append(line: call.requestID)
      text.append(isHTTP ? "\r\nLambda-Runtime-Deadline-Ms: " : "\n")
      text.append(decimal: call.deadline.nanoseconds / 1_000_000)
      text.append(isHTTP ? "\r\nLambda-Runtime-Invoked-Function-Arn: " : "\n")
      text.append(line: call.arn)
      text.append(isHTTP ? "\r\nLambda-Runtime-Trace-Id: " : "\n")
      text.append(string: call.traceID)
      if !isHTTP || client != nil { text.append(isHTTP ? "\r\nLambda-Runtime-Client-Context: " : "\n") }
      if let client { text.append(line: String(decoding: client, as: UTF8.self)) }
      if !isHTTP || call.tenantID != nil { text.append(isHTTP ? "\r\nLambda-Runtime-Aws-Tenant-Id: " : "\n") }
      if let tenant = call.tenantID { text.append(line: tenant) }
      text.append(isHTTP ? "\r\n" : "\n")
    }
  }
}

extension TextBuffer {
  /// Control characters become spaces, so that a value cannot end its line.
  fileprivate mutating func append(line value: String) {
    var value: String = value
    value.withUTF8 { source in
      let count: Int = min(source.count, InvocationHead.fieldBytesMax)
      let target: UnsafeMutablePointer<UInt8> = claim(count)
      for index in 0..<count { target[index] = source[index] == 0x7f ? 0x20 : max(source[index], 0x20) }
    }
  }

  fileprivate mutating func append(hex value: UInt64, digits: Int, then suffix: StaticString) {
    let (target, alphabet): (UnsafeMutablePointer<UInt8>, StaticString) = (claim(digits), "0123456789abcdef")
    for index in 0..<digits { target[index] = alphabet.utf8Start[Int(value &>> UInt64((digits - 1 - index) * 4) & 15)] }
    append(suffix)
  }
}
