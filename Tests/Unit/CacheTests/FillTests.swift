import Runtime
import Testing

@testable import Cache

@Suite struct FillTests {
  private func key(_ text: String) -> [UInt8] { Array(text.utf8) }

  private func head() -> Fill.Head {
    let terms = CacheTerms(
      requestTime: 0, responseTime: 0, initialAge: 0, freshFor: 60, staleWhileRevalidate: 0, staleIfError: 0, flags: [])
    return Fill.Head(status: 200, text: key("HTTP/1.1 200 OK\r\n"), terms: terms, length: nil, variance: .none, variant: [])
  }

  private func fill(_ table: FillTable, _ name: String, of primary: String? = nil) throws -> Fill {
    guard case .lead(let fill) = table.join(key(name), of: key(primary ?? name)) else { throw NoLeader() }
    return fill
  }

  private struct NoLeader: Error {}

  private func bytes(_ progress: FillProgress) -> String? {
    guard case .body(let pieces, _) = progress else { return nil }
    return String(decoding: pieces.flatMap(\.bytes), as: UTF8.self)
  }

  private func add(_ fill: Fill, _ text: String) -> Int { key(text).withUnsafeBytes { fill.append($0) } }

  @Test func bodiesTakeNoMoreMemoryTogetherThanTheyMay() throws {
    let table = FillTable(bytesMax: 200_000)
    let large = String(repeating: "x", count: 100_000)
    var fills = try ["a", "b", "c"].map { try fill(table, $0) }
    for fill in fills {
      fill.begin(head())
      _ = add(fill, large)
    }
    #expect(fills.map(\.isOverdrawn) == [false, false, true])
    // One that is not kept, and that nobody takes, gives back what it took; so does one that is gone.
    fills[0].stopKeeping()
    let next = try fill(table, "d")
    _ = add(next, large)
    #expect(!next.isOverdrawn)
    table.end(fills[1])
    fills.removeAll()
    let last = try fill(table, "e")
    _ = add(last, large)
    #expect(!last.isOverdrawn)
  }

