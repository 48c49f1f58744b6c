import Runtime
import Testing

@testable import Gossip

@Suite struct ConcurrencyExchangeTests {
  private let ms: UInt64 = 1_000_000
  private func member(_ id: UInt64, generation: UInt64 = 1) -> CounterMember { CounterMember(MemberID(id), generation: generation) }

  private func shares(_ bodies: [[UInt8]]) -> [ConcurrencyShare] {
    bodies.flatMap { body in
      body.withUnsafeBytes { bytes in
        var reader = ByteReader(bytes)
        var shares: [ConcurrencyShare] = []
        while !reader.isAtEnd { shares.append(try! ConcurrencyShare(from: &reader)) }
        return shares
      }
    }
  }

  @Test func aRequestThatLastsIsToldThreeTimesThenRests() {
    var exchange = ConcurrencyExchange()
    exchange.setMembers([member(2)])
    _ = exchange.begin(7, limit: 9)
    #expect(exchange.nextDeadline == 0)
    var told: [UInt64] = []
    for step in 0..<20 {
      let now = 1 + UInt64(step) * 10 * ms
      if shares(exchange.advance(now: now)).contains(where: { $0.begun > $0.ended }) { told.append(UInt64(step) * 10) }
    }
    #expect(told == [50, 100, 150] && exchange.nextDeadline > 1_000 * ms)
  }

  @Test func requestsThatNobodyHasHeardOfAreNoNews() {
    var exchange = ConcurrencyExchange()
    exchange.setMembers([member(2)])
    for key in UInt64(1)...1000 {
      _ = exchange.begin(key, limit: 1)
      exchange.end(key)
    }
    #expect(exchange.advance(now: 1).isEmpty && !exchange.hasNews)
  }

  @Test("a request whose end was not heard is over when it is told no more", arguments: [true, false])
  func lostEnd(isToldAgain: Bool) throws {
    var exchange = ConcurrencyExchange()
    exchange.setMembers([member(2)])
    var writer = ByteWriter()
    ConcurrencyShare(key: 7, begun: 1, ended: 0).encode(into: &writer)
    for turn in UInt64(0)..<6 {
      if turn == 0 || isToldAgain { try writer.bytes.withUnsafeBytes { try exchange.receive($0, from: member(2)) } }
      _ = exchange.advance(now: 1 + turn * ConcurrencyExchange.refreshEvery)
    }
    #expect(exchange.table.inFlight(7) == (isToldAgain ? 1 : 0))
  }

