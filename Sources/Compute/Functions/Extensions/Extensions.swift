// The extensions of one function process through Lambda's phases: initialization, calls and shutdown.
import Proxy
import Runtime

/// Lives on the supervisor's thread. Its process releases it with `close`.
final class Extensions {
  final class Member {
    let name: String
    /// Nil until it has registered.
    fileprivate(set) var identifier: String?
    fileprivate var wantsInvoke: Bool = false
    /// Cleared when it has handled that event or has exited.
    fileprivate var wantsShutdown: Bool = false
    fileprivate var hasShutdownEvent: Bool = false
    /// The pending `GET event/next`.
    fileprivate var waiting: LocalReply?

    init(_ name: String) { self.name = name }
  }

  private enum RuntimeState { case notStarted, running, ended }

  static let countMax: Int = 10
  /// Lambda's limits for the whole shutdown phase and for the runtime's part of it, in nanoseconds.
  private static let shutdownTimeout: UInt64 = 2_000_000_000
  private static let runtimeShutdownTimeout: UInt64 = 500_000_000
  private static let telemetryTimeout: UInt64 = 500_000_000

  /// The external ones come first, in the order of the launch plan.
  private(set) var members: [Member]
  private let process: FunctionProcess
  /// Nil if all extensions are threads of the runtime.
  private let runner: ExtensionRunner?
  private var runtime: RuntimeState
  /// Set during the shutdown phase.
  private var shutdownEvent: JSONValue?
  private var telemetryDeadline: UInt64?
  private var alarms: [UInt64] = []

  var areWaiting: Bool { members.allSatisfy { $0.waiting != nil } }

  /// Ends the message of a failure. Empty if the layers have no extensions.
  private var advice: String {
    guard runner != nil else { return "" }
    return "; to run without extensions, set `function_host.extensions: false`, or TIDEGATE_EXTENSIONS=false in the function's environment"
  }

  /// Which extension holds up the process, for the log of a timeout.
  var obstacle: String? {
    if let member = members.first(where: { $0.identifier == nil }) {
      return "the extension \(Shown.text(member.name)) has not registered under its file name\(advice)"
    }
    return members.first { $0.waiting == nil }.map { "the extension \(Shown.text($0.name)) has not requested its next event\(advice)" }
  }

  private var worker: Worker { process.supervisor.worker }

  init(_ process: FunctionProcess, runner: ExtensionRunner?) {
    (self.process, self.runner) = (process, runner)
    runtime = runner == nil ? .running : .notStarted
    members = process.pool.plan.extensions.map { Member(Files.name($0)) }
    if !members.isEmpty { process.log.telemetry = TelemetryStream(process) }
    runner?.watch(on: worker) { [self] in exited(index: $0, status: $1) }
    startRuntimeIfRegistered()
  }

  /// - Returns: the extension's identifier.
  func register(_ member: Member, events: [String]) -> String {
    let identifier: String = process.supervisor.head.makeRequestID()
    (member.identifier, member.wantsInvoke, member.wantsShutdown) = (identifier, events.contains("INVOKE"), events.contains("SHUTDOWN"))
    if !members.contains(where: { $0 === member }) { members.append(member) }
    if process.log.telemetry == nil { process.log.telemetry = TelemetryStream(process) }
    process.log.telemetry?.add(.registered(name: member.name, events: events))
    startRuntimeIfRegistered()
    return identifier
  }

  func requestEvent(_ member: Member, _ reply: LocalReply) {
    member.waiting?.refuse("Extension.InvalidExtensionState", "A later request waits for the event")
    member.waiting = reply
    if member.hasShutdownEvent { member.wantsShutdown = false }
    continueShutdown()
    process.advance()
  }

  func announce(_ call: CallContext) {
    for member in members where member.wantsInvoke {
      let event: JSONValue = [
        "eventType": "INVOKE", "deadlineMs": call.deadlineMilliseconds, "requestId": .string(call.requestID),
        "invokedFunctionArn": .string(call.arn), "tracing": ["type": "X-Amzn-Trace-Id", "value": .string(call.traceID)],
      ]
      send(event, to: member)
    }
  }

  /// Ends the runtime, then notifies the extensions, and then kills what is left.
  func shutDown(after failure: InvocationFailure?) {
    var reason: String = failure == nil ? "spindown" : "failure"
    if case .timedOut? = failure { reason = "timeout" }
    let deadline: WallTime = process.supervisor.wallTime.advanced(byNanoseconds: Extensions.shutdownTimeout)
    shutdownEvent = ["eventType": "SHUTDOWN", "shutdownReason": .string(reason), "deadlineMs": JSONValue(deadline.nanoseconds / 1_000_000)]
    alarms.append(worker.after(Extensions.shutdownTimeout) { [self] in process.killAll() })
    process.log.telemetry?.flush()
    guard runtime == .running else { return continueShutdown() }
    if let runner { runner.send(.terminateRuntime) } else { process.terminateRuntime() }
    alarms.append(
      worker.after(Extensions.runtimeShutdownTimeout) { [self] in
        guard let runner else { return process.killAll() }
        if runtime == .running { runner.send(.killRuntime) }
      })
  }

  /// Fails the process because of an extension. The log's report of a failure has only its type, so a notice gives the cause.
  func fail(_ type: String, _ message: String) {
    if shutdownEvent == nil { process.logNotice(message + advice) }
    process.fail(.platform(type: type, message: message + advice))
  }

  /// Call it when all processes have exited.
  func close() {
    runner?.unwatch(on: worker)
    process.log.telemetry.take()?.close()
    for alarm in alarms { worker.cancel(alarm: alarm) }
    for member in members { member.waiting.take()?.fail(.draining) }
  }

  private func startRuntimeIfRegistered() {
    guard runtime == .notStarted, members.allSatisfy({ $0.identifier != nil }) else { return }
    runtime = .running
    runner?.send(.startRuntime)
  }

  private func exited(index: Int, status: Int) {
    if members.indices.contains(index) {
      members[index].wantsShutdown = false
      fail("Extension.Crash", "Extension \(members[index].name) exited with status \(status)")
    } else {
      runtime = .ended
      process.runtimeExited(status: status)
    }
    continueShutdown()
  }

  private func continueShutdown() {
    guard let shutdownEvent, runtime != .running, !waitsForTelemetry() else { return }
    for member in members where member.wantsShutdown && member.waiting != nil {
      member.hasShutdownEvent = true
      send(shutdownEvent, to: member)
    }
    if !members.contains(where: \.wantsShutdown) { process.killAll() }
  }

  /// Extensions exit on `SHUTDOWN`, so they get the last events before it.
  private func waitsForTelemetry() -> Bool {
    guard let telemetry = process.log.telemetry, worker.now < telemetryDeadline ?? .max else { return false }
    if telemetryDeadline == nil {
      telemetryDeadline = worker.now + Extensions.telemetryTimeout
      process.drainOutput()
    }
    telemetry.flush()
    if telemetry.isDelivered { return false }
    alarms.append(worker.after(Extensions.telemetryTimeout / 50) { [self] in continueShutdown() })
    return true
  }

  private func send(_ event: JSONValue, to member: Member) {
    var response: LocalResponse = LocalResponse(json: event.text())
    response.fields.append(("Lambda-Extension-Event-Identifier", process.supervisor.head.makeRequestID()))
    member.waiting.take()?.send(response)
  }
}
