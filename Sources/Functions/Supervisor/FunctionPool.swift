// The processes and the queue of one version of a function: admission, dispatch, scaling and expiry.
import APIModel
import AWSWire
import Foundation
import Runtime

/// SAFETY: (@unchecked Sendable) other threads read only its constants. The rest belongs to the supervisor's thread.
final class FunctionPool: @unchecked Sendable {
  /// How often scaling is evaluated while calls wait, in nanoseconds.
  private static let queueInterval: UInt64 = 20_000_000
  /// Starting a process blocks the thread briefly, so larger numbers are spread over several ticks.
  private static let startsPerTick: Int = 8

  let deployment: FunctionDeployment
  let publishedStatus: Locked<FunctionStatus>
  let isDebugged: Bool
  let name: String
  let arn: String
  /// In nanoseconds.
  let timeout: UInt64
  let plan: LaunchPlan
  let platformLog: PlatformLog
  let supervisor: Supervisor
  /// Whether the supervisor will publish the status at the end of this turn.
  var isChanged: Bool = false
  private(set) var isActive: Bool = false
  /// Whether every process listens on the same port, so that only one can run. Nil until a web server has shown whether it reads `PORT`.
  var hasFixedPort: Bool?

  private let limits: FunctionLimits
  private let observer: (any FunctionObserver)?
  private var processes: [FunctionProcess] = []
  /// The most recently used process is last and is used next, so that the others can expire.
  private var idle: [FunctionProcess] = []
  private var busyCount: Int = 0
  private var queue: CallQueue = CallQueue()
  private var scaling: ScalingPolicy = ScalingPolicy(cpuCount: ProcessInfo.processInfo.activeProcessorCount)
  /// Delays all starts after processes failed to initialize.
  private var initBackoff: RestartBackoff = RestartBackoff()
  private var initFailure: InvocationFailure?
  /// Delays the replacement of minimum processes that keep exiting.
  private var minimumBackoff: RestartBackoff = RestartBackoff()
  private var lastError: String?
  private var warnings: Set<String> = []

  var holdsFixedPort: Bool { hasFixedPort == true && !processes.isEmpty }
  var isUnused: Bool { !isActive && processes.isEmpty && queue.count == 0 }
  private var now: UInt64 { supervisor.worker.now }
  private var hasRunningProcess: Bool { processes.contains { $0.isRunning } }

  init(_ deployment: FunctionDeployment, plan: LaunchPlan, options: FunctionHostOptions, supervisor: Supervisor) {
    let definition: FunctionDefinition = deployment.definition
    self.deployment = deployment
    self.plan = plan
    self.supervisor = supervisor
    name = definition.name
    arn = "arn:aws:lambda:\(options.region):\(options.account):function:\(definition.name)"
    timeout = nanoseconds(milliseconds: definition.timeoutMilliseconds)
    platformLog = PlatformLog(definition)
    publishedStatus = Locked(FunctionStatus(name: definition.name, runtime: definition.runtime ?? "command"))
    limits = options.limits
    observer = options.observer
    isDebugged = options.debugger(for: definition) != nil
    hasFixedPort = isDebugged ? true : plan.web == nil ? false : nil
  }

  func warnOnce(_ text: String) { if warnings.insert(text).inserted { supervisor.options.warn("function \(name): \(text)") } }

  // MARK: commands

  func submit(_ call: LocalCall) {
    supervisor.noteChange(of: self)
    let size: Int = call.request.payload.count
    guard size <= (call.mode == .event ? limits.eventBytesMax : limits.requestBytesMax) else {
      return supervisor.send(.rejected(.payloadTooLarge), to: call)
    }
    let process: FunctionProcess? = takeIdleProcess()
    guard process != nil || canQueue(bytes: size) else { return throttle(call) }
    call.requestID = supervisor.head.makeRequestID()
    call.pool = self
    if call.mode == .event { supervisor.send(.completed(FunctionResult(status: 202, payload: [], requestID: call.requestID)), to: call) }
    if let process { return dispatch(call, to: process) }
    if call.mode != .event, now < initBackoff.notBefore, let initFailure, !hasRunningProcess { return fail(call, initFailure) }
    queue.append(call, now: now)
    supervisor.queuedBytes += size
    if queue.count == 1 { scale() }
  }

  /// Removes a call from the queue.
  func drop(_ call: LocalCall) {
    queue.remove(call)
    supervisor.queuedBytes -= call.request.payload.count
    supervisor.noteChange(of: self)
    call.pool = nil
    if queue.count == 0 { supervisor.wake(by: now + FunctionPool.queueInterval) }
  }

