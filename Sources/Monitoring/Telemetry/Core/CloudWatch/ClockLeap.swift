// Owns noticing a clock that runs ahead and is put right again: the minutes that counted as finished meanwhile have yet to come. Pure.

/// Watches the minutes of a clock that is read every few seconds.
public struct ClockLeap {
  private var last: UInt32?
  /// The minute in which it has leapt ahead last, and by how many.
  private var leap: (from: UInt32, minutes: Int)?

  public init() {}

  /// - Returns: the minute that the clock had left, once, when it has come back by as much. A clock that only falls behind says
  ///   nothing: what was finished before it fell is finished.
  public mutating func read(_ minute: UInt32) -> UInt32? {
    defer { last = minute }
    guard let last else { return nil }
    let step = Int(minute) - Int(last)
    if step > 1 { leap = (last, step) }
    guard step < -1, let (from, minutes) = leap.take(), abs(minutes + step) <= 2 else { return nil }
    return from
  }
}
