import Runtime
import Testing

@testable import Proxy

/// An upstream that works on so many requests at once; the others wait in line. Times in microseconds.
private struct SlotServer {
  var slots: Int
  var service: UInt64
  /// Every so many requests take so long.
  var slow: (each: Int, service: UInt64)?
  var random = SeededRandom(seed: 5)
  /// When each slot becomes free, the earliest first.
  private var free: [UInt64]

  init(slots: Int, service: UInt64) {
    (self.slots, self.service) = (slots, service)
    free = Array(repeating: 0, count: slots)
  }

  /// When a request that comes now is answered.
  mutating func take(at now: UInt64) -> UInt64 {
    let isSlow = slow.map { Int(random.next() % UInt64($0.each)) == 0 } ?? false
    let done = max(free.removeFirst(), now) + (isSlow ? slow?.service ?? service : service)
    free.insert(done, at: free.lastIndex { $0 <= done }.map { $0 + 1 } ?? 0)
    return done
  }
}

private struct Load {
  var answered: [UInt64] = []
  var refused = 0

  /// A share of the answers that took longest: the time at which it begins.
  func percentile(_ share: Double) -> UInt64 { answered.sorted()[Int(Double(answered.count - 1) * share)] }
}

/// Offers requests at an even rate, whatever becomes of them, for some seconds.
private func offer(
  _ perSecond: UInt64, for seconds: UInt64, from start: inout UInt64, _ server: inout SlotServer, _ limit: inout AdaptiveLimit,
  stall: UInt64 = 0, priority: (Int) -> RequestPriority = { _ in .normal }
) -> Load {
  // The gateway stands still for `stall` in the middle of each second, and does afterwards what has come meanwhile.
  func awake(_ time: UInt64) -> UInt64 {
    (500_000..<500_000 + stall).contains(time % 1_000_000) ? time - time % 1_000_000 + 500_000 + stall : time
  }
  var load = Load()
  var underWay: [(sent: UInt64, done: UInt64)] = []
  for number in 0..<Int(perSecond * seconds) {
    let now = awake(start + UInt64(number) * 1_000_000 / perSecond)
    while let first = underWay.first, first.done <= now {
      underWay.removeFirst()
      load.answered.append(first.done - first.sent)
      limit.note((first.done - first.sent) * 1000, now: first.done * 1000)
    }
    if limit.admits(underWay: UInt32(underWay.count), priority: priority(number)) {
      let done = awake(server.take(at: now))
      underWay.insert((now, done), at: underWay.lastIndex { $0.done <= done }.map { $0 + 1 } ?? 0)
    } else {
      load.refused += 1
    }
  }
  start += seconds * 1_000_000
  return load
}

@Suite("the adaptive limit")
struct AdaptiveLimitTests {
  @Test("an upstream that is offered four times what it can do does all it can, and answers soon")
  func overload() {
    var (server, limit, now) = (SlotServer(slots: 32, service: 10_000), AdaptiveLimit(), UInt64(1_000_000))
    let calm = offer(800, for: 2, from: &now, &server, &limit)
    #expect(calm.refused == 0)
    let first = offer(12_800, for: 2, from: &now, &server, &limit)
    #expect(first.percentile(0.99) <= 30_000, "also while it is found out")
    let load = offer(12_800, for: 40, from: &now, &server, &limit)
    #expect(Double(load.answered.count) >= 0.97 * 3_200 * 40, "\(load.answered.count / 40) a second")
    #expect(load.percentile(0.99) <= 25_000, "\(load.percentile(0.99)) us")
  }

  @Test("what comes at once after a stall is no overload", arguments: [20_000, 40_000, 60_000, 90_000] as [UInt64])
  func stallWithoutLoad(_ stall: UInt64) {
    var (server, limit, now) = (SlotServer(slots: 32, service: 10_000), AdaptiveLimit(), UInt64(1_000_000))
    _ = offer(800, for: 2, from: &now, &server, &limit)
    _ = offer(12_800, for: 3, from: &now, &server, &limit)
    #expect(offer(800, for: 20, from: &now, &server, &limit, stall: stall).refused == 0)
  }

  @Test("a stall under overload costs little more than its own time", arguments: [10_000, 20_000, 40_000, 90_000] as [UInt64])
  func stallUnderLoad(_ stall: UInt64) {
    var (server, limit, now) = (SlotServer(slots: 32, service: 10_000), AdaptiveLimit(), UInt64(1_000_000))
    _ = offer(800, for: 2, from: &now, &server, &limit)
    _ = offer(12_800, for: 6, from: &now, &server, &limit)
    let load = offer(12_800, for: 10, from: &now, &server, &limit, stall: stall)
    #expect(Double(load.answered.count) >= 3_200 * 10 * (0.99 - Double(stall) / 1e6), "\(load.answered.count / 10) a second")
  }