  func setActive(_ isActive: Bool) {
    self.isActive = isActive
    supervisor.noteChange(of: self)
    tick()
  }

  func shutDown() {
    isActive = false
    supervisor.noteChange(of: self)
    rejectQueue(Supervisor.stopping)
    for process in processes { process.abort(Supervisor.stopping) }
  }

  /// Enforces all deadlines, and requests the next tick.
  func tick() {
    expire(\.oldestSynchronous, after: isDebugged ? FunctionDebugger.timeoutMilliseconds : limits.queueWaitMilliseconds)
    expire(\.oldestEvent, after: limits.eventWaitMilliseconds)
    for process in processes { process.tick() }
    expireIdleProcesses()
    scale()
  }

  func publishStatus() {
    let (count, busy, queued, error): (Int, Int, Int, String?) = (processes.count, busyCount, queue.count, lastError)
    publishedStatus.withLock { ($0.processes, $0.busy, $0.queued, $0.lastError) = (count, busy, queued, error) }
  }

  // MARK: events of processes

  func processInitialized() {
    initBackoff.succeeded()
    initFailure = nil
    if plan.web != nil { supervisor.wake(by: now) }
  }

  /// The process waits for an event.
  func processBecameIdle(_ process: FunctionProcess) {
    if let call = queue.oldest {
      queue.remove(call)
      supervisor.queuedBytes -= call.request.payload.count
      dispatch(call, to: process)
      if queue.count == 0 { scale() }
    } else if isActive {
      idle.append(process)
    } else {
      process.stop()
    }
  }

  func processLeftIdle(_ process: FunctionProcess) { idle.removeAll { $0 === process } }

  func callEnded(duration: UInt64, wasFirst: Bool, failure: InvocationFailure?) {
    busyCount -= 1
    supervisor.noteChange(of: self)
    scaling.callEnded(duration: duration, wasFirst: wasFirst)
    if let failure { lastError = failure.summary } else { minimumBackoff.succeeded() }
    observer?.invocationEnded(function: name, durationNanoseconds: duration, failed: failure != nil)
  }

  /// The process exited before it read the call's event, so another one gets it.
  func callReturned(_ call: LocalCall) {
    busyCount -= 1
    supervisor.noteChange(of: self)
    observer?.invocationEnded(function: name, durationNanoseconds: 0, failed: false)
    guard call.wantsEvents || call.mode == .event else { return call.pool = nil }
    if let process = takeIdleProcess() { return dispatch(call, to: process) }
    queue.append(call, now: now)
    supervisor.queuedBytes += call.request.payload.count
    supervisor.wake(by: now)
  }

  /// Fails the calls that were waiting for this process. If another process runs, they wait for that one instead.
  func processFailedToInitialize(_ failure: InvocationFailure) {
    supervisor.noteChange(of: self)
    lastError = failure.summary
    initFailure = failure
    initBackoff.failed(now: now)
    guard !hasRunningProcess else { return }
    // A quick failure may be a passing one, so the next call gets its own attempt.
    var failsAll: Bool = now < initBackoff.notBefore
    if case .timedOut = failure { failsAll = true }
    while let call = queue.oldest {
      drop(call)
      fail(call, failure)
      if !failsAll { break }
    }
  }

  /// A process failed after its initialization.
  func processFailed(_ failure: InvocationFailure) {
    supervisor.noteChange(of: self)
    lastError = failure.summary
    minimumBackoff.failed(now: now)
  }

  func processExited(_ process: FunctionProcess) {
    processes.removeAll { $0 === process }
    supervisor.noteChange(of: self)
    observer?.processCountChanged(function: name, change: -1)
    scale()
  }

  // MARK: calls

  /// Calls that a future process will take do not count against `queueMax`.
  private func canQueue(bytes: Int) -> Bool {
    let definition: FunctionDefinition = deployment.definition
    return definition.concurrencyMax > 0 && busyCount + queue.count - definition.concurrencyMax < definition.queueMax
      && queue.bytes + bytes <= limits.queueBytesMax && supervisor.queuedBytes + bytes <= limits.hostQueueBytesMax
  }

  private func takeIdleProcess() -> FunctionProcess? {
    while let process = idle.popLast() {
      if process.isConnected { return process }
      process.stop()
    }
    return nil
  }

  private func dispatch(_ call: LocalCall, to process: FunctionProcess) {
    busyCount += 1
    supervisor.noteChange(of: self)
    observer?.invocationBegan(function: name)
    process.begin(call)
  }

