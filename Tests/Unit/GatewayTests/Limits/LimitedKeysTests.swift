import Runtime
import Testing

@testable import Gateway

@Suite struct LimitedKeysTests {
  private let second: UInt64 = 1_000_000_000

  private func note(_ key: UInt64, _ now: UInt64, _ keys: inout LimitedKeys) {
    keys.note(key, now: now) { (scope: "shop", name: "route", subject: "\(key)") }
  }

  @Test func whoIsRefusedMostComesFirst() {
    var keys = LimitedKeys()
    for (key, count) in [(1, 2), (2, 5), (3, 1)] as [(UInt64, Int)] { for _ in 0..<count { note(key, second, &keys) } }
    #expect(keys.top(2, now: second).map(\.subject) == ["2", "1"])
    #expect(keys.top(9, now: second).map(\.refused) == [5, 2, 1])
  }

  @Test func whoHasBeenLeftAloneForAMinuteIsNotShownAndStartsAnew() {
    var keys = LimitedKeys()
    for _ in 0..<9 { note(1, second, &keys) }
    #expect(keys.top(9, now: 62 * second).isEmpty)
    note(1, 70 * second, &keys)
    #expect(keys.top(9, now: 70 * second).map(\.refused) == [1])
    #expect(keys.top(9, now: 70 * second).map(\.first) == [70 * second])
  }

  /// Space-Saving's guarantee: whoever makes up more than one in `recordsMax` of all refusals is in the table.
  @Test(arguments: [1, 2, 3] as [UInt64])
  func whoIsRefusedOftenIsFoundAmongAnyNumberOfOthers(_ seed: UInt64) {
    var keys = LimitedKeys()
    var random = SeededRandom(seed: seed)
    for _ in 0..<3_000 { note(random.next() % 20 == 0 ? 7 : random.next() | 1 << 63, second, &keys) }
    let top = keys.top(1, now: second)
    #expect(top.map(\.key) == [7])
    #expect(keys.top(10_000, now: second).count <= LimitedKeys.recordsMax)
  }
}
