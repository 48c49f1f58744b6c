// Which steps of a clock take back what counted as sent.
import Testing

@testable import Node
@testable import Telemetry

struct ClockLeapTests {
  @Test(
    arguments: [
      ([100, 101, 102], []), ([100, 700, 701, 101, 102], [100]), ([100, 40, 41, 101], []), ([100, 700, 400], []), ([100, 99, 100], []),
      ([100, 700, 100, 40], [100]),
    ] as [([UInt32], [UInt32])])
  func onlyALeapThatIsTakenBackIsTold(minutes: [UInt32], told: [UInt32]) {
    var clock = ClockLeap()
    let said = minutes.compactMap { clock.read($0) }
    #expect(said == told)
  }
}
