import Runtime
import Testing

@testable import Gossip

private let second: UInt64 = 1_000_000_000
private let day: UInt64 = 86_400 * second

/// A book that is written to within expectations.
private final class Desk {
  var book = QuotaBook(me: MemberID(1))
  var now = 20_000 * day + 7 * second

  /// `allowed 2`: two are left.
  func take(_ cost: UInt32 = 1, of limit: UInt32, key: UInt64 = 7, from first: UInt32 = 20_000, days: UInt32 = 1) -> String {
    let terms = QuotaTerms(limit: limit, firstDay: first, days: days)
    let (verdict, left) = book.consume(key, cost: cost, terms: terms, now: now, mode: .normal)
    return "\(verdict) \(left)"
  }

  func hear(_ used: UInt64, of member: UInt64, key: UInt64 = 7, added: UInt64 = 0) -> Bool {
    book.merge(QuotaFact(key: key, firstDay: 20_000, days: 1, member: MemberID(member), used: used, added: added), now: now)
  }

  func sweep() -> [UInt64] { book.sweep(now: now) }
}

@Suite("quotas: counts that only grow")
struct QuotaBookTests {
  @Test func whatMembersSayTogetherIsStillANumber() throws {
    var book = QuotaBook(me: MemberID(1))
    let now = 20_000 * QuotaTerms.nanosecondsPerDay
    for member in 2...UInt64(101) {
      var writer = ByteWriter()
      QuotaFact(key: 7, firstDay: 20_000, days: 1, member: MemberID(member), used: .max, added: .max).encode(into: &writer)
      let fact = try writer.bytes.withUnsafeBytes { bytes throws(ByteReadError) in
        var reader = ByteReader(bytes)
        return try QuotaFact(from: &reader)
      }
      let isNews = book.merge(fact, now: now)
      #expect(isNews)
    }
    #expect(book.level(of: 7)?.used == 100 * QuotaFact.unitsMax)
    #expect(!QuotaFact.unitsMax.multipliedReportingOverflow(by: 2 * UInt64(QuotaBook.rowsMax)).overflow)
  }

  @Test("what is used up is refused until the next period, and no request takes what is not there")
  func periods() {
    let desk = Desk()
    #expect((0..<4).map { _ in desk.take(of: 3) } == ["allowed 2", "allowed 1", "allowed 0", "denied 0"])
    desk.now += day
    #expect((0..<2).map { _ in desk.take(2, of: 3, from: 20_001) } == ["allowed 1", "denied 1"])
    #expect(desk.book.level(of: 7) == QuotaLevel(used: 2, added: 0, firstDay: 20_001, days: 1))
    #expect(desk.book.level(of: 8) == nil)
  }

  @Test("an operator may add to a period, and a smaller limit takes nothing back")
  func extensions() {
    let desk = Desk()
    for _ in 0..<5 { _ = desk.take(of: 5) }
    #expect(desk.take(of: 3) == "denied 0")
    desk.book.add(4, to: 7, terms: QuotaTerms(limit: 3, firstDay: 20_000, days: 1), now: desk.now)
    #expect(desk.take(of: 3) == "allowed 1")
    #expect(desk.take(of: 5) == "allowed 2")
  }

  @Test("facts are merged by their maxima: twice, late and in any order they come to the same")
  func merging() {
    var random = SeededRandom(seed: 5)
    let levels = (0..<20).map { _ in
      let desk = Desk()
      for turn in 0..<440 {
        let number = turn < 400 ? random.below(40) + 1 : UInt64(turn - 399)
        _ = desk.hear(number, of: number % 4 + 1, added: number % 3)
      }
      return desk.book.level(of: 7)
    }
    #expect(levels.allSatisfy { $0?.used == 40 + 39 + 38 + 37 })
    #expect(levels.allSatisfy { $0?.added == 8 })
  }

