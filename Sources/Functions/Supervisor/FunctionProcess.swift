// The life of one function process (an execution environment, in Lambda's terms): its state, its current call and its deadlines.
import AWSWire
import Foundation
import Proxy
import Runtime

/// Lives on the supervisor's thread.
final class FunctionProcess {
  enum State {
    /// It has not requested an event yet.
    case starting
    /// It waits for an event.
    case idle
    case busy
    /// It has responded, but it or one of its extensions has not requested the next event.
    case finishing
    /// It is shutting down or being killed, or has exited.
    case stopping
  }

  /// How long the guardian may take to end the process tree before the node kills the process group, in nanoseconds.
  private static let stopTimeout: UInt64 = 5_000_000_000
  /// The least time that a process has between its response and its request for the next event.
  private static let finishTimeout: UInt64 = 2_000_000_000
  /// How long a process that has responded is expected to request the next event.
  private static let finishingGrace: UInt64 = 1_000_000_000
  /// After a call of this length, reading /proc for its report costs little in comparison.
  private static let longCall: UInt64 = 100_000_000

  let pool: FunctionPool
  let supervisor: Supervisor
  private(set) var state: State = .starting
  private(set) var stateSince: UInt64
  private(set) var call: LocalCall?
  /// The response that is being received for `call`.
  var upload: (any ResponseSource)?
  /// Nil for a function without extensions, unless it is a web server.
  var extensions: Extensions?

  private let listener: RuntimeListener
  private let child: GuardedProcess
  private var web: WebServer?
  private var memory: MemoryWatch
  private var logs: LogSplitter = LogSplitter()
  private var isReadingLogs: Bool = true
  /// The pending `GET invocation/next`.
  private var waiting: LocalReply?
  private var deadline: UInt64
  /// Set between the initialization and the end of the first call.
  private var initDuration: UInt64?
  private var callCount: Int = 0
  /// Whether the last call was a stream or has extensions, which may go on working after the response.
  private var mayWorkOn: Bool = false

  var isRunning: Bool { state != .starting && state != .stopping }
  var isConnected: Bool { web?.isReady ?? waiting?.isOpen ?? false }
  var isAboutToBeIdle: Bool {
    state == .finishing && now - stateSince < (mayWorkOn ? ScalingPolicy.waitTarget : FunctionProcess.finishingGrace)
  }
  var tree: ProcessTree { ProcessTree(root: child.pid) }
  private var now: UInt64 { supervisor.worker.now }

  init(pool: FunctionPool) throws(SystemFault) {
    let supervisor: Supervisor = pool.supervisor
    let now: UInt64 = supervisor.worker.now
    let listener: RuntimeListener = try RuntimeListener()
    let runner: ExtensionRunner? = pool.plan.needsRunner ? try ExtensionRunner() : nil
    // The listener is closed at once, which leaves its port free.
    let webPort: UInt16? = pool.plan.web == nil ? nil : try RuntimeListener().address.port
    child = try supervisor.launcher.launch(
      pool.plan, runtimeAPI: listener.address, webPort: webPort, runner: runner, at: supervisor.wallTime)
    (self.pool, self.supervisor, self.listener, stateSince) = (pool, supervisor, listener, now)
    memory = MemoryWatch(root: child.pid, limit: pool.deployment.definition.memoryBytes, now: now)
    deadline = now + nanoseconds(milliseconds: supervisor.options.limits.initMilliseconds) + pool.timeout
    listener.serve(self, root: child.pid)
    supervisor.worker.watch(child.output, readable: true, writable: false) { [self] _ in readLogs(reads: 1) }
    supervisor.worker.watch(child.exitNotice, readable: true, writable: false) { [self] _ in exited() }
    if let runner { extensions = Extensions(self, runner: runner) }
    if let webPort, let settings = pool.plan.web { web = WebServer(self, settings: settings, port: webPort) }
    supervisor.wake(by: min(deadline, memory.due))
  }

  // MARK: the Runtime API

