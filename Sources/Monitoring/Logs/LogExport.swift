// Sends a node's log events to CloudWatch Logs with PutLogEvents, and creates the groups and streams that are missing there.
import AWSWire
import Config
import Dispatch
import Foundation
import Observability
import Runtime

/// Events wait in memory while the service is unreachable. Calls are made one at a time, on the export's own queue.
final class LogExport: Sendable {
  private struct State {
    /// All events are of the node's stream.
    var buffer: LogExportBuffer = LogExportBuffer(bytesMax: 32 << 20)
    var isScheduled: Bool = false
    var nextDropReport: MonotonicTime = .zero
    var deadline: MonotonicTime?
  }

  private struct Failure: Error {
    /// Nil if the service did not respond.
    let response: ServiceError?
    let reason: String
    var code: String { response.map { $0.code.isEmpty ? "\($0.status)" : $0.code } ?? "" }
    /// Whether sending the same events again cannot help.
    var isFinal: Bool { code == "InvalidParameterException" || code == "SerializationException" }
  }

  /// Failed retries in one round. Without a limit, many denied groups would delay the next round of the others.
  private static let retriesMax: Int = 8
  private static let dropReportInterval: Duration = .seconds(30)
  private static let closeTimeout: Duration = .seconds(5)

  let settings: Configuration.CloudWatch
  private let log: NodeLog
  private let client: HTTPClient
  private let provider: CredentialProvider?
  private let queue: DispatchQueue = DispatchQueue(label: "log-export")
  private let state: Locked<State> = Locked(State())

  init(_ settings: Configuration.CloudWatch, log: NodeLog) {
    let environment: [String: String] = ProcessInfo.processInfo.environment
    (self.settings, self.log, client) = (settings, log, HTTPClient(trustPath: environment["AWS_CA_BUNDLE"]))
    provider =
      settings.credentials != nil
      ? nil
      : CredentialProvider(environment: environment, defaultRegion: settings.region) {
        log.warning("cannot refresh the credentials for CloudWatch Logs", ["reason": .string($0)])
      }
  }

  func add(_ groups: [String: [LogEvent]]) {
    state.withLock { state in
      state.buffer.add(groups)
      schedule(&state)
    }
  }

  /// Sends what is waiting, for a few seconds at most.
  func close() {
    state.withLock { $0.deadline = SystemTime().monotonic() + LogExport.closeTimeout }
    let done: DispatchSemaphore = DispatchSemaphore(value: 0)
    queue.async { [self] in
      sendWaiting()
      done.signal()
    }
    _ = done.wait(timeout: .now() + .nanoseconds(Int(LogExport.closeTimeout.wholeNanoseconds)))
    client.shutdown()
    provider?.shutdown()
    let lost: Int = state.withLock { $0.buffer.dropped + $0.buffer.count }
    if lost > 0 { log.error("log events were not exported to CloudWatch Logs", ["events": JSONValue(lost)]) }
  }

  private func schedule(_ state: inout State) {
    guard !state.isScheduled, !state.buffer.isEmpty || state.buffer.dropped > 0, state.deadline == nil else { return }
    state.isScheduled = true
    queue.asyncAfter(deadline: .now() + .seconds(1)) { [weak self] in
      self?.sendWaiting()
      self?.state.withLock { state in
        state.isScheduled = false
        self?.schedule(&state)
      }
    }
  }

  /// A group that fails does not hold up the others. The round ends early if the service does not respond at all.
  private func sendWaiting() {
    var retries: Int = 0
    for group in state.withLock({ $0.buffer.due(at: $0.deadline == nil ? SystemTime().monotonic() : nil) }) {
      guard let failure = send(group.count, of: group.name) else { continue }
      if group.isRetry { retries += 1 }
      if failure.response == nil || retries == LogExport.retriesMax { break }
    }
    let dropped: Int = state.withLock { state in
      let now: MonotonicTime = SystemTime().monotonic()
      guard state.buffer.dropped > 0, now >= state.nextDropReport else { return 0 }
      state.nextDropReport = now + LogExport.dropReportInterval
      return exchange(&state.buffer.dropped, with: 0)
    }
    if dropped > 0 { log.warning("log events were dropped from the export to CloudWatch Logs", ["events": JSONValue(dropped)]) }
  }

