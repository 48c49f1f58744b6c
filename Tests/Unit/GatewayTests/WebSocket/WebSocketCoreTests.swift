// The pure parts of WebSocket APIs: ids, selection expressions, peer messages, the backup ledger and compression.
import APIModel
import Runtime
import Testing

@testable import Gateway

@Suite struct WebSocketCoreTests {
  private static let second: UInt64 = 1_000_000_000
  private let owner = SessionOwner(node: 7, epoch: 1, worker: 3)

  private func record(_ number: UInt64) -> ConnectionRecord {
    ConnectionRecord(
      id: ConnectionID(node: 7, worker: 3, random: (.max, number)), apiID: "chat", stage: "live", connectedAtMilliseconds: 5,
      host: "a.test",
      sourceIP: "::1", userAgent: nil, listenerPort: 443, isSecure: true,
      identity: CallerIdentity(authorizer: .members([("principalId", .text("ann"))])), apiKeyName: "app")
  }

  private func ledger() -> BackupLedger {
    var ledger = BackupLedger()
    #expect(ledger.apply(BackupBatch(owner: owner, isReset: false), now: 0) == 409)
    #expect(ledger.apply(BackupBatch(owner: owner, isReset: true, added: [record(1), record(2)], removed: [record(2).id]), now: 0) == 200)
    return ledger
  }

  @Test func anIDNamesItsNodeAndWorkerAndSurvivesItsText() {
    let id: ConnectionID = record(0x0123_4567_89AB_CDEF).id
    #expect(ConnectionID(id.text[...]) == id && id.node == 7 && id.worker == 3)
    #expect(ConnectionID(id.text.dropLast()) == nil && ConnectionID((id.text.dropLast() + [0x2F])[...]) == nil)
  }

  @Test func expressionsMixTextAndVariables() throws {
    #expect(
      try SelectionExpression("${request.body.a}/$request.body.b[0]").parts == [.requestBody("$.a"), .text("/"), .requestBody("$.b[0]")])
    #expect(try ["\\$default", "$default"].map { try SelectionExpression($0).parts } == [[.text("$default")], [.text("$default")]])
    for text in ["${request.body.a", "$request.bodyx", "$"] {
      #expect(throws: SelectionExpression.SyntaxError.self) { try SelectionExpression(text) }
    }
  }

  @Test func aBatchCrossesThePeerLinkWithItsIdentitiesAndNoPrefixOfItCrashes() throws {
    let bytes: [UInt8] = SocketPeerMessage.backup(BackupBatch(owner: owner, isReset: true, added: [record(1)])).bytes
    guard case .backup(let batch)? = SocketPeerMessage(bytes) else { throw ByteReadError.notAllowed(at: 0) }
    #expect(batch.owner == owner && batch.isReset && batch.added.map(\.identity?.encoded) == [record(1).identity?.encoded])
    #expect(bytes.indices.allSatisfy { SocketPeerMessage(Array(bytes[..<$0])) == nil })
  }

  @Test func connectionsAreLostOnlyWhenTheirNodeIsSilentAndDead() {
    var ledger: BackupLedger = ledger()
    #expect(ledger.check(liveNodes: [], now: Self.second).lost.isEmpty)
    let silent: BackupLedger.Actions = ledger.check(liveNodes: [7], now: 4 * Self.second)
    #expect(silent.lost.isEmpty && silent.probes == [owner])
    #expect(ledger.check(liveNodes: [], now: 5 * Self.second).lost.map(\.id) == [record(1).id])
    #expect(ledger.check(liveNodes: [], now: 6 * Self.second).lost.isEmpty)
    #expect(ledger.check(liveNodes: [7], now: 7 * Self.second).evictions.map(\.ids) == [[record(1).id]])
  }

  /// The peers are numbered from 0, and the first ones go silent.
  @Test(arguments: [(1, 1, false), (2, 1, false), (2, 2, true), (3, 2, false), (4, 2, false), (4, 3, true)] as [(UInt64, UInt64, Bool)])
  func onlyAMinorityIsCutOffAndOnlyForAMinute(peers: UInt64, lost: UInt64, isCutOff: Bool) {
    var silent = SilentPeers()
    for peer in 0..<lost { silent.note(peer, now: 0) }
    let found: [Bool] = [1, 4, 59, 62, 65].map { (seconds: UInt64) in
      silent.update(readyPeers: Set(lost..<peers), now: seconds * Self.second)
      return silent.isCutOff(now: seconds * Self.second)
    }
    #expect(found == [lost > 1, isCutOff, isCutOff, isCutOff, false])
  }

  @Test(arguments: [(SocketPeerMessage.ProbeResult.current, 0, 1), (.moved, 0, 0), (.restarted, 1, 0)])
  func aProbeDecidesAboutASilentOwner(result: SocketPeerMessage.ProbeResult, lost: Int, held: Int) {
    var ledger: BackupLedger = ledger()
    #expect(ledger.probed(owner, result, now: 4 * Self.second).count == lost)
    #expect(ledger.count == held)
  }

  @Test func theFirstValidOfferOfCompressionIsAccepted() {
    #expect(DeflateAgreement(offers: "x-other, permessage-deflate; client_max_window_bits") == .full)
    #expect(
      DeflateAgreement(offers: "permessage-deflate; unknown, permessage-deflate; server_max_window_bits=\"9\"")
        == .limited(windowBits: 9))
    for parameters in ["server_max_window_bits", "server_max_window_bits=7", "server_no_context_takeover; server_no_context_takeover"] {
      #expect(DeflateAgreement(offers: "permessage-deflate; " + parameters) == nil)
    }
  }

  @Test(arguments: [0, 1, 300_000], [false, true])
  func incompressibleMessagesSurviveCompression(count: Int, isWindowLimited: Bool) throws {
    let message: [UInt8] = (0..<count).map { UInt8(truncatingIfNeeded: StableHash.avalanche(UInt64($0))) }
    let deflate = MessageDeflate()
    #expect(try deflate.decompressed(deflate.compressed(message, isWindowLimited: isWindowLimited), bytesMax: count) == message)
  }

  /// RFC 7692 §7.2.3.1, §7.2.3.3 and §7.2.3.4.
  @Test(arguments: [
    [0xF2, 0x48, 0xCD, 0xC9, 0xC9, 0x07, 0x00] as [UInt8], [0x00, 0x05, 0x00, 0xFA, 0xFF, 0x48, 0x65, 0x6C, 0x6C, 0x6F, 0x00],
    [0xF3, 0x48, 0xCD, 0xC9, 0xC9, 0x07, 0x00, 0x00],
  ])
  func theExamplesOfTheRFCDecompress(payload: [UInt8]) throws {
    #expect(try MessageDeflate().decompressed(payload, bytesMax: 5) == Array("Hello".utf8))
    #expect(throws: MessageDeflate.Failure.tooLarge) { try MessageDeflate().decompressed(payload, bytesMax: 4) }
  }
}
