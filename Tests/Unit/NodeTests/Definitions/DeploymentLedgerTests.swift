// Owns: the cases of what a node remembers of deployments, and what nodes tell each other of them.
import Gossip
import Testing

@testable import Node

@Suite struct DeploymentLedgerTests {
  @Test func theLaterDeploymentRulesInWhateverOrderTheyCome() {
    let first = RegisterEntry.made("shop", "a", at: 1)
    let second = RegisterEntry.made("shop", "b", at: 2, by: 2, over: first)
    for entries in [[first, second], [second, first]] {
      var ledger = DeploymentLedger()
      _ = entries.map { ledger.hear($0) }
      #expect(ledger["shop"].ruling?.digest == .made("b"))
      let isNews = [first, second].map { ledger.hear($0) }
      #expect(isNews == [false, false])
    }
  }

  @Test func whatIsNoDeploymentIsPassedOver() {
    var ledger = DeploymentLedger()
    let version = WriteVersion(HybridStamp(milliseconds: 1), by: MemberID(1))
    let (other, shop) = (Array("other".utf8), Deployment.name(of: "shop"))
    for (name, value) in [(other, [1]), (shop, [9, 9]), (shop, nil)] as [([UInt8], [UInt8]?)] {
      let isNews = ledger.hear(RegisterEntry(name: name, value: value, version: version))
      #expect(!isNews && ledger == DeploymentLedger())
    }
  }

  @Test func tenRevisionsAreKeptAndWhateverIsServed() {
    var ledger = DeploymentLedger()
    var last: RegisterEntry?
    for (time, letter) in "abcdefghijklmn".enumerated() {
      let entry = RegisterEntry.made("shop", letter, at: UInt64(time + 1), over: last)
      _ = ledger.hear(entry)
      ledger.keepRuling("shop")
      if letter == "a" { ledger.serve("shop", .made("a")) }
      last = entry
    }
    #expect(ledger["shop"].history.map(\.digest) == "nmlkjihgfe".map { .made($0) })
    #expect(ledger.revisions == Set("anmlkjihgfe".map { .made($0) }))
    #expect(ledger["shop"].ruling?.deployment.replaced.count == Deployment.replacedMax)
    _ = ledger.hear(.made("shop", nil, at: 99, over: last))
    ledger.keepRuling("shop")
    #expect(ledger.revisions == [.made("a")], "of what was withdrawn only what is served still")
  }

  @Test func aLedgerIsReadAsItWasWritten() throws {
    var ledger = DeploymentLedger()
    _ = ledger.hear(.made("shop", "b", at: 5, over: .made("shop", "a", at: 4)))
    ledger.keepRuling("shop")
    ledger.weigh("shop", last: .made("a"), path: "/etc/shop.yaml")
    ledger.serve("shop", .made("a"))
    _ = ledger.hear(.made("gone", nil, at: 7))
    ledger.weigh("filed", last: .made("c"), path: nil)
    let read = try DeploymentLedger(ledger.bytes)
    #expect(read == ledger && read.ids(ofPath: "/etc/shop.yaml") == ["shop"] && read.lastStamp == HybridStamp(milliseconds: 7))
    for count in 0..<ledger.bytes.count { #expect(throws: (any Error).self) { try DeploymentLedger(Array(ledger.bytes.prefix(count))) } }
  }

  @Test func whatANodeHasAgreedOnAloneIsForgottenInACluster() {
    var ledger = DeploymentLedger()
    _ = ledger.hear(.made("own", "a", at: 1, by: 0))
    _ = ledger.hear(.made("shared", "b", at: 1, by: 7))
    ledger.serve("own", .made("a"))
    ledger.forgetRulings(by: MemberID(0))
    #expect(ledger["own"].ruling == nil && ledger["own"].served == .made("a") && ledger["shared"].ruling != nil)
  }

  // MARK: what nodes tell each other

  @Test(
    "what a node has made of a deployment",
    arguments: [
      ("a", nil, "", DeploymentStanding.Verdict.applied), ("b", nil, "", .awaited), (nil, nil, "", .awaited),
      ("b", "a", "no pool", .refused(api: "shop", reason: "no pool")), ("b", "c", "no pool", .awaited),
    ] as [(Character?, Character?, String, DeploymentStanding.Verdict)])
  func verdicts(served: Character?, refused: Character?, reason: String, verdict: DeploymentStanding.Verdict) throws {
    let api = DeploymentStanding.API(served: served.map { .made($0) }, refused: refused.map { .made($0) }, reason: reason)
    let standing = DeploymentStanding(serial: 7, apis: ["shop": api, "other": .init()])
    #expect(standing.verdict(on: ["shop": .made("a")]) == verdict)
    #expect(try DeploymentStanding(standing.bytes) == standing)
  }

  @Test func aWithdrawalIsFollowedByServingNothing() {
    func verdict(_ api: DeploymentStanding.API?) -> DeploymentStanding.Verdict {
      DeploymentStanding(serial: 1, apis: api.map { ["shop": $0] } ?? [:]).verdict(on: ["shop": nil])
    }
    #expect(verdict(nil) == .applied && verdict(.init()) == .applied && verdict(.init(served: .made("a"))) == .awaited)
    #expect(verdict(.init(served: .made("a"), reason: "a domain leads there")) == .refused(api: "shop", reason: "a domain leads there"))
  }

  @Test func aLongReasonIsCutAndReadAgain() throws {
    let standing = DeploymentStanding(serial: 1, apis: ["shop": .init(reason: String(repeating: "ü", count: 5_000))])
    #expect(try DeploymentStanding(standing.bytes).apis["shop"]?.reason.hasPrefix("üüü") == true)
  }
}