  @Test("what is old is nobody's: facts of an earlier period count no more, and are swept away")
  func sweeping() {
    let desk = Desk()
    _ = desk.take(of: 5)
    _ = desk.take(of: 5, key: 8, days: 30)
    desk.now += day
    _ = desk.take(of: 5, from: 20_001)
    #expect(!desk.hear(90, of: 2))
    desk.now += day
    #expect(desk.sweep().isEmpty)
    desk.now += day
    #expect(desk.sweep() == [7])
    #expect(desk.book.count == 1)
    #expect(desk.take(of: 5, from: 20_003) == "allowed 4")
  }

  @Test("what was used in a period can be read throughout the next one")
  func thePeriodBefore() {
    let desk = Desk()
    for key in [7, 8] as [UInt64] { _ = desk.take(3, of: 5, key: key, days: 7) }
    for today in 1...13 {
      desk.now += day
      if today == 8 { _ = desk.take(of: 5, from: 20_007, days: 7) }
      _ = desk.sweep()
    }
    #expect([7, 8].map { desk.book.level(of: $0, endingAt: 20_007)?.used } == [3, 3])
    #expect(desk.book.level(of: 7, endingAt: 20_000) == nil)
  }

  @Test("a clock that is wrong for a moment, here or elsewhere, spoils no quota")
  func wrongClocks() {
    let desk = Desk()
    _ = desk.take(of: 5)
    let future = QuotaFact(key: 7, firstDay: 24_000, days: 1, member: MemberID(2), used: 9, added: 0)
    let isNews = desk.book.merge(future, now: desk.now)
    #expect(!isNews)
    _ = desk.take(5, of: 5, from: 24_000)
    #expect(desk.take(of: 5) == "allowed 3")
    let right = desk.now
    desk.now += 4_000 * QuotaTerms.nanosecondsPerDay
    #expect(desk.sweep().isEmpty)
    desk.now = right
    #expect(desk.sweep().isEmpty)
    #expect(desk.take(of: 5) == "allowed 2")
  }

  @Test("a clock that runs into the next period, or back into the last, takes nothing from what was counted")
  func clocksBesideTheirPeriod() {
    let desk = Desk()
    for _ in 0..<4 { _ = desk.take(of: 5) }
    let right = desk.now
    desk.now += day
    #expect(desk.take(of: 5, from: 20_001) == "allowed 4")
    let again = Desk()
    for fact in desk.book.takeUnsaved()[0].facts { again.book.merge(fact, now: right) }
    #expect(again.take(of: 5) == "allowed 0")
    desk.now = right
    #expect(desk.take(of: 5) == "allowed 0")
    desk.now -= day
    _ = desk.take(of: 5, from: 19_999)
    desk.now = right
    #expect(desk.take(of: 5) == "denied 0")
  }

  @Test("a node whose clock has gone ahead resets nobody's quota, by what it tells or by what it asks")
  func othersClocks() {
    let desk = Desk()
    for _ in 0..<5 { _ = desk.take(of: 5) }
    let isNews = desk.book.merge(QuotaFact(key: 7, firstDay: 20_001, days: 1, member: MemberID(2), used: 1, added: 0), now: desk.now)
    #expect(!isNews)
    #expect(desk.take(of: 5, from: 20_001) == "denied 0")
    #expect(desk.take(of: 5) == "denied 0")
    desk.now += day - 30 * second
    // With the one that the other node has counted for this day.
    #expect(desk.take(of: 5, from: 20_001) == "allowed 3")
  }

  @Test("what is heard or read while this node's clock is wrong counts once it is right", arguments: [[-40], [40], [40, 80, -3]])
  func ownClock(jumps: [Int]) {
    let desk = Desk()
    let right = desk.now
    for (member, jump) in zip(UInt64(2)..., jumps) {
      desk.now = UInt64(Int(right) + jump * Int(day))
      _ = desk.take(of: 50, from: UInt32(20_000 + jump))
      _ = desk.hear(10, of: member)
    }
    desk.now = right
    #expect(desk.take(of: 50) == "allowed \(49 - 10 * jumps.count)")
  }

