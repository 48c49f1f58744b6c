import Testing

@testable import Cache

@Suite struct RecentKeysTests {
  private func key(_ number: Int, count: Int = 8) -> [UInt8] { (0..<count).map { UInt8(truncatingIfNeeded: number >> (8 * min($0, 7))) } }

  private func missed(_ keys: RecentKeys, _ now: Int64) -> [[UInt8]]? {
    var keys = keys
    return keys.takeMissed(now: now)
  }

  @Test func whoComesHearsOfTheLastSecondsEachKeyOnce() {
    var keys = RecentKeys()
    #expect(missed(keys, 0) == [])
    keys.note(key(1), now: 0)
    keys.note(key(2), now: 10_000)
    keys.note(key(1), now: 10_001)
    keys.note(key(2), now: 10_002)
    #expect(missed(keys, 15_000) == [key(1), key(2)])
    #expect(missed(keys, 25_001) == [key(1), key(2)])
    #expect(missed(keys, 25_002) == [key(2)])
    #expect(missed(keys, 25_003) == [])
    #expect(keys.takeMissed(now: 15_000)?.count == 2 && keys.takeMissed(now: 15_000) == [], "the log has it now")
  }

  @Test func moreThanIsRememberedIsSaidToBeMoreUntilItIsLongAgo() {
    var keys = RecentKeys()
    for i in 0..<AwayKeys.countMax { keys.note(key(i), now: 100) }
    #expect(missed(keys, 100)?.count == AwayKeys.countMax)
    keys.note(key(-1), now: 200)
    #expect(missed(keys, 200) == nil && missed(keys, 15_100) == nil)
    #expect(missed(keys, 15_101) == [key(-1)])
  }

  @Test func longKeysCountByTheirBytes() {
    var keys = RecentKeys()
    for i in 0..<26 { keys.note(key(i, count: 40_000), now: 1) }
    #expect(missed(keys, 1)?.count == 26)
    keys.note(key(26, count: 40_000), now: 1)
    #expect(missed(keys, 1) == nil)
  }
}
