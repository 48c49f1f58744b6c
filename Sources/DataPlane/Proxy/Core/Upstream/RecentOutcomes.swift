// How the latest attempts at an endpoint ended. It is only reported; routing follows ejection and health checks.

/// Shows that an endpoint is failing even if it cannot be ejected, as the only endpoint of an upstream cannot.
public struct RecentOutcomes: Sendable, Equatable {
  /// One request that cannot connect makes this many attempts.
  private static let failingFrom: UInt64 = 3
  /// Nanoseconds after which failures no longer say much about the present.
  private static let relevance: UInt64 = 300_000_000_000

  /// Failed attempts since the last successful one.
  public private(set) var failuresInRow: UInt64 = 0
  /// Monotonic nanoseconds.
  private var lastFailure: UInt64 = 0
  private var lastSuccess: UInt64 = 0
  private var observed: UInt64 = 0

  public init() {}

  /// Whether several attempts in a row had failed shortly before the time given to `observed(at:)`.
  public var isFailing: Bool { failuresInRow >= RecentOutcomes.failingFrom && observed < lastFailure &+ RecentOutcomes.relevance }

  @inline(__always)
  mutating func record(_ outcome: AttemptOutcome, now: UInt64) {
    switch outcome {
    case .success: (failuresInRow, lastSuccess) = (0, now)
    case .failure: (failuresInRow, lastFailure) = (failuresInRow &+ 1, now)
    }
  }

  func observed(at now: UInt64) -> RecentOutcomes {
    var copy: RecentOutcomes = self
    copy.observed = now
    return copy
  }

  /// Adds another worker's view. A later success on either worker cancels the failures on the other.
  mutating func merge(_ other: RecentOutcomes) {
    failuresInRow = (lastFailure > other.lastSuccess ? failuresInRow : 0) &+ (other.lastFailure > lastSuccess ? other.failuresInRow : 0)
    (lastFailure, lastSuccess) = (max(lastFailure, other.lastFailure), max(lastSuccess, other.lastSuccess))
    observed = max(observed, other.observed)
  }
}