  @Test("waves behind a long pause are no overload")
  func waves() {
    var (limit, now, refused) = (AdaptiveLimit(), UInt64(1_000_000_000), 0)
    for (size, takes, pause) in [(10, 50, 8_000)] + Array(repeating: (40, 100, 100), count: 30) as [(UInt32, UInt64, UInt64)] {
      let admitted = (0..<size).count { limit.admits(underWay: $0, priority: .normal) }
      refused += Int(size) - admitted
      now += takes * 1_000_000
      for _ in 0..<admitted { limit.note(takes * 1_000_000, now: now) }
      now += pause * 1_000_000
    }
    #expect(refused == 0)
  }

  @Test("who begins under overload finds out as well")
  func coldStart() {
    var (server, limit, now) = (SlotServer(slots: 32, service: 10_000), AdaptiveLimit(), UInt64(1_000_000))
    _ = offer(12_800, for: 8, from: &now, &server, &limit)
    let load = offer(12_800, for: 20, from: &now, &server, &limit)
    #expect(Double(load.answered.count) >= 0.95 * 3_200 * 20)
    #expect(load.percentile(0.99) <= 30_000, "\(load.percentile(0.99)) us")
  }

  @Test("an upstream that becomes slower without being full is not punished for long")
  func slower() {
    var (server, limit, now) = (SlotServer(slots: 400, service: 10_000), AdaptiveLimit(), UInt64(1_000_000))
    _ = offer(4_000, for: 5, from: &now, &server, &limit)
    server.service = 50_000
    _ = offer(4_000, for: 5, from: &now, &server, &limit)
    let load = offer(4_000, for: 20, from: &now, &server, &limit)
    #expect(load.refused < 4_000 * 20 / 50, "\(load.refused) refused")
  }

  @Test("few requests that take long are no overload")
  func light() {
    var (server, limit, now) = (SlotServer(slots: 1_000, service: 1_000_000), AdaptiveLimit(), UInt64(1_000_000))
    #expect(offer(50, for: 100, from: &now, &server, &limit).refused == 0)
  }

  @Test("routes that take longer than others are no overload", arguments: [(50, 20_000, 10, 500_000), (100, 3_000, 4, 1_000_000)])
  func uneven(_ perSecond: UInt64, _ service: UInt64, _ each: Int, _ slow: UInt64) {
    for seed in 1...8 as ClosedRange<UInt64> {
      var (server, limit, now) = (SlotServer(slots: 100, service: service), AdaptiveLimit(), UInt64(1_000_000))
      (server.slow, server.random) = ((each, slow), SeededRandom(seed: seed))
      #expect(offer(perSecond, for: 100, from: &now, &server, &limit).refused == 0)
    }
  }

  @Test("slow answers to many from the first moment on are no overload")
  func slowFromTheStart() {
    var (server, limit, now) = (SlotServer(slots: 1_000, service: 2_000_000), AdaptiveLimit(), UInt64(1_000_000))
    #expect(offer(90, for: 30, from: &now, &server, &limit).refused == 0)
  }

  @Test("a small upstream is found out too")
  func small() {
    var (server, limit, now) = (SlotServer(slots: 4, service: 50_000), AdaptiveLimit(), UInt64(1_000_000))
    _ = offer(40, for: 12, from: &now, &server, &limit)
    _ = offer(240, for: 4, from: &now, &server, &limit)
    let load = offer(240, for: 20, from: &now, &server, &limit)
    #expect(load.percentile(0.99) <= 150_000, "\(load.percentile(0.99)) us")
    #expect(load.answered.count >= 76 * 20)
  }

  @Test("more capacity is found, and less is respected")
  func capacity() {
    var (server, limit, now) = (SlotServer(slots: 16, service: 10_000), AdaptiveLimit(), UInt64(1_000_000))
    _ = offer(6_400, for: 10, from: &now, &server, &limit)
    server = SlotServer(slots: 64, service: 10_000)
    _ = offer(12_800, for: 5, from: &now, &server, &limit)
    let more = offer(12_800, for: 10, from: &now, &server, &limit)
    #expect(Double(more.answered.count) >= 0.95 * 6_400 * 10, "\(more.answered.count / 10) a second")
    server = SlotServer(slots: 16, service: 10_000)
    _ = offer(12_800, for: 5, from: &now, &server, &limit)
    let less = offer(12_800, for: 10, from: &now, &server, &limit)
    #expect(less.percentile(0.99) <= 35_000, "\(less.percentile(0.99)) us")
    #expect(Double(less.answered.count) >= 0.9 * 1_600 * 10)
  }

  @Test("what matters more goes first")
  func priorities() {
    var (server, limit, now) = (SlotServer(slots: 32, service: 10_000), AdaptiveLimit(), UInt64(1_000_000))
    _ = offer(800, for: 2, from: &now, &server, &limit)
    var passed: [RequestPriority] = []
    for priority in RequestPriority.allCases {
      if limit.admits(underWay: UInt32(limit.limit * 0.9), priority: priority) { passed.append(priority) }
    }
    #expect(passed == [.normal, .high])
    let isAdmitted = limit.admits(underWay: UInt32(limit.limit * 1.1), priority: .high)
    #expect(isAdmitted)
  }
}
