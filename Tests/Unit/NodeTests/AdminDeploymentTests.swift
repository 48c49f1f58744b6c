// Owns: the cases of how deployments are shown, and of how a reload is asked for and answered.
import APIModel
import Gateway
import Gossip
import Runtime
import Testing

@testable import Admin
@testable import Node

@Suite struct AdminDeploymentTests {
  /// A node that serves what rules, one that cannot, one that does not yet, and one that says nothing.
  private func fixture() -> AdminFixture {
    let fixture = AdminFixture()
    var ledger = DeploymentLedger()
    let first = RegisterEntry.made("shop", "a", at: 1_700_000_000_000)
    for entry in [first, .made("shop", "b", at: 1_700_000_001_000, by: 2, over: first)] {
      _ = ledger.hear(entry)
      ledger.keepRuling("shop")
    }
    _ = ledger.hear(.made("gone", nil, at: 1_700_000_002_000))
    ledger.serve("shop", .made("b"))
    let standings: [(node: String, standing: DeploymentStanding?)] = [
      ("edge-1", .init(serial: 1, apis: ["shop": .init(served: .made("b"))])),
      ("edge-2", .init(serial: 1, apis: ["shop": .init(served: .made("a"), refused: .made("b"), reason: "no pool")])),
      ("edge-3", .init(serial: 1, apis: ["shop": .init(served: .made("a"))])), ("edge-4", nil),
    ]
    fixture.source.deploymentView = DeploymentView(ledger, stages: ["shop": ["prod", "dev"]]).adding(standings, mask: SecretMask())
    return fixture
  }

  @Test func eachDeploymentIsShownWithWhoServesIt() throws {
    let said = try fixture().get("/deployments").json()
    let list = try #require(said["deployments"]?.arrayValue)
    #expect(list.map { $0["id"] } == ["gone", "shop"] && list[0]["revision"] == .some(.null) && list[0]["api"] == "the gone")
    let shop = list[1]
    #expect(shop["revision"]?.stringValue == RevisionDigest.made("b").description && shop["by"] == "node-2")
    #expect(shop["deployed_at"] == "2023-11-14T22:13:21.000Z" && shop["stages"] == ["prod", "dev"])
    #expect(["edge-1", "edge-2", "edge-3", "edge-4"].map { shop["nodes"]?[$0]?["state"] } == ["applied", "refused", "awaited", "unknown"])
    #expect(shop["nodes"]?["edge-2"]?["reason"] == "no pool")
    #expect(shop["history"]?.arrayValue?.map { $0["by"] } == ["node-2", "node-1"])
    #expect(said["kept_on_disk"]?.boolValue == true)
  }

  @Test func aTableShowsTheSame() {
    let lines = fixture().get("/deployments?format=text").text.split(separator: "\n").map { $0.split(separator: " ").map(String.init) }
    #expect(lines[0] == ["API", "ID", "REVISION", "SINCE", "BY", "STAGES", "NODES", "URL"])
    #expect(lines[1].contains("withdrawn") && lines[2].prefix(4) == ["the", "shop", "shop", "626262626262"])
    #expect(lines[2].suffix(8) == ["edge-1:", "applied,", "edge-2:", "refused,", "edge-3:", "awaited,", "edge-4:", "unknown"])
  }

  @Test func metricsCountThem() {
    let fixture = fixture()
    fixture.source.counts = DeploymentCounts(applied: 3, refused: 1, fetched: 2, fetchesFailed: 5, behind: 1, isStored: false)
    let text = fixture.get("/metrics").text
    for line in [
      "tidegate_deployments_applied_total 3", "tidegate_deployments_refused_total 1", "tidegate_deployments_behind 1",
      "tidegate_deployment_fetches_total{result=\"ok\"} 2", "tidegate_deployment_fetches_total{result=\"failed\"} 5",
      "tidegate_deployments_kept 0",
    ] { #expect(text.contains(line + "\n"), "\(line)") }
  }

  @Test func aReloadIsAnsweredWithWhatBecameOfItsDeployments() throws {
    let fixture = AdminFixture()
    var report = DeploymentReport()
    let ruling = Deployment(.made("a"), api: "shop", node: "edge-2", over: nil)
    report.apis = [
      .init("one", name: "one", .deploy, file: .made("b"), ruling: nil, node: "edge-1"),
      .init("two", name: "two", .follow(.unchanged), file: .made("b"), ruling: ruling, node: "edge-1"),
      .init("six", name: "six", .deploy, file: .made("b"), ruling: nil, node: "edge-1"),
    ]
    report.apis[2].lose(to: ruling)
    (report.applied, report.awaited) = (["edge-1"], ["edge-3"])
    report.refused = [.init(node: "edge-2", api: "one", reason: "no pool")]
    fixture.source.outcome = .applied(revision: 5, warnings: [], deployments: report)
    let said = try fixture.response(.change("/reload")).json()
    let apis = try #require(said["deployments"]?.arrayValue)
    #expect(apis.map { $0["outcome"] } == ["deployed", "kept", "kept"] && apis.map { $0["by"] } == ["edge-1", "edge-2", "edge-2"])
    #expect(apis.map { $0["overtaken"]?.boolValue } == [false, false, true])
    #expect(said["applied"] == ["edge-1"] && said["awaited"] == ["edge-3"] && said["refused"]?.arrayValue?[0]["reason"] == "no pool")
  }

  @Test func howAReloadIsAskedForIsChecked() {
    func question(_ query: String) -> ReloadQuestion? {
      guard case .reload(let question, _) = AdminFixture().application.respond(to: .change("/reload" + query)) else { return nil }
      return question
    }
    #expect(question("") == ReloadQuestion() && question("?wait=2s&force=true")?.patience == 2_000_000_000)
    #expect(question("?force=true")?.isForced == true && question("?force=false")?.isForced == false)
    for query in ["?force=yes", "?force=", "?wait=6s", "?wait=soon"] {
      #expect(question(query) == nil && AdminFixture().response(.change("/reload" + query)).status == 400, "\(query)")
    }
  }
}
