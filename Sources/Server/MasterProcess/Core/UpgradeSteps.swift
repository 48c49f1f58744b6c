// The master's decisions during a binary upgrade: check the new binary, have the serving process release its stores, start the new
// one, and return to the old one if that fails. Events and the time come in, effects go out.

/// The state of the latest upgrade, as the admin API reports it.
public struct UpgradeStatus: Equatable, Sendable {
  public enum Outcome: String, Sendable {
    case none, running, upgraded
    /// The new binary failed its check, and the serving process was not touched.
    case refused
    /// The new binary did not become ready, and the previous one was started again.
    case rolledBack = "rolled_back"
  }

  /// Counts the upgrades since the master started.
  public var attempt: Int = 0
  public var outcome: Outcome = .none
  public var detail: String = ""

  public init(attempt: Int = 0, outcome: Outcome = .none, detail: String = "") {
    (self.attempt, self.outcome, self.detail) = (attempt, outcome, detail)
  }

  var text: String { "\(attempt) \(outcome.rawValue) \(detail)" }
}

extension UpgradeStatus {
  public init?(text: String) {
    let parts: [Substring] = text.split(separator: " ", maxSplits: 2, omittingEmptySubsequences: false)
    guard parts.count == 3, let attempt = Int(parts[0]), let outcome = Outcome(rawValue: String(parts[1])) else { return nil }
    self.init(attempt: attempt, outcome: outcome, detail: String(parts[2]))
  }
}

struct UpgradeSteps: Equatable, Sendable {
  enum Event: Equatable, Sendable {
    /// SIGUSR2. `obstacle` is the reason why no upgrade can begin now, if there is one.
    case requested(obstacle: String?)
    case checked(failure: String?)
    /// The old serving process has closed its stores and only finishes its last requests.
    case released
    case ready
    /// The serving process ended; the text says how.
    case ended(String)
    /// The node is stopping.
    case cancelled
    case tick
  }

  enum Effect: Equatable, Sendable {
    case startCheck, killCheck, requestHandOver, killServer
    /// Stop supervising the old serving process, and let it finish.
    case retireServer
    case startNewBinary, startOldBinary
    /// `status` has changed.
    case report
    case replaceMaster
  }

  enum Phase: Equatable, Sendable {
    case idle, checking, handingOver, starting
  }

  /// Nanoseconds for each phase. While the new process starts, connections wait in the listen queue.
  static let checkTimeout: UInt64 = 60_000_000_000
  static let handOverTimeout: UInt64 = 30_000_000_000
  static let startTimeout: UInt64 = 20_000_000_000

  var status: UpgradeStatus = UpgradeStatus()
  private(set) var phase: Phase = .idle
  /// When a tick is due, in monotonic nanoseconds.
  private(set) var deadline: UInt64?
  private var hasTimedOut: Bool = false

  /// Whether the end of the serving process is part of the upgrade, so that supervision must not restart it.
  var expectsServerEnd: Bool { phase == .handingOver || phase == .starting }

  mutating func handle(_ event: Event, now: UInt64) -> [Effect] {
    switch (phase, event) {
    case (.idle, .requested(let obstacle)):
      status = UpgradeStatus(attempt: status.attempt + 1, outcome: .running)
      if let obstacle { return finish(.refused, obstacle) }
      return enter(.checking, until: now + UpgradeSteps.checkTimeout, [.report, .startCheck])
    case (.checking, .checked(let failure)):
      if let failure { return finish(.refused, failure) }
      return enter(.handingOver, until: now + UpgradeSteps.handOverTimeout, [.requestHandOver])
    case (.checking, .ended(let how)): return [.killCheck] + finish(.refused, "the serving process ended during the check (\(how))")
    case (.handingOver, .released): return enter(.starting, until: now + UpgradeSteps.startTimeout, [.retireServer, .startNewBinary])
    case (.handingOver, .ended): return enter(.starting, until: now + UpgradeSteps.startTimeout, [.startNewBinary])
    case (.starting, .ready) where !hasTimedOut: return finish(.upgraded, "") + [.replaceMaster]
    case (.starting, .ended(let how)):
      let seconds: UInt64 = UpgradeSteps.startTimeout / 1_000_000_000
      let cause: String = hasTimedOut ? "was not ready within \(seconds) s" : "ended before it was ready (\(how))"
      return finish(.rolledBack, "the new serving process \(cause); see the node's log") + [.startOldBinary]
    case (.checking, .cancelled): return [.killCheck] + finish(.refused, "the node is stopping")
    case (.handingOver, .cancelled), (.starting, .cancelled): return finish(.refused, "the node is stopping")
    case (_, .tick): return deadline.map { now >= $0 } == true ? timeOut() : []
    case (_, .requested), (_, .checked), (_, .released), (_, .ready), (_, .ended), (_, .cancelled): return []
    }
  }

  private mutating func timeOut() -> [Effect] {
    if phase == .checking {
      return [.killCheck]
        + finish(.refused, "the new binary did not finish its check within \(UpgradeSteps.checkTimeout / 1_000_000_000) s")
    }
    (deadline, hasTimedOut) = (nil, true)
    return [.killServer]
  }

  private mutating func enter(_ next: Phase, until time: UInt64, _ effects: [Effect]) -> [Effect] {
    (phase, deadline, hasTimedOut) = (next, time, false)
    return effects
  }

  private mutating func finish(_ outcome: UpgradeStatus.Outcome, _ detail: String) -> [Effect] {
    (phase, deadline, status.outcome, status.detail) = (.idle, nil, outcome, detail)
    return [.report]
  }
}
