// Lambda's rules for retrying asynchronous calls (Lambda developer guide, "Asynchronous invocation"), and this node's limits.
import APIModel
import Runtime

/// The limits on counts and sizes apply to the events that one node has accepted.
enum AsyncLimits {
  static let payloadBytes: Int = 1 << 20
  static let functionEvents: Int = 100_000
  static let functionBytes: Int = 1 << 30
  static let nodeEvents: Int = 500_000
  static let nodeBytes: Int = 4 << 30
  /// For each function.
  static let failedEvents: Int = 1_000
  static let failedBytes: Int = 64 << 20
  static let retentionMilliseconds: Int = 14 * 86_400_000
  static let errorBytes: Int = 1_024
  static let deliveryAttempts: Int = 10
  /// Claims and deliveries in flight.
  static let functionRequests: Int = 8
  static let nodeRequests: Int = 32
  /// Lambda also stops a loop of functions after 16 calls.
  static let chainLength: Int = 16

  static let ticksPerSecond: Int = 4
  static let acceptTicks: Int = 10 * ticksPerSecond
  static let takeOverTicks: Int = 15 * ticksPerSecond
  /// After a start, other nodes get this long to say which events they have taken over.
  static let startTicks: Int = 2 * ticksPerSecond
}

/// What applies to the calls of one version of a function.
struct AsyncPolicy: Sendable {
  var settings: AsyncSettings = AsyncSettings()
  /// How many events run at once. Nil if this node has no such function.
  var concurrency: Int?

  /// The milliseconds to wait after `count` throttles or system errors in a row: from one second to five minutes.
  static func backoff(_ count: Int) -> Int { 1_000 * min(1 << min(max(count - 1, 0), 9), 300) }

  func deadline(of event: AsyncEvent) -> Int { event.accepted + 1_000 * (settings.ageMaxSeconds ?? AsyncSettings.ageRange.upperBound) }

  func target(of report: AsyncEvent.Report, after condition: AsyncEvent.Condition?) -> String? {
    switch report {
    case .destination: condition == .success ? settings.onSuccess : settings.onFailure
    case .deadLetter: condition == .success ? nil : settings.deadLetter
    }
  }

  /// Why an event that is due must not run.
  func obstacle(to event: AsyncEvent, now: Int) -> AsyncEvent.Condition? {
    if now >= deadline(of: event) { return .ageExceeded }
    // A configured function may be missing only until the node has its stack's revision.
    return concurrency == 0 ? .zeroConcurrency : concurrency == nil && !event.function.origin.isConfigured ? .functionDeleted : nil
  }

  /// When to retry after a function error. Nil if the retries are used up.
  func retryTime(of event: AsyncEvent, now: Int) -> Int? {
    guard event.attempts <= settings.retries ?? AsyncSettings.retryRange.upperBound else { return nil }
    return min(now + event.attempts * Int((settings.retryDelay ?? .seconds(60)).wholeNanoseconds / 1_000_000), deadline(of: event))
  }
}
