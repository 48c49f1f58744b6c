// How many requests an upstream gets at once, found by how long its answers take: a server that is full answers no more of them, only
// later, so that what is sent beyond its capacity does nothing but wait. Pure: times come in, a limit goes out.
import Runtime

/// A limit on requests under way that follows an upstream's capacity.
///
/// Time to the first byte is averaged over short windows. Where the average is more than chance explains above one and a half of what an
/// answer takes without a queue, and the limit was in use, there may be one: by Little's law as many requests as are answered in that time
/// are being worked on, and the limit becomes one and a half of that. Whether this was right shows behind it: as long as as many are
/// answered as before, what is gone was queue; if fewer are, the upstream has become slower and not full, and the limit comes back. Where
/// requests had to be refused, a quarter of the limit is tried now and then, since the first average may have had a queue in it already (as
/// the round trip of BBR: Cardwell et al., ACM Queue 14(5), 2016).
///
/// A stall of either machine is no queue: windows around a silence are not judged, and what comes at once behind it may pass the limit.
public struct AdaptiveLimit: Sendable {
  /// Nanoseconds.
  static let windowMin: UInt64 = 20_000_000
  static let windowMax: UInt64 = 1_000_000_000
  /// Answers without which a window goes on; as many as leave little to chance, it need not last for ever.
  static let samplesMin: UInt32 = 10
  static let samplesEnough: UInt32 = 100
  /// The time between two trials of a quarter; the first ones come sooner.
  static let firstTrial: UInt64 = 1_000_000_000
  static let trialEvery: UInt64 = 30_000_000_000
  static let least = 4.0
  static let most = 1_000_000.0
  /// Averages of so much of the time without a queue are taken for a queue.
  static let tolerance = 1.5
  /// So many times the usual pause between two answers is a stall, if an answer takes less.
  static let silence = 8.0
  /// What an upstream of which nothing is known gets at the most, and what one gets at the least that has not been full.
  static let untried = 1_000.0
  static let usual = 64.0

  public private(set) var limit = untried
  /// Nanoseconds an answer takes without a queue; 0: not known yet.
  public private(set) var baseline = 0.0
  /// While a smaller limit is tried: what was before.
  private var trial: (rate: Double, limit: Double)?
  /// What was sent under another limit is answered until then.
  private var drainedAt: UInt64 = 0
  /// Nanoseconds without an answer that are a stall; none is until the next window has been judged, so that all are not passed over.
  private var stall = UInt64.max
  private var answeredAt: UInt64 = 0
  /// Requests that may pass beyond the limit, once: the upstream has had little to do.
  private var spare: UInt32 = 0
  private var trialAt: UInt64 = 0
  private var pause = firstTrial
  private var hasRefused = false
  private var hasRefusedSince = false
  /// It has never been full: the limit grows fast.
  private var isNew = true
  /// Windows without need of the limit that `baseline` is the mean of.
  private var calmWindows = 0.0
  private var windowStart: UInt64 = 0
  private var sum = 0.0
  private var squares = 0.0
  private var count: UInt32 = 0
  /// Nanoseconds of the window from an answer until the request of the next one.
  private var idle: UInt64 = 0
  /// The most requests under way within the window.
  private var used: UInt32 = 0

  public init() {}

  /// Whether one more request may go to the upstream.
  /// - Parameters:
  ///   - underWay: requests whose answers have not begun yet.
  ///   - priority: of the request: low ones get three quarters of the limit, high ones a quarter more.
  @inline(__always)
  public mutating func admits(underWay: UInt32, priority: RequestPriority) -> Bool {
    used = max(used, underWay &+ 1)
    let part: Double =
      switch priority {
      case .low: 0.75
      case .normal: 1
      case .high: 1.25
      }
    if Double(underWay) < limit * part { return true }
    if spare > 0 && priority != .low {
      spare &-= 1
      return true
    }
    hasRefused = true
    return false
  }