  @Test("a client with one request at a time is refused by no node, however long each takes", arguments: [1, 5, 30, 70, 400] as [UInt64])
  func oneAtATime(milliseconds: UInt64) throws {
    let members = (1...3).map { member(UInt64($0)) }
    var nodes = members.map { _ in ConcurrencyExchange() }
    for i in nodes.indices { nodes[i].setMembers(members.filter { $0 != members[i] }) }
    var now = ms
    func pass(_ count: UInt64) throws {
      for _ in 0..<count {
        now += ms
        for i in nodes.indices where now >= nodes[i].nextDeadline {
          for body in nodes[i].advance(now: now) {
            for other in nodes.indices where other != i { try body.withUnsafeBytes { try nodes[other].receive($0, from: members[i]) } }
          }
        }
      }
    }
    for turn in 0..<60 {
      let isAllowed = nodes[turn % 3].begin(1, limit: 1).isAllowed
      try #require(isAllowed)
      try pass(milliseconds)
      if milliseconds > 100 { #expect(nodes.allSatisfy { $0.table.inFlight(1) == 1 }) }
      nodes[turn % 3].end(1)
      try pass(2)
    }
  }

  @Test func aloneNothingIsToldAndWhoComesHearsAll() {
    var exchange = ConcurrencyExchange()
    for key in 0..<500 { _ = exchange.begin(UInt64(key), limit: 9) }
    #expect(exchange.advance(now: ms).isEmpty && exchange.nextDeadline == .max)
    exchange.setMembers([member(2)])
    let bodies = exchange.advance(now: 2 * ms) + exchange.advance(now: 60 * ms)
    #expect(Set(shares(bodies).filter { $0.begun > $0.ended }.map(\.key)) == Set(0..<500))
    #expect(bodies.allSatisfy { $0.count <= ConcurrencyExchange.bodyBytesMax })
  }

  @Test("however much changes, the bytes are bounded, and every key has its turn", arguments: [1, 9, 99, 999])
  func budget(peers: Int) {
    var exchange = ConcurrencyExchange()
    exchange.setMembers((0..<peers).map { member(UInt64($0 + 2)) })
    let keys: UInt64 = 2_000
    for key in 0..<keys { _ = exchange.begin(key, limit: .max) }
    var (bytes, heard) = (0, Set<UInt64>())
    let seconds: UInt64 = 200
    for now in stride(from: ms, to: seconds * 1_000 * ms, by: 10 * Int(ms)) {
      for key in stride(from: UInt64(now) / ms / 10 % 100, to: keys, by: 100) { _ = exchange.begin(key, limit: .max) }
      let bodies = exchange.advance(now: now)
      bytes += bodies.reduce(0) { $0 + ($1.count + ConcurrencyExchange.datagramOverhead) * peers }
      heard.formUnion(shares(bodies).map(\.key))
    }
    // One telling may begin at any time.
    let once = max(64, peers) * (ConcurrencyExchange.bodyBytesMax + ConcurrencyExchange.datagramOverhead)
    #expect(bytes <= Int(seconds * ConcurrencyExchange.bytesPerSecond) + once)
    #expect(heard.count == Int(keys))
  }

  @Test func aKeyThatGaveWayBeforeItsEndWasToldIsClosedElsewhere() throws {
    var (here, there) = (ConcurrencyExchange(table: ConcurrencyTable(keysMax: 4)), ConcurrencyExchange())
    here.setMembers([member(2)])
    there.setMembers([member(1)])
    func tell(_ now: UInt64) throws {
      for body in here.advance(now: now) { try body.withUnsafeBytes { try there.receive($0, from: member(1)) } }
    }
    _ = here.begin(1, limit: 9)
    try tell(50 * ms)
    try tell(100 * ms)
    #expect(there.table.inFlight(1) == 1)
    here.end(1)
    // Taken up to be told, and gone before its turn: nothing but its name is left of it.
    _ = here.advance(now: 160 * ms)
    for key: UInt64 in 2..<40 where here.begin(key, limit: 9).isCounted { here.end(key) }
    for step: UInt64 in 0..<40 { try tell(200 * ms + step * 100 * ms) }
    #expect(there.table.inFlight(1) == 0)
  }

  @Test func whatIsInFlightForLongIsToldAgain() {
    var exchange = ConcurrencyExchange()
    exchange.setMembers([member(2)])
    _ = exchange.begin(1, limit: 9)
    _ = exchange.begin(2, limit: 9)
    exchange.end(2)
    for step in 0..<10 { _ = exchange.advance(now: 1 + UInt64(step) * 100 * ms) }
    let again = exchange.advance(now: 6_000 * ms)
    #expect(shares(again).map(\.key) == [1])
  }

  @Test("under loss all come to know the same", arguments: 1...10)
  func loss(seed: UInt64) throws {
    var random = SeededRandom(seed: seed)
    let members = (1...5).map { member(UInt64($0)) }
    var nodes = members.map { _ in ConcurrencyExchange() }
    for i in nodes.indices { nodes[i].setMembers(members.filter { $0 != members[i] }) }
    var own = Array(repeating: 0, count: nodes.count)
    var now = ms
    func tell(losing: UInt64) throws {
      for i in nodes.indices {
        for body in nodes[i].advance(now: now) {
          for other in nodes.indices where other != i && random.below(100) >= losing {
            try body.withUnsafeBytes { try nodes[other].receive($0, from: members[i]) }
          }
        }
      }
    }
    for _ in 0..<400 {
      now += 7 * ms
      let i = Int(random.below(5))
      if random.below(2) == 0 {
        if nodes[i].begin(1, limit: 20).isAllowed { own[i] += 1 }
      } else if own[i] > 0 {
        nodes[i].end(1)
        own[i] -= 1
      }
      try tell(losing: 30)
    }
    // What is left over then is told again, or is over for want of that.
    for step in 0..<600 {
      now += 50 * ms
      try tell(losing: step < 200 ? 30 : 0)
    }
    #expect(nodes.allSatisfy { $0.table.inFlight(1) == UInt64(own.reduce(0, +)) })
  }

  @Test func rubbishIsCountedNowhere() {
    var exchange = ConcurrencyExchange()
    exchange.setMembers([member(2)])
    #expect(throws: ByteReadError.self) { try ([1, 2, 3] as [UInt8]).withUnsafeBytes { try exchange.receive($0, from: member(2)) } }
    #expect(exchange.table.count == 0)
  }
}
