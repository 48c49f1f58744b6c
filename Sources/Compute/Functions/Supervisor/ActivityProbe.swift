// Samples whether the processes of a function compute or wait. A call's duration cannot show that, because it grows on a busy machine.
import Proxy

/// Lives on the supervisor's thread. Times are monotonic nanoseconds.
struct ActivityProbe {
  private static let interval: UInt64 = 20_000_000

  private var sampled: UInt64 = 0
  private var wasAsleep: Bool = false
  private var turn: Int = 0

  /// When the next sample is due. Finding a process asleep takes a look at all its threads, which pays off only if calls are queued.
  func due(hasQueue: Bool) -> UInt64 {
    sampled + (!wasAsleep ? ActivityProbe.interval : hasQueue ? ActivityProbe.interval / 2 : ActivityProbe.interval * 25)
  }

  /// Looks at one of the processes, and reports to its pool now or within two turns of the loop.
  mutating func sample(_ processes: [FunctionProcess], now: UInt64) {
    // On a busy machine, samples come late.
    let sleepWeight: Double = wasAsleep ? Double(now - sampled) / Double(ActivityProbe.interval / 2) : 1
    (sampled, wasAsleep) = (now, false)
    // The event of a call that began in this turn may not have been sent yet.
    func sentCall(_ process: FunctionProcess) -> LocalCall? { process.calls.last { $0.startedAt < now } }
    let isCold: Bool = !processes.contains { $0.isRunning }
    let candidates: [FunctionProcess] = processes.filter { isCold ? $0.state == .starting : $0.state == .finishing || sentCall($0) != nil }
    guard !candidates.isEmpty else { return }
    turn += 1
    // SAFETY: the closures below run on the thread that posts them.
    nonisolated(unsafe) let process: FunctionProcess = candidates[turn % candidates.count]
    func computes(_ thread: String) {
      process.busyThread = thread
      // Time spent waiting for a CPU is not computation.
      process.pool.observed(.computing, weight: ProcessTree.runningShare(thread: thread))
    }
    if let thread = process.busyThread, ProcessTree.isRunnable(thread: thread) { return computes(thread) }
    if process.pool.callsPerProcess == 1 && process.hasUnreadOutput { return process.pool.observed(.unknown) }
    if let thread = process.tree.runnableThread() { return computes(thread) }
    // A process also sleeps while the node has not read its response. In that case, the next turn ends the call.
    let (call, state, since): (LocalCall?, FunctionProcess.State, UInt64) = (sentCall(process), process.state, process.stateSince)
    wasAsleep = true
    process.supervisor.worker.post {
      $0.post { _ in
        let isUnchanged: Bool = call.map { $0.process === process } ?? (process.state == state && process.stateSince == since)
        process.pool.observed(isUnchanged && !process.isTransferring ? .waiting : .unknown, weight: sleepWeight)
      }
    }
  }
}
