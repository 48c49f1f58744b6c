// What happens in a function process, and its form in the schemas of the Telemetry API and the Logs API.
import APIModel
import Runtime

/// Durations are nanoseconds.
enum TelemetryEvent {
  case initBegan
  case registered(name: String, events: [String])
  case subscribed(name: String, TelemetrySubscription)
  case initEnded(duration: UInt64, failure: InvocationFailure?)
  case callBegan(requestID: String, traceID: String)
  case callEnded(PlatformLog.Report, traceID: String, producedBytes: Int)
  case line(String, TelemetrySubscription.Category)
  case dropped(records: Int, bytes: Int)
}

/// Encodes events for one subscription.
struct TelemetryEncoder {
  private typealias Record = (type: String, value: JSONValue)

  private static let phase: JSONValue = ["initializationType": "on-demand", "phase": "init"]

  let subscription: TelemetrySubscription
  let function: FunctionDefinition

  /// One JSON object for each record that the subscriber wants.
  func encode(_ event: TelemetryEvent, at time: WallTime) -> [[UInt8]] {
    var category: TelemetrySubscription.Category = .platform
    if case .line(_, let source) = event { category = source }
    guard subscription.categories.contains(category) else { return [] }
    return records(of: event, at: time).map { (record: Record) -> [UInt8] in
      let type: String = category == .platform ? "platform." + record.type : record.type
      let object: JSONValue = ["time": .string(time.rfc3339), "type": .string(type), "record": record.value]
      return object.serialized()
    }
  }

  private func records(of event: TelemetryEvent, at time: WallTime) -> [Record] {
    let isLogs: Bool = subscription.api == .logs
    switch event {
    case .initBegan:
      let names: JSONValue = ["functionName": .string(function.name), "functionVersion": .string(function.version)]
      return isLogs ? [] : [("initStart", joined(TelemetryEncoder.phase, names))]
    case .registered(let name, let events):
      return [("extension", ["name": .string(name), "state": "Ready", "events": .array(events.map { .string($0) })])]
    case .subscribed(let name, let other):
      let types: JSONValue = .array(other.categories.map { .string($0.rawValue) })
      return [(isLogs ? "logsSubscription" : "telemetrySubscription", ["name": .string(name), "state": "Subscribed", "types": types])]
    case .initEnded(let duration, let failure):
      let done: JSONValue = joined(TelemetryEncoder.phase, status(failure))
      return isLogs ? [] : [("initRuntimeDone", done), ("initReport", joined(done, ["metrics": ["durationMs": milliseconds(duration)]]))]
    case .callBegan(let requestID, let traceID):
      return [("start", joined(identity(requestID, traceID), ["version": .string(function.version)]))]
    case .callEnded(let report, let traceID, let producedBytes):
      if isLogs { return logsRecords(of: report) }
      let outcome: JSONValue = joined(identity(report.requestID, traceID), status(report.failure))
      let start: WallTime = WallTime(nanoseconds: time.nanoseconds - min(report.duration, time.nanoseconds))
      let span: JSONValue = ["name": "responseLatency", "start": .string(start.rfc3339), "durationMs": milliseconds(report.duration)]
      let produced: JSONValue = ["durationMs": milliseconds(report.duration), "producedBytes": JSONValue(producedBytes)]
      return [("runtimeDone", joined(outcome, ["spans": [span], "metrics": produced])), ("report", joined(outcome, metrics(report)))]
    case .line(let text, let category):
      let wantsObjects: Bool = function.logFormat == .json && subscription.schemaVersion >= "2022-12-13"
      if wantsObjects, text.hasPrefix("{"), let object = try? JSONValue.parse(text) { return [(category.rawValue, object)] }
      return [(category.rawValue, .string(String(decoding: text.utf8.map { $0 == 0x0d ? 0x0a : $0 } + [0x0a], as: UTF8.self)))]
    case .dropped(let records, let bytes):
      let reason: JSONValue = "The subscriber did not accept events as fast as they were produced"
      return [("logsDropped", ["reason": reason, "droppedRecords": JSONValue(records), "droppedBytes": JSONValue(bytes)])]
    }
  }

  private func logsRecords(of report: PlatformLog.Report) -> [Record] {
    let call: JSONValue = ["requestId": .string(report.requestID)]
    var records: [Record] = []
    if let failure = report.failure, failure.platformType != nil {
      records.append(("fault", .string("RequestId: \(report.requestID) \(failure.summary)")))
    }
    if subscription.schemaVersion >= "2021-03-18" { records.append(("runtimeDone", joined(call, status(report.failure)))) }
    return records + [("end", call), ("report", joined(call, metrics(report)))]
  }

  private func identity(_ requestID: String, _ traceID: String) -> JSONValue {
    ["requestId": .string(requestID), "tracing": ["type": "X-Amzn-Trace-Id", "value": .string(traceID)]]
  }

  private func status(_ failure: InvocationFailure?) -> JSONValue {
    guard let failure else { return ["status": "success"] }
    if case .timedOut = failure { return ["status": "timeout"] }
    return subscription.api == .logs
      ? ["status": "failure"] : ["status": "error", "errorType": .string(failure.platformType ?? "Runtime.Unknown")]
  }

  private func metrics(_ report: PlatformLog.Report) -> JSONValue {
    let always: JSONValue = [
      "durationMs": milliseconds(report.duration), "billedDurationMs": JSONValue(report.billedMilliseconds),
      "memorySizeMB": JSONValue(function.memoryBytes >> 20), "maxMemoryUsedMB": JSONValue(report.usedMegabytes),
    ]
    guard let duration = report.initDuration else { return ["metrics": always] }
    return ["metrics": joined(always, ["initDurationMs": milliseconds(duration)])]
  }

  private func milliseconds(_ nanoseconds: UInt64) -> JSONValue { .number(twoDecimals(Int(nanoseconds / 10_000))) }

  private func joined(_ first: JSONValue, _ second: JSONValue) -> JSONValue {
    .object((first.objectValue ?? []) + (second.objectValue ?? []))
  }
}