  private func throttle(_ call: LocalCall) {
    observer?.invocationThrottled(function: name)
    supervisor.send(.rejected(.throttled), to: call)
  }

  /// Ends a call that never reached a process. Lambda counts it as a failed invocation.
  private func fail(_ call: LocalCall, _ failure: InvocationFailure) {
    call.pool = nil
    observer?.invocationBegan(function: name)
    observer?.invocationEnded(function: name, durationNanoseconds: 0, failed: true)
    let payload: [UInt8] = failure.payload(requestID: call.requestID)
    supervisor.send(.completed(FunctionResult(payload: payload, isFunctionError: true, requestID: call.requestID)), to: call)
  }

  private func expire(_ oldest: (CallQueue) -> LocalCall?, after milliseconds: Int) {
    while let call = oldest(queue), now - (call.queuedAt ?? now) >= nanoseconds(milliseconds: milliseconds) {
      drop(call)
      throttle(call)
    }
  }

  private func rejectQueue(_ rejection: FunctionRejection) {
    var lostEvents: Int = 0
    while let call = queue.oldest {
      if call.mode == .event { lostEvents += 1 }
      drop(call)
      supervisor.send(.rejected(rejection), to: call)
    }
    if lostEvents > 0 { supervisor.options.warn("function \(name): \(lostEvents) queued Event calls were dropped without running") }
  }

  // MARK: scaling

  private func expireIdleProcesses() {
    let lifetime: UInt64 = isActive ? nanoseconds(milliseconds: deployment.definition.idleMilliseconds) : 0
    let minimum: Int = isActive ? deployment.definition.concurrencyMin : 0
    while let process = idle.first, processes.count(where: \.isRunning) > minimum {
      guard now - process.stateSince >= lifetime else { return supervisor.wake(by: process.stateSince + lifetime) }
      process.stop()
    }
    if !isActive && queue.count == 0 { for process in processes where process.state == .starting { process.stop() } }
  }

  private func scale() {
    var load: ScalingPolicy.Load = ScalingPolicy.Load(
      queued: queue.count, running: 0, starting: 0, oldestWait: now - (queue.oldest?.queuedAt ?? now), youngestCallAge: .max)
    for process in processes {
      if process.state == .starting { load.starting += 1 }
      guard process.isRunning else { continue }
      load.running += 1
      // A caller's next call can arrive before the process has asked for it. That call needs no new process.
      if process.isAboutToBeIdle { load.queued = max(load.queued - 1, 0) }
      load.youngestCallAge = min(load.youngestCallAge, now - process.stateSince)
    }
    if load.running == 0 { load.youngestCallAge = 0 }
    var count: Int = scaling.processesToStart(load, now: now)
    if queue.count > 0 { supervisor.wake(by: now + FunctionPool.queueInterval) }
    let maximum: Int = min(deployment.definition.concurrencyMax, hasFixedPort == false ? .max : 1)
    let belowMinimum: Int = isActive ? min(deployment.definition.concurrencyMin, maximum) - load.running - load.starting : 0
    if belowMinimum > 0 {
      if now >= minimumBackoff.notBefore { count = max(count, belowMinimum) }
      supervisor.wake(by: max(now + FunctionPool.queueInterval, minimumBackoff.notBefore, initBackoff.notBefore))
    }
    // After a failed initialization, one process at a time shows whether the function works again.
    if initFailure != nil { count = min(count, 1 - load.starting) }
    count = min(count, maximum - processes.count, FunctionPool.startsPerTick)
    if count > 0 && hasFixedPort != false && supervisor.isPortHeld(against: self) { return }
    while count > 0 && now >= initBackoff.notBefore && startProcess() { count -= 1 }
  }

  private func startProcess() -> Bool {
    supervisor.noteChange(of: self)
    do {
      processes.append(try FunctionProcess(pool: self))
      observer?.processCountChanged(function: name, change: 1)
      return true
    } catch {
      let reason: String = "cannot start a process of function \(name): \(error)"
      if lastError != reason { supervisor.options.warn(reason) }
      lastError = reason
      initBackoff.failed(now: now)
      if processes.isEmpty { rejectQueue(.unavailable(reason: reason)) }
      return false
    }
  }
}

/// Converts a configured duration. Values beyond a century are clamped, so that deadlines cannot overflow.
func nanoseconds(milliseconds: Int) -> UInt64 { UInt64(min(max(milliseconds, 0), 1 << 42)) * 1_000_000 }
