// The calendar periods in which quotas are counted.
import Runtime

/// How long a quota holds before it begins anew: whole days in UTC.
public struct QuotaPeriod: Hashable, Sendable {
  /// API Gateway API reference, "QuotaSettings".
  public enum Unit: String, Hashable, Sendable, CaseIterable {
    case day, week, month
  }

  public var unit: Unit
  /// Days by which a week begins later than on Sunday, 0 to 6, and a month later than on its first, 0 to 27.
  public var offset: Int

  public init(_ unit: Unit, offset: Int = 0) {
    self.unit = unit
    self.offset = offset
  }

  /// The offsets that a unit can have.
  public static func offsets(of unit: Unit) -> ClosedRange<Int> {
    switch unit {
    case .day: 0...0
    case .week: 0...6
    case .month: 0...27
    }
  }

  /// The period that a moment lies in.
  /// - Returns: days since 1970: its first, and the first after it.
  public func days(at time: WallTime) -> Range<Int> {
    let today = Int(time.nanoseconds / 86_400_000_000_000)
    switch unit {
    case .day: return today..<today + 1
    case .week:
      // 1970 began on a Thursday.
      let begun = (today + 4 - offset) % 7
      let first = today - (begun < 0 ? begun + 7 : begun)
      return first..<first + 7
    case .month:
      let shifted = today - offset
      let first = shifted - CivilTime(days: shifted).day + 1
      // The first of a month and 31 days lie in the next one.
      let next = first + 31
      return first + offset..<next - CivilTime(days: next).day + 1 + offset
    }
  }
}

extension CivilTime {
  /// - Parameter days: since 1970, from 0 on.
  fileprivate init(days: Int) { self.init(WallTime(nanoseconds: UInt64(max(days, 0)) * 86_400_000_000_000)) }
}
