// The ways in which a call fails, and the payloads that Lambda returns for them.
import Runtime

/// A failure that the Invoke API reports with `X-Amz-Function-Error`.
enum InvocationFailure: Equatable {
  /// The runtime posted this error document.
  case reported([UInt8])
  case timedOut(milliseconds: Int)
  /// `status` follows the shell's convention: 128 plus the number of the signal that killed the process.
  case exited(status: Int)
  case outOfMemory
  case responseTooLarge(limit: Int)
  /// The runtime closed its connection in the middle of a response.
  case truncated
  /// Any other failure that the node detected, such as that of an extension.
  case platform(type: String, message: String)

  private static let signalNames: [Int: String] = [
    1: "hangup", 2: "interrupt", 3: "quit", 4: "illegal instruction", 6: "aborted", 7: "bus error", 8: "floating point exception",
    9: "killed", 11: "segmentation fault", 13: "broken pipe", 15: "terminated",
  ]
  private static let summaryBytesMax: Int = 500
  /// Larger error documents are not parsed, because that would delay other calls.
  private static let parsedBytesMax: Int = 256 << 10

  /// The `errorType` of a failure that the platform detected.
  var platformType: String? {
    switch self {
    case .reported: nil
    case .timedOut: "Sandbox.Timedout"
    case .exited: "Runtime.ExitError"
    case .outOfMemory: "Runtime.OutOfMemory"
    case .responseTooLarge: "Function.ResponseSizeTooLarge"
    case .truncated: "Runtime.TruncatedResponse"
    case .platform(let type, _): type
    }
  }

  /// An error document for a runtime that named a type but sent no document.
  static func reported(type: String) -> InvocationFailure {
    let document: JSONValue = ["errorType": .string(type), "errorMessage": "The runtime reported an error without details"]
    return .reported(document.serialized())
  }

  func payload(requestID: String) -> [UInt8] {
    let text: String
    switch self {
    case .reported(let document): return document
    case .responseTooLarge: text = message
    case .timedOut, .exited, .outOfMemory, .truncated, .platform: text = "RequestId: \(requestID) Error: \(message)"
    }
    let document: JSONValue = ["errorType": .string(platformType ?? ""), "errorMessage": .string(text)]
    return document.serialized()
  }

  /// The type and the message, as one short line.
  var summary: String {
    let text: String = platformType.map { "\($0): \(message)" } ?? message
    return String(decoding: text.utf8.prefix(InvocationFailure.summaryBytesMax).map { max($0, 0x20) }, as: UTF8.self)
  }

  private var message: String {
    switch self {
    case .reported(let bytes):
      let document: JSONValue? = bytes.count <= InvocationFailure.parsedBytesMax ? try? JSONValue.parse(bytes) : nil
      let parts: [String] = [document?["errorType"]?.stringValue, document?["errorMessage"]?.stringValue].compactMap { $0 }
      return parts.isEmpty
        ? String(decoding: bytes.prefix(InvocationFailure.summaryBytesMax), as: UTF8.self) : parts.joined(separator: ": ")
    case .timedOut(let milliseconds): return "Task timed out after \(twoDecimals(milliseconds / 10)) seconds"
    case .exited(0): return "Runtime exited without providing a reason"
    case .exited(let status):
      return "Runtime exited with error: "
        + (InvocationFailure.signalNames[status - 128].map { "signal: \($0)" } ?? "exit status \(status)")
    case .outOfMemory: return "Runtime exited with error: signal: killed"
    case .responseTooLarge(let limit): return "Response payload size exceeded maximum allowed payload size (\(limit) bytes)."
    case .platform(_, let message): return message
    case .truncated: return "Runtime closed the connection before its response was complete"
    }
  }
}

/// Formats a number of hundredths, such as 305, as "3.05".
func twoDecimals(_ hundredths: Int) -> String { "\(hundredths / 100).\(hundredths / 10 % 10)\(hundredths % 10)" }
