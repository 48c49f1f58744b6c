// Decides how many processes a function needs. Starting a process costs far more than a short call, so short calls wait instead.

/// The scaling state of one function. Times are monotonic nanoseconds.
struct ScalingPolicy {
  /// A snapshot of a function's work.
  struct Load {
    var queued: Int
    /// Processes that have finished their initialization. None of them is idle while calls are queued.
    var running: Int
    var starting: Int
    /// How long the first call of the queue has waited.
    var oldestWait: UInt64
    /// How long the most recently started call has run. 0 if no call runs.
    var youngestCallAge: UInt64
  }

  /// Waiting this long is about as expensive as starting a process.
  static let waitTarget: UInt64 = 100_000_000
  /// After this time, calls no longer wait for the first process to show how long they take.
  static let firstProcessWait: UInt64 = 1_000_000_000
  /// Calls below this duration are assumed to compute rather than wait, so processes beyond the number of CPUs would not help.
  static let computeBoundDuration: UInt64 = 2_000_000
  /// A backlog is forgotten after this time without one.
  static let backlogMemory: UInt64 = 1_000_000_000

  let cpuCount: Int
  /// A moving average of the calls' durations.
  private var duration: UInt64 = 0
  /// The time during which calls waited although no process was starting.
  private var backlog: UInt64 = 0
  private var backlogUpdated: UInt64 = 0
  private var hasBacklog: Bool = false

  init(cpuCount: Int) { self.cpuCount = cpuCount }

  /// Records a finished call. A process's first call includes warm-up, so it counts only if it is long.
  mutating func callEnded(duration sample: UInt64, wasFirst: Bool) {
    if wasFirst && sample < ScalingPolicy.waitTarget { return }
    duration = duration == 0 ? sample : (duration * 3 + sample) / 4
  }

  /// The number of processes to add. Call it when the queue becomes empty or non-empty, and regularly in between.
  mutating func processesToStart(_ load: Load, now: UInt64) -> Int {
    if hasBacklog {
      backlog += now - backlogUpdated
    } else if now - backlogUpdated > ScalingPolicy.backlogMemory {
      backlog = 0
    }
    backlogUpdated = now
    let count: Int = min(needed(load), load.queued - load.starting)
    if count > 0 { backlog = 0 }
    hasBacklog = load.queued > 0 && load.starting == 0 && count <= 0
    return max(count, 0)
  }

  private func needed(_ load: Load) -> Int {
    if load.running == 0 && load.starting == 0 { return 1 }
    if load.running == 0 { return load.oldestWait >= ScalingPolicy.firstProcessWait ? load.queued : 0 }
    let estimate: UInt64 = max(duration, load.youngestCallAge >= ScalingPolicy.waitTarget ? load.youngestCallAge : 0)
    // Enough processes to finish all present work within the target.
    let work: UInt64 = UInt64(load.queued + load.running) * estimate
    let missing: Int = Int((work + ScalingPolicy.waitTarget - 1) / ScalingPolicy.waitTarget) - load.running - load.starting
    if missing > 0 { return missing }
    let wouldHelp: Bool = estimate >= ScalingPolicy.computeBoundDuration || load.running < cpuCount
    return load.starting == 0 && backlog >= ScalingPolicy.waitTarget && wouldHelp ? 1 : 0
  }
}