  /// Handles `GET invocation/next`.
  func requestEvent(_ reply: LocalReply) {
    guard web == nil else { return reply.refuse(.invalidState) }
    // As at AWS, a runtime that has not responded gets the same event again.
    if let call { return send(call, to: reply) }
    waiting?.refuse(.invalidState)
    waiting = reply
    becomeIdleIfReady()
  }

  /// A process is idle when its runtime and all of its extensions wait for an event.
  func becomeIdleIfReady() {
    guard state == .starting || state == .finishing, web?.isReady ?? (waiting != nil), extensions?.areWaiting ?? true else { return }
    if state == .starting {
      initDuration = now - stateSince
      pool.processInitialized()
      guard memory.sample(now: now, rescan: true) else { return fail(.outOfMemory) }
    }
    enter(.idle, deadline: .max)
    pool.processBecameIdle(self)
  }

  /// Hands a call to this idle process.
  func begin(_ call: LocalCall) {
    precondition(state == .idle, "a call for a process that is not idle")
    self.call = call
    callCount += 1
    enter(.busy, deadline: now + pool.timeout)
    memory.noteActivity()
    supervisor.wake(by: min(deadline, memory.due))
    logs.callBegan()
    send(call, to: waiting.take())
    if pool.platformLog.logsEveryCall { log(pool.platformLog.start(requestID: call.requestID, at: supervisor.wallTime)) }
    guard let extensions else { return }
    let context: CallContext = CallContext(
      requestID: call.requestID, arn: arn(of: call), traceID: supervisor.head.traceID,
      deadline: supervisor.wallTime.advanced(byNanoseconds: pool.timeout))
    extensions.announce(context)
    web?.begin(call, context)
  }

  /// Ends the current call with a result, a failure, or the end of its stream.
  func endCall(result: [UInt8] = [], failure: InvocationFailure?) {
    guard let call else { return }
    let duration: UInt64 = now - stateSince
    if call.upload != nil {
      supervisor.send(.streamEnded(error: failure?.summary), to: call)
    } else {
      let payload: [UInt8] = failure?.payload(requestID: call.requestID) ?? result
      supervisor.send(.completed(FunctionResult(payload: payload, isFunctionError: failure != nil, requestID: call.requestID)), to: call)
    }
    upload?.discard()
    mayWorkOn = call.upload != nil || extensions != nil
    (call.upload, call.pool, call.request.payload) = (nil, nil, [])
    (self.call, upload) = (nil, nil)
    enter(.finishing, deadline: max(deadline, now + FunctionProcess.finishTimeout))
    flushLogs()
    if initDuration != nil || duration >= FunctionProcess.longCall { memory.readHighWaterMark() }
    if let line = pool.platformLog.end(requestID: call.requestID) { log(line) }
    let report: PlatformLog.Report = PlatformLog.Report(
      requestID: call.requestID, duration: duration, initDuration: initDuration, usedBytes: memory.peakBytes, failure: failure)
    if pool.platformLog.logsEveryCall || failure != nil { log(pool.platformLog.report(report, at: supervisor.wallTime)) }
    pool.callEnded(duration: duration, wasFirst: initDuration != nil, failure: failure)
    initDuration = nil
  }

  private func arn(of call: LocalCall) -> String { call.request.qualifier.map { "\(pool.arn):\($0)" } ?? pool.arn }

  /// - Parameter reply: nil for a web server, which needs only the trace id of the head.
  private func send(_ call: LocalCall, to reply: LocalReply?) {
    let wall: WallTime = supervisor.wallTime
    let context: [UInt8]? = call.request.clientContext.flatMap { Base64Text.decode($0) }
    supervisor.head.write(
      requestID: call.requestID, arn: arn(of: call),
      deadline: wall.advanced(byNanoseconds: max(deadline, now) - now), now: wall, traceID: call.request.traceID, clientContext: context)
    reply?.send(status: 200, head: supervisor.head.bytes, body: call.request.payload)
  }

  // MARK: ending

