// The statuses that a health check accepts or that cause a retry.

/// A set of HTTP status codes, written as codes (`200`) and classes (`2xx`).
public struct StatusSet: Sendable, Hashable {
  /// Sorted, without overlaps or neighbours.
  public let ranges: [ClosedRange<Int>]

  public init(_ parts: [ClosedRange<Int>]) {
    var merged: [ClosedRange<Int>] = []
    for part in parts.sorted(by: { ($0.lowerBound, $0.upperBound) < ($1.lowerBound, $1.upperBound) }) {
      if let last = merged.last, part.lowerBound <= last.upperBound + 1 {
        merged[merged.count - 1] = last.lowerBound...max(last.upperBound, part.upperBound)
      } else {
        merged.append(part)
      }
    }
    ranges = merged
  }

  public func contains(_ status: Int) -> Bool { ranges.contains { $0.contains(status) } }
}
