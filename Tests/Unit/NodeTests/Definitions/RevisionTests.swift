// Owns: the cases of what a deployment consists of, on its way from a file to another node, and of its place on the disk.
import APIModel
import Foundation
import Testing

@testable import Config
@testable import Node
@testable import Observability
@testable import Storage

@Suite struct RevisionTests {
  private let folder = TemporaryData()

  private func configuration(_ apis: String, in folder: String = "/etc", _ environment: [String: String] = [:]) throws -> Configuration {
    let text = "listeners: [{address: \"127.0.0.1:8080\"}]\napis:\n" + apis
    let result = Configuration.load(text: text, file: folder + "/tidegate.yaml", environment: environment, checks: .gateway)
    return try #require(result.configuration, "\(result.faults)")
  }

  @Test func settingsMeanTheSameOnAnyNode() throws {
    let apis = """
      - openapi: shop.yaml
        id: shop
        name: Shop
        protocol: rest
        hosts: [Shop.test]
        basepath: prepend
        stages:
          prod:
            variables: {price: "5 $ ${SECRET}", odd: "a\\u2028b\\u0085c \\" \\\\ #", brace: "$${x}"}
            canary: {percent: 2.5, openapi: next.yaml, variables: {a: b}, sticky: X-User}
          dev: {remap_headers: false, canary: {percent: 1, openapi: shop.yaml}}
      """
    let api = try configuration(apis, ["SECRET": "$1"]).apis[0]
    let document = try #require(api.document)
    #expect(document.files == ["/etc/shop.yaml", "/etc/next.yaml"])
    let read = try APISettings(portable: document.portable)
    let other = try #require(read.document)
    #expect((read.name, read.flavour, read.hosts, other.id, other.basePath) == ("Shop", .rest, ["shop.test"], "shop", .prepend))
    #expect(other.path == "0" && read.stages[0].canary?.document == "1" && read.stages[1].canary?.document == "0")
    #expect(read.stages[0].variables == api.stages[0].variables && read.stages[0].variables[0].value == "5 $ $1")
    #expect(read.stages[0].variables[2].value == "${x}")
    #expect(
      read.stages[0].canary?.percentTraffic == 2.5 && read.stages[0].canary?.stickyHeader == "X-User" && !read.stages[1].remapsHeaders)
  }

  @Test func nodesWithTheSameFilesElsewhereAgree() throws {
    let apis = "- {openapi: shop.yaml, name: shop, stages: {prod: {}}}"
    let (left, right) = (try configuration(apis), try configuration(apis, in: "/srv/gateway"))
    #expect(left.apis[0].document?.portable == right.apis[0].document?.portable && left.definitions == right.definitions)
    let without = try configuration("- {name: plain, routes: {$default: {mock: 200}}}")
    let beside = try configuration("- {name: plain, routes: {$default: {mock: 200}}}\n" + apis)
    #expect(without.definitions == beside.definitions, "documents are deployed on all nodes, whatever their files say")
  }

  @Test func whatALaterBuildHasAddedIsRefused() {
    #expect { try APISettings(portable: "{\"openapi\": \"0\", \"stages\": {\"prod\": {\"quota\": 5}}}") } throws: { error in
      (error as? CompileFault)?.description.contains("stages.prod.quota") == true
    }
    #expect(throws: CompileFault.self) { try APISettings(portable: "{\"routes\": {}}") }
    #expect(throws: CompileFault.self) { try APISettings(portable: "[") }
    #expect(throws: CompileFault.self) { try APISettings(portable: "{\"openapi\": \"0\", \"throttle\": {\"burst\": 5}}") }
  }

  @Test func aRevisionIsNamedByAllThatIsInIt() throws {
    let revision = Revision(settings: "{}", documents: [Array("one".utf8), []])
    #expect(try Revision(revision.bytes) == revision)
    let digest = RevisionDigest(of: revision.bytes)
    #expect(RevisionDigest(hex: digest.description) == digest && RevisionDigest(hex: digest.short) == nil)
    #expect(RevisionDigest(of: Revision(settings: "{}", documents: [Array("two".utf8), []]).bytes) != digest)
    #expect(RevisionDigest(of: Revision(settings: "{ }", documents: revision.documents).bytes) != digest)
    // FIPS 180-2, appendix B.1.
    #expect(RevisionDigest(of: Array("abc".utf8)).description == "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad")
    for count in 0..<revision.bytes.count { #expect(throws: (any Error).self) { try Revision(Array(revision.bytes.prefix(count))) } }
  }

  // MARK: the store

  private func kept(_ letters: String) -> DeploymentLedger {
    var ledger = DeploymentLedger()
    for letter in letters {
      _ = ledger.hear(.made(String(letter), letter, at: 1))
      ledger.keepRuling(String(letter))
    }
    return ledger
  }

  @Test func whatIsKeptIsThereInTheNextLife() throws {
    let revision = Revision(settings: "{}", documents: [[UInt8](repeating: 7, count: 3 << 20)])
    do {
      let store = RevisionStore(data: folder.path, log: NodeLog(descriptor: -1))
      #expect(store.read() == DeploymentLedger() && !FileManager.default.fileExists(atPath: store.folder), "nothing to keep, nothing made")
      store.keep([(.made("a"), revision.bytes), (.made("b"), [1]), (.made("x"), [2])])
      store.keep(kept("ab"), over: DeploymentLedger())
      #expect(store.fault == nil)
    }
    let store = RevisionStore(data: folder.path, log: NodeLog(descriptor: -1))
    #expect(store.read() == kept("ab") && store.revision(.made("a")) == revision)
    #expect(store.bytes(of: .made("x")) == nil, "what no ledger names is gone")
    store.keep(kept("a"), over: kept("ab"))
    #expect(store.bytes(of: .made("b")) == nil && store.bytes(of: .made("a")) != nil)
  }

  @Test func filesThatCannotBeUsedAreSetAside() throws {
    do {
      let store = RevisionStore(data: folder.path, log: NodeLog(descriptor: -1))
      store.keep([(.made("a"), [1])])
    }
    try Data("nonsense".utf8).write(to: URL(fileURLWithPath: folder.path + "/definitions/CURRENT"))
    let store = RevisionStore(data: folder.path, log: NodeLog(descriptor: -1))
    #expect(store.read() == DeploymentLedger())
    store.keep([(.made("b"), [2])])
    #expect(store.fault == nil && store.bytes(of: .made("b")) == [2])
    #expect(FileManager.default.fileExists(atPath: folder.path + "/definitions-broken-1"))
  }

  @Test func whatHadToWaitIsWrittenAtTheEnd() throws {
    let place = folder.path + "/definitions"
    #expect(FileManager.default.createFile(atPath: place, contents: nil))
    let store = RevisionStore(data: folder.path, log: NodeLog(descriptor: -1))
    store.keep(kept("a"), over: DeploymentLedger())
    try FileManager.default.removeItem(atPath: place)
    store.close()
    #expect(RevisionStore(data: folder.path, log: NodeLog(descriptor: -1)).read() == kept("a"))
  }

  @Test func whatCannotBeWrittenStaysInMemoryUntilItCan() throws {
    do {
      // A file stands where the folder is to be.
      let place = folder.path + "/definitions"
      #expect(FileManager.default.createFile(atPath: place, contents: nil))
      let store = RevisionStore(data: folder.path, log: NodeLog(descriptor: -1))
      store.keep([(.made("a"), [1])])
      store.keep(kept("a"), over: DeploymentLedger())
      #expect(store.fault != nil && store.bytes(of: .made("a")) == [1])
      try FileManager.default.removeItem(atPath: place)
      store.keep([(.made("b"), [2])])
      #expect(store.fault == nil)
    }
    let store = RevisionStore(data: folder.path, log: NodeLog(descriptor: -1))
    #expect(store.read() == kept("a") && store.bytes(of: .made("a")) == [1], "what had to wait was written with what came next")
  }
}

/// A data folder that goes with the test.
private final class TemporaryData {
  let path: String

  init() {
    path = NSTemporaryDirectory() + "tidegate-" + UUID().uuidString
    try? FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
  }

  deinit { try? FileManager.default.removeItem(atPath: path) }
}