  func tick() {
    if now >= deadline {
      if state == .stopping {
        deadline = .max
        child.killGroup()
      } else {
        for case let obstacle? in [extensions?.obstacle, web?.obstacle] { logNotice(obstacle) }
        let initLimit: Int = state == .starting ? supervisor.options.limits.initMilliseconds : 0
        fail(.timedOut(milliseconds: initLimit + pool.deployment.definition.timeoutMilliseconds))
      }
    }
    if state != .stopping && now >= memory.due && !memory.sample(now: now, rescan: false) { fail(.outOfMemory) }
    if state != .idle { memory.noteActivity() }
    supervisor.wake(by: state == .stopping ? deadline : min(deadline, memory.due))
  }

  /// Reports the failure to the call that waits for this process, and kills the process.
  func fail(_ failure: InvocationFailure) {
    guard state != .stopping else { return }
    if state == .starting {
      flushLogs()
      log(pool.platformLog.failedInit(failure, duration: now - stateSince, at: supervisor.wallTime))
      stop(after: failure)
      return pool.processFailedToInitialize(failure)
    }
    if call == nil { logNotice("the process failed between calls: " + failure.summary) }
    endCall(failure: failure)
    stop(after: failure)
    pool.processFailed(failure)
  }

  /// Kills the process. Its caller, if any, gets `rejection`.
  func abort(_ rejection: FunctionRejection) {
    if let call, call.upload == nil { supervisor.send(.rejected(rejection), to: call) }
    endCall(failure: .exited(status: 128 + Int(SIGKILL)))
    stop()
  }

  /// Kills a process that has no call, after the shutdown phase if it has extensions.
  func stop(after failure: InvocationFailure? = nil) {
    guard state != .stopping else { return }
    if state == .idle { pool.processLeftIdle(self) }
    enter(.stopping, deadline: now + FunctionProcess.stopTimeout)
    web.take()?.stop()
    // A process that is over its memory limit gets no time to grow further.
    if let extensions, failure != .outOfMemory { extensions.shutDown(after: failure) } else { killAll() }
    supervisor.wake(by: deadline)
  }

  func killAll() { child.cutLifeline() }

  /// Sends SIGTERM to a runtime that no `ExtensionRunner` has started.
  func terminateRuntime() { if let pid = listener.firstClient, tree.descendants().contains(pid) { kill(pid, SIGTERM) } }

  func runtimeExited(status: Int) {
    func isIdleExit(afterCalls count: Int) -> Bool {
      pool.plan.usesNodeBootstrap && count > 0 && status == NodeBootstrap.idleExitStatus(afterCalls: count)
    }
    if isIdleExit(afterCalls: callCount - 1), upload == nil, let unread = call.take() {
      pool.callReturned(unread)
    } else if !isIdleExit(afterCalls: callCount) {
      return fail(.exited(status: status))
    }
    fail(.platform(type: "Runtime.ExitError", message: "Runtime exited after its response"))
  }

  private func exited() {
    supervisor.worker.unwatch(child.exitNotice)
    let status: Int = child.reap()
    extensions.take()?.close()
    if child.collectMemoryKill() { fail(.outOfMemory) } else { runtimeExited(status: status) }
    flushLogs()
    supervisor.worker.unwatch(child.output)
    isReadingLogs = false
    listener.stop(self)
    waiting?.fail(.draining)
    waiting = nil
    pool.processExited(self)
  }

  private func enter(_ state: State, deadline: UInt64) { (self.state, self.stateSince, self.deadline) = (state, now, deadline) }

  // MARK: logs

  func logNotice(_ text: String) {
    flushLogs()
    log(pool.platformLog.notice(text, at: supervisor.wallTime))
  }

  private func log(_ line: String) { supervisor.options.log(pool.name, line) }

  /// Logs all that the process has written so far, so that it precedes the platform's next line.
  private func flushLogs() {
    readLogs(reads: 16)
    logs.flush(emit: log)
  }

  private func readLogs(reads: Int) {
    let capacity: Int = supervisor.readBuffer.count
    for _ in 0..<reads where isReadingLogs {
      let count: Int = read(child.output, &supervisor.readBuffer, capacity)
      if count > 0 { logs.append(supervisor.readBuffer[..<count], now: now, emit: log) }
      if count == 0 {
        isReadingLogs = false
        supervisor.worker.unwatch(child.output)
      }
      if count < capacity { return }
    }
  }
}
