// Counts by slice, and their sums.

/// Counts of the last sixteen slices, by slice modulo sixteen.
struct SliceRing: Sendable {
  private var cells = InlineArray<16, UInt32>(repeating: 0)

  init() {}

  subscript(slice: UInt64) -> UInt32 {
    @inline(__always) get { cells[Int(truncatingIfNeeded: slice & 15)] }
    @inline(__always) set { cells[Int(truncatingIfNeeded: slice & 15)] = newValue }
  }

  var isZero: Bool {
    var all: UInt32 = 0
    for i in 0..<16 { all |= cells[i] }
    return all == 0
  }
}

/// A sum that stays at the most instead of wrapping: counts come from outside.
@inline(__always)
func saturated(_ a: UInt32, _ b: UInt32) -> UInt32 {
  let (sum, overflow) = a.addingReportingOverflow(b)
  return overflow ? .max : sum
}
