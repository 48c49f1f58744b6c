// The log lines that Lambda itself writes around a call, in the text and the JSON format.
import APIModel
import Runtime

/// Formats the platform's lines for one function.
struct PlatformLog {
  /// The measurements of one call. Durations are nanoseconds.
  struct Report {
    var requestID: String
    var duration: UInt64
    /// Set for the first call of a process.
    var initDuration: UInt64?
    var usedBytes: Int
    var failure: InvocationFailure?
  }

  /// False if `SystemLogLevel` is WARN, which leaves only the reports of failed calls.
  let logsEveryCall: Bool
  private let isJSON: Bool
  private let memorySize: String

  init(_ definition: FunctionDefinition) {
    isJSON = definition.logFormat == .json
    logsEveryCall = !isJSON || definition.systemLogLevel != "WARN"
    memorySize = String(definition.memoryBytes >> 20)
  }

  func start(requestID: String, at time: WallTime) -> String {
    isJSON ? record("start", #""requestId":"\#(requestID)","version":"$LATEST""#, time) : "START RequestId: \(requestID) Version: $LATEST"
  }

  /// Nil in the JSON format, which has only a report.
  func end(requestID: String) -> String? { isJSON ? nil : "END RequestId: " + requestID }

  func report(_ report: Report, at time: WallTime) -> String {
    let billed: UInt64 = max(1, (report.duration + 999_999) / 1_000_000)
    let used: Int = (report.usedBytes + (1 << 20) - 1) >> 20
    var text: String = ""
    text.reserveCapacity(256)
    if isJSON {
      text += #""requestId":"\#(report.requestID)","metrics":{"durationMs":\#(milliseconds(report.duration)),"#
      text += #""billedDurationMs":\#(billed),"memorySizeMB":\#(memorySize),"maxMemoryUsedMB":\#(used)"#
      if let duration = report.initDuration { text += #","initDurationMs":\#(milliseconds(duration))"# }
      return record("report", text + "}" + outcome(report.failure), time)
    }
    text += "REPORT RequestId: \(report.requestID)\tDuration: \(milliseconds(report.duration)) ms\tBilled Duration: \(billed) ms"
    text += "\tMemory Size: \(memorySize) MB\tMax Memory Used: \(used) MB"
    if let duration = report.initDuration { text += "\tInit Duration: \(milliseconds(duration)) ms" }
    if report.failure?.platformType != nil { text += outcome(report.failure) }
    return text
  }

  func failedInit(_ failure: InvocationFailure, duration: UInt64, at time: WallTime) -> String {
    guard isJSON else { return "INIT_REPORT Init Duration: \(milliseconds(duration)) ms\tPhase: init" + outcome(failure) }
    return record("initReport", #""phase":"init","metrics":{"durationMs":\#(milliseconds(duration))}"# + outcome(failure), time)
  }

  /// A line of the node's own, for which Lambda has no format.
  func notice(_ text: String, at time: WallTime) -> String {
    isJSON ? record("notice", #""message":\#(JSONValue.string(text).text())"#, time) : "NOTICE " + text
  }

  private func outcome(_ failure: InvocationFailure?) -> String {
    guard let failure else { return #","status":"success""# }
    if case .timedOut = failure { return isJSON ? #","status":"timeout""# : "\tStatus: timeout" }
    let type: String? = failure.platformType
    if isJSON { return #","status":"error""# + (type.map { #","errorType":"\#($0)""# } ?? "") }
    return "\tStatus: error" + (type.map { "\tError Type: \($0)" } ?? "")
  }

  private func record(_ type: String, _ members: String, _ time: WallTime) -> String {
    #"{"time":"\#(time.rfc3339)","type":"platform.\#(type)","record":{\#(members)}}"#
  }

  private func milliseconds(_ nanoseconds: UInt64) -> String { twoDecimals(Int(nanoseconds / 10_000)) }
}
