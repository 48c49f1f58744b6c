// Which stage, canary and operation a request meets, by its path and its host's mappings.
import APIModel
import Testing

@testable import Gateway

@Suite struct DeployedSitesTests {
  private static func plan(_ stage: String, _ kind: APIDefinition.Kind = .rest, variables: NamedValues<String> = [:]) throws -> StagePlan {
    let any = #"{"x-amazon-apigateway-any-method":{\#(kind == .rest ? Sample.mock : Sample.proxy)}}"#
    let definition = try Sample.definition(Sample.openAPI(#""/pets":\#(any),"/pets/{id}":\#(any)"#), kind)
    var settings = StageDefinition(name: stage)
    settings.variables = variables
    return try APICompiler(pools: []).compile(settings, of: definition, StageSample.identity(stage))
  }

  /// `stage path operation`, or why there is none.
  private func met(_ sites: DeployedSites, _ path: String, at site: Int = 0, _ fields: [String] = [], draw: UInt64 = 0) throws -> String {
    let request = try StageSample.request("GET \(path)", fields)
    switch sites.match(request, at: site, draw: draw) {
    case .unmapped: return "unmapped"
    case .unstaged: return "unstaged"
    case .stage(let match):
      let operation = match.operation.map { match.plan.operations[$0].name } ?? "none"
      return "\(match.plan.identity.stage) \(String(decoding: match.path, as: UTF8.self)) \(operation)"
    }
  }

  @Test(arguments: [
    ("/dev/pets", "dev /pets ANY /pets"), ("/dev/pets/", "dev /pets/ ANY /pets"), ("//dev/pets/7", "dev /pets/7 ANY /pets/{id}"),
    ("/dev", "dev / none"), ("/dev/", "dev / none"), ("/devs/pets", "unstaged"), ("/", "unstaged"), ("/prod/pets", "prod /pets ANY /pets"),
    ("/DEV/pets", "unstaged"), ("/%64ev/pets", "unstaged"),
  ])
  func aRESTAPIsStageIsTheFirstPartOfThePath(_ path: String, _ expected: String) throws {
    let stages = [DeployedStage(try Self.plan("dev")), DeployedStage(try Self.plan("prod"))]
    let sites = DeployedSites(apis: [DeployedAPI(name: "a", hosts: [], stages: stages)])
    #expect(try met(sites, path) == expected)
  }

  @Test(arguments: [
    ("/pets/7", "$default /pets/7 ANY /pets/{id}"), ("/v2/pets/7", "v2 /pets/7 ANY /pets/{id}"), ("/v2", "v2 / none"),
    ("/$default/pets", "$default /$default/pets none"), ("/", "$default / none"),
  ])
  func theDefaultStageOfAnHTTPAPIHasNoPartInPaths(_ path: String, _ expected: String) throws {
    let stages = [DeployedStage(try Self.plan("$default", .http)), DeployedStage(try Self.plan("v2", .http))]
    let sites = DeployedSites(apis: [DeployedAPI(name: "a", hosts: [], stages: stages)])
    #expect(try met(sites, path) == expected)
  }

  @Test(arguments: [
    ("/v1/pets", "dev /pets ANY /pets"), ("/v1/old/pets", "prod /pets ANY /pets"), ("/v1/older/pets", "dev /older/pets none"),
    ("/v1", "dev / none"), ("/v10/pets", "unmapped"), ("/any/prod/pets", "prod /pets ANY /pets"), ("/any/pets", "unstaged"),
    ("/any", "unstaged"), ("/", "unmapped"),
  ])
  func aDomainLeadsToStagesByTheLongestBasePath(_ path: String, _ expected: String) throws {
    let api = DeployedAPI(name: "a", hosts: [], stages: [DeployedStage(try Self.plan("dev")), DeployedStage(try Self.plan("prod"))])
    let domain = try DeployedDomain(name: "pets.test", mappings: [("v1", 0, 0), ("v1/old", 0, 1), ("any", 0, nil)])
    #expect(try met(DeployedSites(apis: [api], domains: [domain]), path, at: 1) == expected)
  }

  @Test(arguments: [("/v1/pets", "v1"), ("/v1/old/pets", "v1/old"), ("/any/prod/pets", "any"), ("/other/pets", "")])
  func aDomainsBasePathIsRemembered(_ path: String, _ expected: String) throws {
    let api = DeployedAPI(name: "a", hosts: [], stages: [DeployedStage(try Self.plan("dev")), DeployedStage(try Self.plan("prod"))])
    let domain = try DeployedDomain(name: "pets.test", mappings: [("v1", 0, 0), ("v1/old", 0, 1), ("any", 0, nil), ("", 0, 0)])
    let request = try StageSample.request("GET \(path)")
    guard case .stage(let match) = DeployedSites(apis: [api], domains: [domain]).match(request, at: 1, draw: 0) else {
      Issue.record("no stage")
      return
    }
    #expect(match.invocation(request, StageSample.origin).basePath.map { String(decoding: $0, as: UTF8.self) } == expected)
  }

  @Test func aCanaryGetsItsShareOfTheDraws() throws {
    let stage = DeployedStage(try Self.plan("dev"), canary: try Self.plan("canary"), canaryPercent: 0.29)
    let sites = DeployedSites(apis: [DeployedAPI(name: "a", hosts: [], stages: [stage])])
    let all = try (0..<10_000).map { try met(sites, "/dev/pets", draw: UInt64($0) + 70_000) }
    #expect(all.filter { $0.hasPrefix("canary") }.count == 29)
  }

  @Test func aFieldBindsAClientToItsChoice() throws {
    let stage = DeployedStage(try Self.plan("dev"), canary: try Self.plan("canary"), canaryPercent: 30, stickyHeader: "X-Client")
    let sites = DeployedSites(apis: [DeployedAPI(name: "a", hosts: [], stages: [stage])])
    var inCanary = 0
    for client in 0..<2000 {
      let choices = Set(try [0, 5_000, 9_999].map { try met(sites, "/dev/pets", ["x-client: \(client)"], draw: $0) })
      #expect(choices.count == 1, "client \(client) is drawn anew")
      if choices.first?.hasPrefix("canary") ?? false { inCanary += 1 }
    }
    // The hash is a fixed one: 600 are expected, and 61 would be three standard deviations.
    #expect((539...661).contains(inCanary), "\(inCanary)")
    #expect(try met(sites, "/dev/pets", draw: 0).hasPrefix("canary"))
    #expect(try met(sites, "/dev/pets", draw: 9_999).hasPrefix("dev"))
  }

  @Test(arguments: [("/dev/pets/a%20b", APIDefinition.Kind.rest, "a%20b"), ("/pets/a%20b", .http, "a b")])
  func pathParametersAreDecodedForHTTPAPIs(_ path: String, _ kind: APIDefinition.Kind, _ value: String) throws {
    let plan = try Self.plan(kind == .rest ? "dev" : "$default", kind)
    let sites = DeployedSites(apis: [DeployedAPI(name: "a", hosts: [], stages: [DeployedStage(plan)])])
    guard case .stage(let match) = sites.match(try StageSample.request("GET \(path)"), at: 0, draw: 0) else {
      Issue.record("the path has a stage")
      return
    }
    #expect(match.pathParameters.texts == ["id=\(value)"])
  }
}