  /// An answer has begun.
  /// - Parameters:
  ///   - elapsed: nanoseconds since the request was sent.
  ///   - now: monotonic nanoseconds.
  @inline(__always)
  public mutating func note(_ elapsed: UInt64, now: UInt64) {
    let time = Double(elapsed)
    sum += time
    squares += time * time
    count &+= 1
    if windowStart == 0 { begin(now) }
    // Who was not asked is not silent.
    let quiet = min(now &- answeredAt, elapsed)
    if quiet > stall { (drainedAt, stall) = (max(drainedAt, now &+ min(quiet, AdaptiveLimit.windowMax)), .max) }
    if answeredAt != 0 { idle &+= now &- answeredAt &- quiet }
    answeredAt = now
    if count >= AdaptiveLimit.samplesMin && now &- windowStart >= AdaptiveLimit.windowMin { endWindow(now) }
  }

  private mutating func begin(_ now: UInt64) {
    windowStart = now
    if trialAt == 0 { trialAt = now &+ pause }
  }

  private mutating func endWindow(_ now: UInt64) {
    let elapsed = now &- windowStart
    let average = sum / Double(count)
    if elapsed < AdaptiveLimit.windowMax {
      // Long enough to hold the answers to what was sent within it, and to tell an average from luck.
      if Double(elapsed) < 2 * average || count < AdaptiveLimit.samplesEnough { return }
    }
    if windowStart >= drainedAt {
      let error = (max(squares / Double(count) - average * average, 0) / Double(count)).squareRoot()
      judge(average, chance: 2 * error, rate: Double(count) / Double(elapsed), now)
    }
    (windowStart, sum, squares, count, idle, used, hasRefused) = (now, 0, 0, 0, 0, 0, false)
  }

  private mutating func judge(_ average: Double, chance: Double, rate: Double, _ now: UInt64) {
    hasRefusedSince = hasRefusedSince || hasRefused
    stall = UInt64(max(average, AdaptiveLimit.silence / rate))
    if baseline == 0 {
      baseline = average
      limit = min(limit, max(AdaptiveLimit.usual, 4 * Double(used)))
      return
    }
    if let trial {
      self.trial = nil
      return judge(trial, average, rate: rate, now)
    }
    // One lucky window does not make it all.
    if average + chance < baseline { baseline = max(average + chance, baseline * 0.7) }
    let isInUse = Double(used) * 2 > limit
    spare = isInUse || isNew ? 0 : UInt32(limit)
    // Without need of the limit there is no queue to speak of. The first answers of all were the quick ones.
    if !isInUse {
      calmWindows = min(calmWindows + 1, 20)
      baseline += (average - baseline) / calmWindows
    }
    // With the least there is no less to be tried: then this is what an answer takes now.
    if isInUse && limit <= AdaptiveLimit.least { baseline = max(baseline, average) }
    // Who has had nothing to do for a good part of the time has no standing queue, and has not shown what it can do.
    let wasBusy = idle <= (now &- windowStart) / 4
    if isInUse && wasBusy && average - chance > baseline * AdaptiveLimit.tolerance {
      isNew = false
      return attempt(rate * baseline * AdaptiveLimit.tolerance, rate, average, now)
    }
    // Who does not need it learns nothing of a greater one.
    if isInUse { limit = min(isNew && average < baseline * 1.2 ? limit * 1.5 : limit + limit.squareRoot(), AdaptiveLimit.most) }
    if now < trialAt { return }
    pause = min(pause * 4, AdaptiveLimit.trialEvery)
    trialAt = now &+ pause
    if hasRefusedSince && isInUse { attempt(limit / 4, rate, average, now) }
    hasRefusedSince = false
  }

  private mutating func attempt(_ smaller: Double, _ rate: Double, _ average: Double, _ now: UInt64) {
    trial = (rate, limit)
    limit = min(limit, max(smaller, AdaptiveLimit.least))
    drainedAt = now &+ UInt64(average)
  }

  private mutating func judge(_ trial: (rate: Double, limit: Double), _ average: Double, rate: Double, _ now: UInt64) {
    // Nobody needed more.
    if !hasRefused {
      limit = trial.limit
    } else if rate < 0.8 * trial.rate {
      // Too few: nothing waits now. What has changed may change again, or have been chance.
      if average > baseline * 1.3 {
        pause = AdaptiveLimit.firstTrial
        trialAt = min(trialAt, now &+ pause)
      }
      baseline = average
      limit = min(max(trial.rate * average * AdaptiveLimit.tolerance, AdaptiveLimit.least), AdaptiveLimit.most)
    } else {
      // Still full, and quicker: there may be more to gain.
      if average < baseline * 0.8 { trialAt = now }
      baseline = min(baseline, average)
    }
  }
}
