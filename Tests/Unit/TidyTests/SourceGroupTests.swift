// The groups under Sources, and the direction of the imports between them.
import Testing

enum SourceGroups {
  /// A module imports only from its own group and from earlier ones.
  static let order: [String] = [
    "System", "Base", "Model", "DataPlane", "Inputs", "Cluster", "Compute", "Edge", "Monitoring", "Management", "Server", "CLI",
  ]

  /// The imports that go the other way. docs/internals/architecture.md gives the reasons. Do not add to them.
  static let exceptions: Set<String> = [
    "AWSWire imports Proxy", "Config imports ACME", "Config imports DNS", "Config imports Gossip", "Storage imports Observability",
    "RateLimits imports Observability", "ClusterServices imports Observability", "Certificates imports Observability",
    "ClusterDNS imports Observability", "Admin imports MasterProcess",
  ]

  /// The imports of a later group. `groups` gives the group of each of our modules.
  static func upwardImports(in files: [TidyFile], groups: [String: String]) -> Set<String> {
    func rank(_ module: String) -> Int { groups[module].flatMap(order.firstIndex) ?? 0 }
    return Set(
      files.flatMap { file in
        TidyRule.imports(file).filter { rank($0.module) > rank(file.room) }.map { "\(file.room) imports \($0.module)" }
      })
  }
}

@Suite struct SourceGroupTests {
  @Test func sourcesHoldsTheKnownGroups() throws {
    #expect(try Tree.names("Sources") == SourceGroups.order.sorted())
  }

  @Test func importsPointToEarlierGroups() throws {
    var groups: [String: String] = [:]
    for group in SourceGroups.order {
      for module in try Tree.names("Sources/" + group) { groups[module] = group }
    }
    let found = SourceGroups.upwardImports(in: Tree.files.filter(\.isSource), groups: groups)
    #expect(found.subtracting(SourceGroups.exceptions) == [], "Move the code, or let the earlier module declare a protocol.")
    #expect(SourceGroups.exceptions.subtracting(found) == [], "Remove the exceptions that are no longer needed.")
  }

  @Test func onlyAnImportOfALaterGroupIsFound() {
    let file = TidyFile(path: "Sources/Model/Catalog/Sample.swift", text: "import Glibc\nimport Runtime\nimport APIModel\nimport Node")
    let groups = ["Runtime": "Base", "APIModel": "Model", "Catalog": "Model", "Node": "Server"]
    #expect(SourceGroups.upwardImports(in: [file], groups: groups) == ["Catalog imports Node"])
  }
}
