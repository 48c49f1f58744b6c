// Decides how many events may wait in the pipe of a busy process. The process then goes from call to call without sleeping.

/// Durations are nanoseconds.
struct SendAheadPolicy {
  /// The events behind a call that has run this long are taken back, so that another process can get them.
  static let recallAge: UInt64 = 5_000_000
  /// For larger events, copying costs more than waking the process.
  static let payloadBytesMax: Int = 16 << 10
  /// The expected duration of all calls that wait in one pipe.
  private static let workMax: UInt64 = 4_000_000
  private static let depthMax: UInt64 = 31

  /// A moving average. A function has to show first that its calls are short.
  private var duration: UInt64 = SendAheadPolicy.recallAge

  var depth: Int { Int(min(SendAheadPolicy.workMax / max(duration, 1), SendAheadPolicy.depthMax)) }

  mutating func callEnded(duration sample: UInt64) { duration = (duration * 15 + min(sample, 2 * SendAheadPolicy.recallAge)) / 16 }
}
