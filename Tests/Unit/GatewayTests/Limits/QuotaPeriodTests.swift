import APIModel
import Runtime
import Testing

@testable import Gateway

@Suite("periods of quotas")
struct QuotaPeriodTests {
  /// Days since 1970, by the calendar: 2026-12-18 is a Friday and day 20,805.
  @Test(
    "a moment lies in one period, which is the calendar's",
    arguments: [
      (QuotaPeriod(.day), 20_805, 20_805..<20_806),
      (QuotaPeriod(.week), 20_805, 20_800..<20_807),
      (QuotaPeriod(.week), 20_800, 20_800..<20_807),
      (QuotaPeriod(.week, offset: 1), 20_805, 20_801..<20_808),
      (QuotaPeriod(.week, offset: 1), 20_800, 20_794..<20_801),
      (QuotaPeriod(.week, offset: 6), 20_805, 20_799..<20_806),
      (QuotaPeriod(.month), 20_805, 20_788..<20_819),
      (QuotaPeriod(.month), 20_788, 20_788..<20_819),
      (QuotaPeriod(.month), 20_787, 20_758..<20_788),
      (QuotaPeriod(.month, offset: 14), 20_805, 20_802..<20_833),
      (QuotaPeriod(.month, offset: 20), 20_805, 20_778..<20_808),
    ])
  func days(period: QuotaPeriod, day: Int, expected: Range<Int>) {
    let start = UInt64(day) * 86_400_000_000_000
    #expect(period.days(at: WallTime(nanoseconds: start)) == expected)
    #expect(period.days(at: WallTime(nanoseconds: start + 86_399_999_999_999)) == expected)
  }

  @Test("periods follow each other without a gap, for forty years")
  func following() {
    let periods = QuotaPeriod.Unit.allCases.flatMap { unit in QuotaPeriod.offsets(of: unit).map { QuotaPeriod(unit, offset: $0) } }
    for period in periods {
      var days = period.days(at: WallTime(nanoseconds: 11_000 * 86_400_000_000_000))
      while days.upperBound < 25_600 {
        let last = period.days(at: WallTime(nanoseconds: UInt64(days.upperBound - 1) * 86_400_000_000_000))
        let next = period.days(at: WallTime(nanoseconds: UInt64(days.upperBound) * 86_400_000_000_000))
        guard last == days, next.lowerBound == days.upperBound, (1...31).contains(next.count) else {
          Issue.record("\(period): \(days) is followed by \(next), and its last day lies in \(last)")
          break
        }
        days = next
      }
    }
  }
}