  @Test("what is kept is what was there")
  func keeping() {
    let desk = Desk()
    for _ in 0..<9 { _ = desk.take(of: 50) }
    #expect(desk.hear(20, of: 2, added: 5))
    let kept = desk.book.takeUnsaved()
    #expect(kept.map(\.key) == [7])
    #expect(!desk.book.hasUnsaved)
    var writer = ByteWriter(reserving: 100)
    for fact in kept[0].facts { fact.encode(into: &writer) }
    let again = Desk()
    writer.bytes.withUnsafeBytes { bytes in
      var reader = ByteReader(bytes)
      while !reader.isAtEnd, let fact = try? QuotaFact(from: &reader) { again.book.merge(fact, now: desk.now) }
    }
    #expect(again.book.level(of: 7) == desk.book.level(of: 7))
    #expect(again.take(of: 50) == "allowed 25")
  }
}

/// Books that tell each other over a network that loses, doubles and reorders what it is given.
private struct QuotaNetwork {
  var books: [QuotaBook]
  var lives: [Bool]
  var random: SeededRandom
  var now: UInt64 = 20_000 * day
  /// In thousandths.
  var loss: UInt64
  private var onTheWay: [(from: Int, to: Int, isAnswer: Bool, body: [UInt8])] = []

  init(_ count: Int, seed: UInt64, loss: UInt64) {
    books = (0..<count).map { QuotaBook(me: MemberID(UInt64($0 + 1))) }
    lives = Array(repeating: true, count: count)
    random = SeededRandom(seed: seed)
    self.loss = loss
    tellMembers()
  }

  static func member(_ node: Int) -> CounterMember { CounterMember(MemberID(UInt64(node + 1)), generation: 1) }

  mutating func tellMembers() {
    for node in books.indices where lives[node] {
      books[node].setMembers(books.indices.filter { $0 != node && lives[$0] }.map(QuotaNetwork.member))
    }
  }

  private mutating func send(_ from: Int, _ to: Int, _ isAnswer: Bool, _ body: [UInt8]) {
    if random.below(1000) < loss { return }
    onTheWay.append((from, to, isAnswer, body))
    if random.below(1000) < 50 { onTheWay.append((from, to, isAnswer, body)) }
  }

  /// A millisecond.
  mutating func step() throws {
    now += 1_000_000
    for node in books.indices where lives[node] && books[node].tellAt <= now {
      for (to, body) in books[node].advance(now: now) { send(node, Int(to.value) - 1, false, body) }
    }
    let batch = onTheWay
    onTheWay = []
    for message in batch.indices.map({ batch[$0] }) {
      // Some come later than what was sent after them.
      if random.below(10) == 0 {
        onTheWay.append(message)
        continue
      }
      guard lives[message.to], lives[message.from] else { continue }
      var answer: [UInt8]?
      try message.body.withUnsafeBytes { bytes in
        let sender = QuotaNetwork.member(message.from)
        if message.isAnswer {
          var reader = ByteReader(bytes)
          books[message.to].acknowledged(try reader.readVarint(), by: sender)
        } else if let heard = try books[message.to].receive(bytes, from: sender, now: now) {
          var writer = ByteWriter(reserving: 10)
          writer.writeVarint(heard)
          answer = writer.bytes
        }
      }
      if let answer { send(message.to, message.from, true, answer) }
    }
  }

  func levels(_ keys: Range<UInt64>) -> Set<[UInt64]> {
    Set(books.indices.filter { lives[$0] }.map { node in keys.map { books[node].level(of: $0)?.used ?? 0 } })
  }
}

@Suite("quotas: news that reach everybody")
struct QuotaNewsTests {
  private let terms = QuotaTerms(limit: 1_000_000, firstDay: 20_000, days: 30)

