// The log lines that Lambda itself writes around a call, in the text and the JSON format.
import APIModel
import Runtime

/// Formats the platform's lines for one function.
final class PlatformLog {
  /// The measurements of one call. Durations are nanoseconds.
  struct Report {
    var requestID: String
    var duration: UInt64
    /// Set for the first call of a process.
    var initDuration: UInt64?
    var usedBytes: Int
    var failure: InvocationFailure?

    var billedMilliseconds: UInt64 { max(1, (duration + 999_999) / 1_000_000) }
    var usedMegabytes: UInt64 { UInt64(max(usedBytes, 0) + (1 << 20) - 1) >> 20 }
  }

  /// False if `SystemLogLevel` is WARN, which leaves only the reports of failed calls.
  let logsEveryCall: Bool
  private let isJSON: Bool
  private let megabytes: UInt64
  private let version: String
  private var text: TextBuffer = TextBuffer(capacity: 512)

  init(_ definition: FunctionDefinition) {
    isJSON = definition.logFormat == .json
    logsEveryCall = !isJSON || definition.systemLogLevel != "WARN"
    megabytes = UInt64(definition.memoryBytes >> 20)
    version = definition.version
  }

  func start(requestID: String, at time: @autoclosure () -> WallTime) -> String {
    line("start", time) { text in
      text.append(isJSON ? #""requestId":""# : "START RequestId: ")
      text.append(string: requestID)
      text.append(isJSON ? #"","version":""# : " Version: ")
      text.append(string: version)
      if isJSON { text.append(UInt8(ascii: "\"")) }
    }
  }

  /// Nil in the JSON format, which has only a report.
  func end(requestID: String) -> String? {
    if isJSON { return nil }
    return text.string { text in
      text.append("END RequestId: ")
      text.append(string: requestID)
    }
  }

  func report(_ report: Report, at time: @autoclosure () -> WallTime) -> String {
    line("report", time) { text in
      text.append(isJSON ? #""requestId":""# : "REPORT RequestId: ")
      text.append(string: report.requestID)
      text.append(isJSON ? #"","metrics":{"durationMs":"# : "\tDuration: ")
      text.append(milliseconds: report.duration)
      text.append(isJSON ? #","billedDurationMs":"# : " ms\tBilled Duration: ")
      text.append(decimal: report.billedMilliseconds)
      text.append(isJSON ? #","memorySizeMB":"# : " ms\tMemory Size: ")
      text.append(decimal: megabytes)
      text.append(isJSON ? #","maxMemoryUsedMB":"# : " MB\tMax Memory Used: ")
      text.append(decimal: report.usedMegabytes)
      if let duration = report.initDuration {
        text.append(isJSON ? #","initDurationMs":"# : " MB\tInit Duration: ")
        text.append(milliseconds: duration)
      }
      text.append(isJSON ? "}" : report.initDuration == nil ? " MB" : " ms")
      if isJSON || report.failure?.platformType != nil { text.append(string: outcome(report.failure)) }
    }
  }

  func failedInit(_ failure: InvocationFailure, duration: UInt64, at time: @autoclosure () -> WallTime) -> String {
    line("initReport", time) { text in
      text.append(isJSON ? #""phase":"init","metrics":{"durationMs":"# : "INIT_REPORT Init Duration: ")
      text.append(milliseconds: duration)
      text.append(isJSON ? "}" : " ms\tPhase: init")
      text.append(string: outcome(failure))
    }
  }

  /// A line of the node's own, for which Lambda has no format.
  func notice(_ message: String, at time: @autoclosure () -> WallTime) -> String {
    line("notice", time) { $0.append(string: isJSON ? #""message":\#(JSONValue.string(message).text())"# : "NOTICE " + message) }
  }

  private func outcome(_ failure: InvocationFailure?) -> String {
    guard let failure else { return #","status":"success""# }
    if case .timedOut = failure { return isJSON ? #","status":"timeout""# : "\tStatus: timeout" }
    let type: String? = failure.platformType
    if isJSON { return #","status":"error""# + (type.map { #","errorType":"\#($0)""# } ?? "") }
    return "\tStatus: error" + (type.map { "\tError Type: \($0)" } ?? "")
  }

  /// - Parameter write: writes the line in the text format, and the members of the record in the JSON format.
  private func line(_ type: StaticString, _ now: () -> WallTime, _ write: (inout TextBuffer) -> Void) -> String {
    text.string { text in
      guard isJSON else { return write(&text) }
      text.append(#"{"time":""#)
      CivilTime(now()).writeRFC3339(to: text.claim(CivilTime.rfc3339Bytes))
      text.append(#"","type":"platform."#)
      text.append(type)
      text.append(#"","record":{"#)
      write(&text)
      text.append("}}")
    }
  }
}

extension TextBuffer {
  fileprivate mutating func append(milliseconds nanoseconds: UInt64) {
    let hundredths: UInt64 = nanoseconds / 10_000
    append(decimal: hundredths / 100)
    append(hundredths % 100 < 10 ? ".0" : ".")
    append(decimal: hundredths % 100)
  }
}