  @Test func whoComesFirstLeadsAndOthersFollow() throws {
    let table = FillTable()
    let first = try fill(table, "a")
    guard case .follow(let same) = table.join(key("a"), of: key("a")) else { return #expect(Bool(false), "a second leader") }
    #expect(same === first)
    table.end(first)
    let next = try fill(table, "a")
    #expect(next !== first && table.count == 1)
  }

  @Test func aFollowerTakesWhatItHasNotYet() throws {
    let fill = try fill(FillTable(), "a")
    let told = Locked(0)
    let listener = fill.listen { told.withLock { $0 += 1 } }
    guard case .waiting = fill.progress(behind: 0, listener) else { return #expect(Bool(false), "progress without a head") }
    fill.begin(head())
    let counts = [add(fill, "one"), add(fill, "two")]
    #expect(
      counts == [3, 6] && bytes(fill.progress(behind: 0, listener)) == "onetwo" && bytes(fill.progress(behind: 1, listener)) == "two")
    fill.complete()
    guard case .body(let rest, true) = fill.progress(behind: 2, listener) else { return #expect(Bool(false), "no end") }
    #expect(rest.isEmpty && told.withLock { $0 } == 4)
    fill.leave(listener)
    #expect(!fill.isRefused && fill.keepsAll)
  }

  @Test func aBodyThatIsNotKeptIsLetGoOfWhenAllHaveIt() throws {
    let fill = try fill(FillTable(), "a")
    let slow = fill.listen {}
    let quick = fill.listen {}
    fill.begin(head())
    fill.stopKeeping()
    _ = add(fill, String(repeating: "x", count: FillState.waitingMax))
    let resumed = Locked(0)
    let isCrowded = fill.isCrowded { resumed.withLock { $0 += 1 } }
    #expect(fill.claim(through: 1, quick))
    #expect(isCrowded && resumed.withLock { $0 } == 0 && fill.pieces.count == 1)
    #expect(fill.claim(through: 1, slow))
    #expect(resumed.withLock { $0 } == 1 && fill.pieces.isEmpty)
    // Who comes when the beginning is gone has to ask for itself.
    guard case .refused(.notShared) = fill.progress(behind: 0, fill.listen {}) else {
      return #expect(Bool(false), "served from the middle")
    }
  }

  private func addMegabytes(_ fill: Fill, _ count: Int) {
    for i in 0..<(16 * count) { [UInt8](repeating: UInt8(i), count: 1 << 16).withUnsafeBytes { _ = fill.append($0) } }
  }

  private func isDismissed(_ fill: Fill, _ taken: Int, _ listener: UInt64) -> BodyPrefix? {
    guard case .dismissed(let prefix) = fill.progress(behind: taken, listener) else { return nil }
    return prefix
  }

  @Test func whoIsTooSlowForOthersIsLetGoOf() throws {
    let fill = try fill(FillTable(), "a")
    let told = Locked(0)
    let (slow, quick) = (fill.listen { told.withLock { $0 += 1 } }, fill.listen {})
    fill.begin(head())
    addMegabytes(fill, 1)
    #expect(fill.claim(through: 3, slow))
    fill.stopKeeping()
    addMegabytes(fill, 1)
    #expect(fill.isCrowded {} && fill.dismissSlowest(), "nobody waits: all are equally slow")
    #expect(fill.claim(through: 32, quick))
    let before = told.withLock { $0 }
    let room = Locked(0)
    #expect(fill.isCrowded { room.withLock { $0 += 1 } } && !fill.dismissSlowest())
    #expect(told.withLock { $0 } == before + 1 && room.withLock { $0 } == 1)
    var taken = BodyPrefix()
    for i in 0..<3 { [UInt8](repeating: UInt8(i), count: 1 << 16).withUnsafeBytes { taken.extend($0) } }
    #expect(isDismissed(fill, 3, slow) == taken && isDismissed(fill, 32, quick) == nil)
    #expect(!fill.claim(through: 4, slow), "what it was about to take it is to fetch")
    #expect(fill.isWatched && !fill.isCrowded {} && fill.pieces.isEmpty)
    fill.leave(quick)
    #expect(!fill.isWatched, "nobody takes what still comes")
  }

  @Test func whoHoldsUpALeaderThatWaitsIsLetGoOf() throws {
    let fill = try fill(FillTable(), "a")
    let (slow, quick) = (fill.listen {}, fill.listen {})
    fill.begin(head())
    fill.stopKeeping()
    addMegabytes(fill, 1)
    let room = Locked(0)
    #expect(fill.isCrowded { room.withLock { $0 += 1 } })
    // Less than the leader begins to wait at, more than it goes on at.
    #expect(fill.claim(through: 4, slow) && fill.dismissSlowest() && fill.claim(through: 16, quick))
    #expect(room.withLock { $0 } == 0 && !fill.dismissSlowest() && room.withLock { $0 } == 1)
    #expect(isDismissed(fill, 4, slow) != nil)
  }

  @Test func whoTakesALittleAtATimeIsKnownByWhatItHas() throws {
    let fill = try fill(FillTable(), "a")
    let (slow, quick) = (fill.listen {}, fill.listen {})
    fill.begin(head())
    fill.stopKeeping()
    var (sent, taken) = (0, 0)
    for _ in 0..<5 {
      addMegabytes(fill, 1)
      sent += 16
      taken += 14
      #expect(fill.claim(through: taken, slow))
      #expect(fill.claim(through: sent, quick))
    }
    addMegabytes(fill, 1)
    #expect(fill.claim(through: sent + 16, quick))
    #expect(fill.isCrowded {} && !fill.dismissSlowest())
    var prefix = BodyPrefix()
    for i in 0..<taken { [UInt8](repeating: UInt8(i % 16), count: 1 << 16).withUnsafeBytes { prefix.extend($0) } }
    #expect(isDismissed(fill, taken, slow) == prefix)
  }

  @Test func whatMadeAKeyStaleReachesTheFillsOfItsVariants() throws {
    let table = FillTable()
    let plain = try fill(table, "a")
    let variant = try fill(table, "a-gzip", of: "a")
    let other = try fill(table, "b")
    table.detach(key("a"))
    #expect(plain.isExpired && variant.isExpired && !other.isExpired && table.count == 1)
    _ = try fill(table, "a")
    _ = try fill(table, "a-gzip", of: "a")
  }

  @Test func whatMadeAKeyStaleReachesAFillThatTakesNoFollowersAnyMore() throws {
    let table = FillTable()
    let first = try fill(table, "a")
    table.withdraw { _ in true }
    let second = try fill(table, "a")
    #expect(table.count == 1)
    table.end(first)
    table.detach(key("a"))
    #expect(!first.isExpired && second.isExpired)
    let third = try fill(table, "a")
    table.withdraw { _ in true }
    table.detach(key("a"))
    #expect(third.isExpired)
  }

  @Test func aNodeInDoubtKeepsNothingThatIsOnItsWay() throws {
    let table = FillTable()
    let (one, other) = (try fill(table, "a"), try fill(table, "b"))
    table.withdraw { $0 === one }
    table.detachAll()
    #expect(one.isExpired && other.isExpired && table.count == 0)
    #expect(try fill(table, "b") !== other)
  }

  @Test func whatIsNotSharedIsRememberedForAWhile() {
    let table = FillTable()
    table.noteUnshared(key("a"), until: 1_000)
    let before = table.isUnshared(key("a"), now: 999)
    let after = table.isUnshared(key("a"), now: 1_000)
    #expect(before && !after)
    table.noteUnshared(key("a"), until: 1_000)
    table.noteShared(key("a"))
    let forgotten = table.isUnshared(key("a"), now: 0)
    #expect(!forgotten)
  }

  /// A fill whose body is being stored, with so many pieces of 1 MiB.
  private func stored(pieces: Int) -> Fill {
    let fill = Fill(key: key("a"), primary: key("a"))
    fill.begin(head())
    fill.store(on: nil)
    for i in 0..<pieces { _ = Array(repeating: UInt8(i), count: 1 << 20).withUnsafeBytes { fill.append($0) } }
    return fill
  }

  @Test func aBodyThatIsBeingStoredIsHeldUntilTheDiskHasIt() {
    let fill = stored(pieces: 4)
    let room = Locked(0)
    #expect(fill.isCrowded { room.withLock { $0 += 1 } }, "4 MiB are not on disk")
    fill.noteStored(1 << 20)
    #expect(fill.pieces.count == 3 && room.withLock { $0 } == 0)
    fill.noteStored(3 << 20)
    #expect(fill.pieces.count == 1 && room.withLock { $0 } == 1)
    // Who comes now finds the beginning on disk.
    let late = fill.listen {}
    guard case .dismissed(let nothing) = fill.progress(behind: 0, late) else { return #expect(Bool(false), "no way to the beginning") }
    #expect(nothing == BodyPrefix())
  }

  @Test func whoHasCaughtUpGoesOnWithinAPiece() throws {
    let fill = stored(pieces: 4)
    let slow = fill.listen {}
    #expect(fill.claim(through: 1, slow))
    fill.noteStored(3 << 20)
    // More than half is held no longer for one that is behind.
    guard case .dismissed(var taken) = fill.progress(behind: 1, slow) else { return #expect(Bool(false), "it is waited for") }
    #expect(taken.count == 1 << 20)
    #expect(fill.rejoin(slow, at: taken) == nil)
    Array(repeating: UInt8(1), count: 1 << 20).withUnsafeBytes { taken.extend($0) }
    [2, 2, 2].withUnsafeBytes { taken.extend(UnsafeRawBufferPointer(rebasing: $0[..<3])) }
    let place = try #require(fill.rejoin(slow, at: taken))
    #expect(place.piece == 2 && place.skipped == 3)
    // Left behind once more, it has what it had.
    _ = Array(repeating: UInt8(4), count: 3 << 20).withUnsafeBytes { fill.append($0) }
    fill.noteStored(7 << 20)
    guard case .dismissed(let again) = fill.progress(behind: 2, slow) else { return #expect(Bool(false), "it is waited for") }
    #expect(again == taken)
  }

  @Test func whoHasCaughtUpGoesOnAtTheRightByteOfUnevenPieces() throws {
    let fill = stored(pieces: 3)
    let slow = fill.listen {}
    for count in [100, 50, 10] { _ = Array(repeating: UInt8(7), count: count).withUnsafeBytes { fill.append($0) } }
    fill.noteStored(3 << 20)
    var taken = BodyPrefix()
    for i in 0..<3 { Array(repeating: UInt8(i), count: 1 << 20).withUnsafeBytes { taken.extend($0) } }
    Array(repeating: UInt8(7), count: 60).withUnsafeBytes { taken.extend($0) }
    let place = try #require(fill.rejoin(slow, at: taken))
    #expect(place.piece == 3 && place.skipped == 60)
  }

  @Test func whatIsStoredNoLongerWaitsForWhoReadsTheRestFromDisk() throws {
    let fill = stored(pieces: 4)
    let slow = fill.listen {}
    fill.noteStored(3 << 20)
    guard case .dismissed = fill.progress(behind: 0, slow) else { return #expect(Bool(false), "it is waited for") }
    fill.stopKeeping()
    _ = add(fill, "more")
    #expect(fill.isWatched && fill.isCrowded {}, "the origin goes no faster than the only client")
    var taken = BodyPrefix()
    for i in 0..<3 { Array(repeating: UInt8(i), count: 1 << 20).withUnsafeBytes { taken.extend($0) } }
    let place = try #require(fill.rejoin(slow, at: taken))
    #expect(place.piece == 3 && place.skipped == 0)
  }

  @Test func aDiskThatStandsStillIsLeft() {
    let fill = stored(pieces: 5)
    #expect(fill.isCrowded {})
    for _ in 0..<20 where fill.isStoredAsItComes { _ = fill.dismissSlowest() }
    #expect(!fill.isStoredAsItComes && fill.pieces.isEmpty)
  }

  @Test func clientsOfALostSourceKnowHowFarTheyAre() {
    let fill = Fill(key: key("a"), primary: key("a"))
    fill.begin(head())
    let listeners = [fill.listen {}, fill.listen {}]
    fill.stopKeeping()
    _ = add(fill, "one")
    #expect(fill.claim(through: 1, listeners[0]))
    fill.handBack()
    let counts = zip([1, 0], listeners).map { taken, listener -> Int? in
      guard case .dismissed(let prefix) = fill.progress(behind: taken, listener) else { return nil }
      return prefix.count
    }
    #expect(counts == [3, 0])
  }
}