  @Test("all nodes come to the same counts, whatever is lost, doubled and late", arguments: 1...12 as ClosedRange<UInt64>)
  func converging(seed: UInt64) throws {
    var network = QuotaNetwork(3 + Int(seed % 4), seed: seed, loss: 200)
    var used: [UInt64] = Array(repeating: 0, count: 300)
    for turn in 0..<400 {
      for _ in 0..<20 {
        let (node, key) = (Int(network.random.below(UInt64(network.books.count))), network.random.below(300))
        guard network.lives[node] else { continue }
        _ = network.books[node].consume(key, cost: 1, terms: terms, now: network.now, mode: .local)
        used[Int(key)] += 1
      }
      try network.step()
      // One is taken for dead by all, and takes all for dead, while nothing is counted.
      if turn == 200 {
        for _ in 0..<1_500 { try network.step() }
        network.lives[0] = false
        network.tellMembers()
        for _ in 0..<20 { try network.step() }
        network.books[0].setMembers([])
        network.lives[0] = true
        network.tellMembers()
      }
    }
    for _ in 0..<3_000 { try network.step() }
    #expect(network.levels(0..<300) == [used])
  }

  @Test("who comes later hears all, also of those who have gone, and what only one had heard")
  func latecomers() throws {
    var network = QuotaNetwork(4, seed: 3, loss: 0)
    network.lives[3] = false
    network.tellMembers()
    for key in 0..<500 as Range<UInt64> { _ = network.books[0].consume(key, cost: 3, terms: terms, now: network.now, mode: .local) }
    // One body comes to one node, and then its sender is gone.
    let bodies = network.books[0].advance(now: network.now)
    let told = try #require(bodies.first { $0.to == MemberID(2) })
    _ = try told.body.withUnsafeBytes { try network.books[1].receive($0, from: QuotaNetwork.member(0), now: network.now) }
    network.lives = [false, true, true, true]
    network.tellMembers()
    for _ in 0..<500 { try network.step() }
    let levels = network.levels(0..<500)
    #expect(levels.count == 1)
    #expect(try #require(levels.first).reduce(0, +) >= 60, "what was in the one body that came")
  }

  @Test("near the end one node decides, so that no more pass than the quota says", arguments: [1, 9, 100, 1_000] as [UInt32])
  func exact(limit: UInt32) throws {
    var network = QuotaNetwork(5, seed: UInt64(limit), loss: 0)
    let terms = QuotaTerms(limit: limit, firstDay: 20_000, days: 1)
    var passed: UInt32 = 0
    for _ in 0..<100 {
      for _ in 0..<100 {
        let node = Int(network.random.below(5))
        var verdict = network.books[node].consume(1, cost: 1, terms: terms, now: network.now, mode: .normal).verdict
        if verdict == .ask {
          // What the owner is to know comes before the question.
          for (to, body) in network.books[node].advance(now: network.now) where to == MemberID(3) {
            _ = try body.withUnsafeBytes { try network.books[2].receive($0, from: QuotaNetwork.member(node), now: network.now) }
          }
          verdict = network.books[2].consume(1, cost: 1, terms: terms, now: network.now, mode: .local).verdict
        }
        if verdict == .allowed { passed += 1 }
      }
      try network.step()
    }
    #expect(passed == limit)
  }

  @Test("nonsense is refused")
  func nonsense() {
    var book = QuotaBook(me: MemberID(1))
    book.setMembers([QuotaNetwork.member(1)])
    var random = SeededRandom(seed: 9)
    for length in 0..<200 {
      let body = (0..<length).map { _ in UInt8(truncatingIfNeeded: random.next()) }
      _ = body.withUnsafeBytes { bytes in try? book.receive(bytes, from: QuotaNetwork.member(1), now: 20_000 * day) }
    }
    let (verdict, _) = book.consume(7, cost: 1, terms: terms, now: 20_000 * day, mode: .normal)
    #expect(verdict == .allowed)
  }
}
