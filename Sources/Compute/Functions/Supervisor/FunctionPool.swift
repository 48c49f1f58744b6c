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
  private static let processesMax: Int = 1_000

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
  /// The plan's number, or 1 once an extension has registered for `INVOKE`.
  var callsPerProcess: Int

  private let limits: FunctionLimits
  private let runningCallsMax: Int
  private let observer: (any FunctionObserver)?
  private(set) var processes: [FunctionProcess] = []
  /// The processes that can take a call. The most recently used one is last and is preferred, so that the others can expire.
  private(set) var available: [FunctionProcess] = []
  private var runningCalls: Int = 0
  /// The calls that wait in the pipes of busy processes.
  private var callsAhead: Int = 0
  /// The value of `isContended` when scaling was last evaluated.
  private var wasContended: Bool = false
  private var sendAhead: SendAheadPolicy = SendAheadPolicy()
  private var probe: ActivityProbe = ActivityProbe()
  private(set) var queue: CallQueue = CallQueue()
  private var scaling: ScalingPolicy = ScalingPolicy(cpuCount: ProcessInfo.processInfo.activeProcessorCount)
  /// Delays all starts after processes failed to initialize.
  private var initBackoff: RestartBackoff = RestartBackoff()
  private var initFailure: InvocationFailure?
  /// Delays the replacement of minimum processes that keep exiting.
  private var minimumBackoff: RestartBackoff = RestartBackoff()
  private var lastError: String?
  private var warnings: Set<String> = []

  var version: String { deployment.definition.version }
  var holdsFixedPort: Bool { hasFixedPort == true && !processes.isEmpty }
  var isUnused: Bool { !isActive && processes.isEmpty && queue.count == 0 }
  var canRunCall: Bool { runningCalls < runningCallsMax }
  private var tenants: TenantDispatcher? { deployment.definition.isolatesTenants ? TenantDispatcher(pool: self) : nil }
  private var now: UInt64 { supervisor.worker.now }
  private var hasRunningProcess: Bool { processes.contains { $0.isRunning } }
  private var sharesProcess: Bool { callsPerProcess > 1 && processes.contains { $0.calls.count > 1 } }
  private var isContended: Bool { queue.count + callsAhead > 0 || sharesProcess }

  init(_ deployment: FunctionDeployment, plan: LaunchPlan, options: FunctionHostOptions, supervisor: Supervisor) {
    let definition: FunctionDefinition = deployment.definition
    self.deployment = deployment
    self.plan = plan
    self.supervisor = supervisor
    name = definition.name
    arn = "arn:aws:lambda:\(options.region):\(options.account):function:\(definition.name)"
    timeout = nanoseconds(milliseconds: definition.timeoutMilliseconds)
    platformLog = PlatformLog(definition)
    (callsPerProcess, runningCallsMax) = (plan.callsPerProcess, definition.concurrentCallsMax)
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
    guard size <= limits.requestBytesMax else { return supervisor.send(.rejected(.payloadTooLarge), to: call) }
    if tenants != nil, !TenantID.isValid(call.request.tenantID) { return supervisor.send(.rejected(TenantID.missing), to: call) }
    if tenants == nil, call.request.tenantID.take() != nil { warnOnce("it has no tenant isolation, so tenant ids are ignored") }
    dispatchQueue()
    let process: FunctionProcess? = if let tenants { tenants.process(for: call.request.tenantID) } else { availableProcess() }
    guard process != nil || canQueue(bytes: size) else { return throttle(call) }
    call.requestID = call.request.requestID ?? supervisor.head.makeRequestID()
    (call.pool, call.submittedAt) = (self, now)
    if let process { return dispatch(call, to: process) }
    if now < initBackoff.notBefore, let initFailure, !hasRunningProcess { return fail(call, initFailure) }
    queue.append(call)
    supervisor.queuedBytes += size
  }

  /// Removes a call from the queue for good.
  func drop(_ call: LocalCall) {
    dequeue(call)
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
    expireQueue()
    for process in processes { process.tick() }
    dispatchQueue()
    expireIdleProcesses()
    if isContended && spareProcesses > 0 {
      if now >= probe.due(hasQueue: queue.count + callsAhead > 0) { probe.sample(processes, now: now) }
      supervisor.wake(by: probe.due(hasQueue: queue.count + callsAhead > 0))
    }
    scale()
  }

  /// Runs at the end of each turn in which the pool has changed.
  func endTurn() {
    if queue.count > 0 && plan.callsPerProcess == 1 && available.isEmpty { sendQueueAhead() }
    if isContended != wasContended { scale() }
    let busy: Int = plan.callsPerProcess == 1 ? runningCalls : processes.count { $0.state == .busy }
    let (count, queued, error): (Int, Int, String?) = (processes.count, queue.count + callsAhead, lastError)
    let initialized: Int = processes.count { $0.isRunning }
    publishedStatus.withLock {
      ($0.processes, $0.initialized, $0.busy, $0.queued, $0.lastError) = (count, initialized, busy, queued, error)
    }
  }

  // MARK: events of processes

  func processInitialized(after duration: UInt64) {
    supervisor.noteChange(of: self)
    initBackoff.succeeded()
    initFailure = nil
    if !hasRunningProcess { scaling.firstProcessInitialized() }
    publishedStatus.withLock { ($0.coldStarts, $0.lastInitNanoseconds) = ($0.coldStarts + 1, duration) }
    if plan.web != nil { supervisor.wake(by: now) }
  }

  /// The process can take a call.
  func processBecameAvailable(_ process: FunctionProcess) {
    if !process.isListed { available.append(process) }
    process.isListed = true
    dispatchQueue()
    if !isActive && process.state == .idle { process.stop() }
  }

  /// The process takes no call until it becomes available again.
  func unlist(_ process: FunctionProcess) {
    guard process.isListed, let index = available.lastIndex(where: { $0 === process }) else { return }
    available.remove(at: index).isListed = false
  }

  func observed(_ activity: ScalingPolicy.Activity, weight: Double = 1) { scaling.observed(activity, weight: weight) }

  func callBegan(wasAhead: Bool) {
    runningCalls += 1
    if wasAhead { callsAhead -= 1 }
    supervisor.noteChange(of: self)
    observer?.invocationBegan(function: name)
  }

  func callEnded(duration: UInt64, wasFirst: Bool, failure: InvocationFailure?) {
    runningCalls -= 1
    supervisor.noteChange(of: self)
    scaling.callEnded(duration: duration, wasFirst: wasFirst)
    sendAhead.callEnded(duration: duration)
    if let failure { lastError = failure.summary } else { minimumBackoff.succeeded() }
    observer?.invocationEnded(function: name, durationNanoseconds: duration, failed: failure != nil)
  }

  /// The process has not read the call's event, so another one gets it.
  func callReturned(_ call: LocalCall, hadBegun: Bool) {
    if hadBegun { runningCalls -= 1 } else { callsAhead -= 1 }
    if hadBegun { observer?.invocationEnded(function: name, durationNanoseconds: 0, failed: false) }
    supervisor.noteChange(of: self)
    guard call.wantsEvents else { return call.pool = nil }
    queue.prepend(call)
    supervisor.queuedBytes += call.request.payload.count
    if hadBegun || !available.isEmpty { supervisor.wake(by: now) }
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
  func processFailed(_ process: FunctionProcess, _ failure: InvocationFailure) {
    unlist(process)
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
    runningCallsMax > 0 && runningCalls + callsAhead + queue.count - runningCallsMax < deployment.definition.queueMax
      && queue.bytes + bytes <= limits.queueBytesMax && supervisor.queuedBytes + bytes <= limits.hostQueueBytesMax
  }

  /// The process with the fewest calls among those that can take one.
  private func availableProcess() -> FunctionProcess? {
    while canRunCall, var best = available.last {
      if !best.calls.isEmpty { for other in available.reversed() where other.calls.count < best.calls.count { best = other } }
      if best.canTakeCall { return best }
      // Its runtime has closed the connection.
      if best.state == .idle { best.stop() } else { unlist(best) }
    }
    return nil
  }

  func dequeue(_ call: LocalCall) {
    queue.remove(call)
    supervisor.queuedBytes -= call.request.payload.count
    supervisor.noteChange(of: self)
  }

  func dispatch(_ call: LocalCall, to process: FunctionProcess) {
    if tenants != nil { process.tenant = call.request.tenantID }
    process.begin(call)
    if !process.canTakeCall { unlist(process) }
  }

  private func dispatchQueue() {
    if let tenants { return _ = tenants.dispatch(now: now) }
    while let call = queue.oldest, let process = availableProcess() {
      dequeue(call)
      dispatch(call, to: process)
    }
  }

  /// Spreads the queue evenly over the pipes of the busy processes.
  private func sendQueueAhead() {
    guard sendAhead.depth > 0 && plan.offersPipe && tenants == nil else { return }
    let takers: [FunctionProcess] = processes.filter { $0.isRunning && $0.canTakeCallAhead }
    for process in takers {
      let share: Int = min(sendAhead.depth, (queue.count + callsAhead + takers.count - 1) / takers.count)
      while process.callsAhead.count < share, let call = queue.oldest, call.request.payload.count <= SendAheadPolicy.payloadBytesMax {
        dequeue(call)
        callsAhead += 1
        process.sendAhead(call)
      }
    }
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

  private func expireQueue() {
    let waitMax: UInt64 = nanoseconds(milliseconds: isDebugged ? FunctionDebugger.timeoutMilliseconds : limits.queueWaitMilliseconds)
    while let call = queue.oldest, now - call.submittedAt >= waitMax {
      drop(call)
      throttle(call)
    }
  }

  private func rejectQueue(_ rejection: FunctionRejection) {
    while let call = queue.oldest {
      drop(call)
      supervisor.send(.rejected(rejection), to: call)
    }
  }

  // MARK: scaling

  private func expireIdleProcesses() {
    let lifetime: UInt64 = isActive ? nanoseconds(milliseconds: deployment.definition.idleMilliseconds) : 0
    let minimum: Int = isActive ? deployment.definition.concurrencyMin : 0
    while let process = available.first(where: { $0.state == .idle }), processes.count(where: \.isRunning) > minimum {
      guard now - process.stateSince >= lifetime else { return supervisor.wake(by: process.stateSince + lifetime) }
      process.stop()
    }
    if !isActive && queue.count == 0 { for process in processes where process.state == .starting { process.stop() } }
  }

  /// Python gets a process for each of its concurrent calls.
  private var maximum: Int {
    guard hasFixedPort == false else { return min(runningCallsMax, 1) }
    return plan.callsPerProcess == 1 ? min(runningCallsMax, FunctionPool.processesMax) : deployment.definition.concurrencyMax
  }

  /// A process that only finishes its remaining calls is replaced at once, unless it holds the port.
  var spareProcesses: Int {
    let retired: Int = hasFixedPort == false ? processes.count { $0.retirement != nil && $0.state == .busy } : 0
    return maximum + min(retired, maximum) - processes.count
  }

  private func currentLoad() -> ScalingPolicy.Load {
    var load: ScalingPolicy.Load = ScalingPolicy.Load(
      queued: 0, running: 0, starting: 0, oldestWait: now - (queue.oldest?.submittedAt ?? now), youngestCallAge: .max)
    var waiting: Int = queue.count + callsAhead
    for process in processes {
      if process.state == .starting { load.starting += 1 }
      guard process.isRunning else { continue }
      load.running += 1
      // A caller's next call can arrive before the process has asked for it. That call needs no new process.
      waiting -= process.state == .idle ? callsPerProcess : process.expectedRequests
      load.youngestCallAge = min(load.youngestCallAge, now - process.stateSince)
      if process.state != .idle && now - process.stateSince >= ScalingPolicy.longCall { load.stalled += 1 }
    }
    (load.queued, load.sharesProcess) = ((max(waiting, 0) + callsPerProcess - 1) / callsPerProcess, sharesProcess)
    if load.running == 0 { load.youngestCallAge = 0 }
    return load
  }

  private func scale() {
    let load: ScalingPolicy.Load = currentLoad()
    var count: Int = tenants.map { $0.dispatch(now: now) - load.starting } ?? scaling.processesToStart(load, now: now)
    wasContended = isContended
    if wasContended { supervisor.wake(by: now + FunctionPool.queueInterval) }
    let belowMinimum: Int = isActive ? min(deployment.definition.concurrencyMin, maximum) - load.running - load.starting : 0
    if belowMinimum > 0 {
      if now >= minimumBackoff.notBefore { count = max(count, belowMinimum) }
      supervisor.wake(by: max(now + FunctionPool.queueInterval, minimumBackoff.notBefore, initBackoff.notBefore))
    }
    // After a failed initialization, one process at a time shows whether the function works again.
    if initFailure != nil { count = min(count, 1 - load.starting) }
    count = min(count, spareProcesses, FunctionPool.startsPerTick)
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
