// An API with a document: which settings its operations inherit, and which errors its stages get.
import APIModel
import Testing

@testable import Gateway

@Suite struct APICompilerTests {
  private var api: APISettings = APISettings(name: "Pets")

  init() { api.document = APISettings.Document(path: "main") }

  private func document(_ paths: [String]) throws -> APICompiler.Document {
    let items: [String] = paths.map { #""\#($0)":{"get":{\#(Sample.proxy)},"options":{\#(Sample.proxy)}}"# }
    return APICompiler.Document(try Sample.definition(Sample.openAPI(items.joined(separator: ",")), .rest), deploymentID: "d1")
  }

  private func compile(_ stages: [StageDefinition]) throws -> DeployedAPI {
    var api: APISettings = api
    api.stages = stages
    let documents: [String: APICompiler.Document] = ["main": try document(["/a", "/b"]), "next": try document(["/a"])]
    return try APICompiler().compile(api, id: "a1", documents: documents, revision: "r1")
  }

  /// One value for each operation of a stage, by the operation's name.
  private func values<Value>(_ stage: DeployedStage, _ value: (OperationPlan) -> Value) -> [String: Value] {
    Dictionary(uniqueKeysWithValues: stage.plan.operations.map { ($0.name, value($0)) })
  }

  @Test mutating func theNearestThrottleAppliesAndPreflightsNeedNoKey() throws {
    let throttle: Throttle = Throttle(units: 1, period: 1_000_000_000, burst: 1)
    (api.throttles, api.needsKey) = ([throttle], true)
    var (stage, method) = (StageDefinition(name: "prod"), StageDefinition.MethodSettings())
    (method.throttles, method.needsKey) = ([throttle], false)
    (stage.throttles, stage.methodSettings) = ([throttle], ["GET /a": method])
    let stages: [DeployedStage] = try compile([stage, StageDefinition(name: "dev")]).stages
    let scopes: [[String: [String]]] = stages.map { values($0) { $0.admission.limits.map(\.scope) } }
    #expect(scopes[0]["GET /a"] == ["a1/prod GET /a"] && scopes[0]["GET /b"] == ["a1/prod"] && scopes[1]["GET /a"] == ["a1/*"])
    #expect(values(stages[0], \.admission.needsKey) == ["GET /a": false, "GET /b": true, "OPTIONS /a": false, "OPTIONS /b": false])
  }

  @Test mutating func anOperationThatTurnsOneCacheOffDoesNotInheritTheOther() throws {
    api.cache = HTTPCacheSettings(bodyBytesMax: 1024)
    var (stage, method) = (StageDefinition(name: "prod"), StageDefinition.MethodSettings())
    method.caching = .some(nil)
    (stage.caching, stage.methodSettings) = (StageCaching(), ["GET /a": method])
    let caches: [[String: String]] = try compile([stage, StageDefinition(name: "dev")]).stages.map { deployed in
      values(deployed) { $0.caching != nil ? "stage" : $0.backendCaching != nil ? "http" : "none" }
    }
    #expect(caches[0]["GET /a"] == "none" && caches[0]["GET /b"] == "stage" && caches[1]["GET /a"] == "http")
  }

  @Test func theErrorsOfStagesNameTheirPlaces() {
    let lacking: APIFaults? = #expect(throws: APIFaults.self) { try compile([]) }
    #expect(lacking?.faults.map(\.place) == [.stages])
    var (stage, protected, cached) = (StageDefinition(name: "prod"), StageDefinition.MethodSettings(), StageDefinition.MethodSettings())
    (protected.needsKey, cached.caching) = (true, StageCaching())
    stage.methodSettings = ["OPTIONS /a": cached, "GET /c": StageDefinition.MethodSettings(), "GET /b": protected]
    stage.canary = StageDefinition.Canary(percentTraffic: 10)
    stage.canary?.document = "next"
    let error: APIFaults? = #expect(throws: APIFaults.self) { try compile([stage]) }
    #expect(error?.faults.map(\.place) == ["OPTIONS /a", "GET /c", "GET /b"].map { .stage("prod", path: "methods/\($0)") })
  }
}
