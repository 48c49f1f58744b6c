// When a node may send the cluster's minutes to CloudWatch.
import Runtime
import Testing

@testable import Metrics

@Suite struct SenderHandoverTests {
  private func allowed(among seconds: [UInt64], outrankedAt outranked: [UInt64] = []) -> [UInt64] {
    var handover = SenderHandover()
    return seconds.filter { handover.maySend(isSender: !outranked.contains($0), now: MonotonicTime(nanoseconds: $0 * 1_000_000_000)) }
  }

  @Test func aSubstituteSendsNothingDuringAShortStall() {
    #expect(allowed(among: [0, 2, 4, 6, 8, 10, 12, 14], outrankedAt: [0, 6]) == [12, 14])
  }

  @Test func aSenderWaitsAfterItsOwnStall() {
    #expect(allowed(among: [0, 2, 4, 7, 12, 14, 16]) == [4, 7, 16])
    #expect(allowed(among: [0, 2, 4, 9, 19, 21, 23]) == [4, 23])
  }

  @Test func aSenderThatIsAlwaysLateStillSends() {
    #expect(allowed(among: [0, 10, 20, 30, 40, 50, 60, 70]) == [60, 70])
  }
}