  /// Sends batches until `count` events are through, so that a busy group does not keep the others waiting.
  private func send(_ count: Int, of group: String) -> Failure? {
    var left: Int = count
    while left > 0, state.withLock({ $0.deadline.map { SystemTime().monotonic() < $0 } ?? true }) {
      let batch: [LogEvent] = state.withLock { $0.buffer.takeBatch(of: group) }
      if batch.isEmpty { break }
      left -= batch.count
      do {
        try put(batch.sorted { $0.position < $1.position }, group: group)
        if state.withLock({ $0.buffer.succeeded(group) }) { log.info("exporting to CloudWatch Logs again", ["group": .string(group)]) }
      } catch {
        let failure: Failure = error
        guard failure.isFinal else {
          if state.withLock({ $0.buffer.failed(group, batch: batch, code: failure.code, at: SystemTime().monotonic()) }) {
            log.error("cannot export to CloudWatch Logs; retrying", ["group": .string(group), "reason": .string(failure.reason)])
          }
          return failure
        }
        log.error("CloudWatch Logs refused events", ["group": .string(group), "reason": .string(failure.reason)])
        state.withLock { $0.buffer.dropped += batch.count }
      }
    }
    return nil
  }

  private func put(_ events: [LogEvent], group: String) throws(Failure) {
    let name: JSONValue = ["logGroupName": .string(group.filter { $0 != "$" })]
    let stream: JSONValue = name.setting("logStreamName", .string(events[0].stream))
    let request: JSONValue = stream.setting(
      "logEvents", .array(events.map { ["timestamp": JSONValue($0.position.time), "message": .string($0.message)] }))
    guard try call("PutLogEvents", request, tolerating: ["ResourceNotFoundException"]) != nil else { return }
    // The group may exist, and the key may not be allowed to create groups.
    let creation: Failure? = try call("CreateLogGroup", name, tolerating: ["ResourceAlreadyExistsException", "AccessDeniedException"])
    do { try call("CreateLogStream", stream, tolerating: ["ResourceAlreadyExistsException"]) } catch {
      // If the group is still missing, the denial is the cause.
      if let creation, creation.code == "AccessDeniedException", error.code == "ResourceNotFoundException" { throw creation }
      throw error
    }
    try call("PutLogEvents", request, tolerating: [])
  }

  /// - Returns: the error, if it is one of the tolerated ones.
  @discardableResult
  private func call(_ operation: String, _ body: JSONValue, tolerating tolerated: [String]) throws(Failure) -> Failure? {
    var fields: [(name: String, value: String)] = [
      ("Content-Type", "application/x-amz-json-1.1"), ("X-Amz-Target", "Logs_20140328.\(operation)"),
    ]
    let signed = SignedRequest(
      method: "POST", path: "/", query: "", fields: [("Host", settings.endpoint.authority)] + fields, body: body.serialized())
    let response: HTTPClient.Response
    let keys: AWSCredentials
    do throws(AWSFailure) {
      keys = try credentials()
      fields += SignatureV4().sign(signed, with: keys, region: settings.region, service: "logs", at: SystemTime().wall())
      let url: String = (settings.endpoint.isSecure ? "https://" : "http://") + settings.endpoint.authority + "/"
      response = try client.sendAndWait(HTTPClient.Request(method: "POST", url: url, fields: fields, body: signed.body))
    } catch { throw Failure(response: nil, reason: "\(error)") }
    if response.status == 200 {
      if let rejected = (try? JSONValue.parse(response.body))?["rejectedLogEventsInfo"], rejected.objectValue?.isEmpty == false {
        let reason: String = Shown.text(String(decoding: rejected.serialized(), as: UTF8.self))
        log.warning(
          "CloudWatch Logs discarded events as too old or too new; check this machine's clock",
          ["group": body["logGroupName"] ?? .null, "reason": .string(reason)])
      }
      return nil
    }
    let error = ServiceError(
      status: response.status, type: response.field("x-amzn-errortype"), body: response.body, hiding: [keys.sessionToken])
    let failure = Failure(response: error, reason: "\(operation) returned \(error)")
    if tolerated.contains(error.code) { return failure }
    if error.rejectsCredentials { provider?.reportRejection() }
    throw failure
  }

  private func credentials() throws(AWSFailure) -> AWSCredentials {
    if let credentials = settings.credentials { return credentials }
    let result: Locked<Result<AWSCredentials, AWSFailure>?> = Locked(nil)
    let done: DispatchSemaphore = DispatchSemaphore(value: 0)
    provider?.credentials { outcome in
      result.withLock { $0 = outcome }
      done.signal()
    }
    _ = done.wait(timeout: .now() + .seconds(60))
    guard let outcome = result.withLock({ $0 }) else { throw AWSFailure("no credentials arrived within a minute") }
    return try outcome.get()
  }
}
