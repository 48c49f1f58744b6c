import Runtime
import Testing

@testable import APIModel
@testable import Gateway

@Suite struct StageDefinitionTests {
  private func definition() throws -> APIDefinition {
    try Sample.definition(Sample.openAPI(#""/pets":{"get":{\#(Sample.mock)},"x-amazon-apigateway-any-method":{\#(Sample.mock)}}"#))
  }

  @Test func aSoundStageHasNoFaults() throws {
    var stage = StageDefinition(name: "prod-1")
    stage.variables = ["host": "a.test:80/x?y=z"]
    stage.canary = .init(percentTraffic: 12.5)
    stage.methodSettings = ["GET /pets": .init(), "ANY /pets": .init()]
    #expect(stage.faults(for: try definition()) == [])
  }

  @Test func eachFaultIsToldWithItsWay() throws {
    var stage = StageDefinition(name: "a b")
    stage.variables = ["a-b": "c", "d": "e\tf", "g": "h i"]
    stage.canary = .init(percentTraffic: 101)
    stage.canary?.variableOverrides = ["": "x"]
    stage.methodSettings = ["GET /pet": .init()]
    let faults = stage.faults(for: try definition())
    #expect(
      faults.map(\.path) == [
        "name", "variables/a-b", "variables/d", "canary/percentTraffic", "canary/variables/", "methods/GET /pet",
      ])
    #expect(faults[5].reason.contains("did you mean \"GET /pets\"?"))
  }

  @Test func theDefaultStageIsAnHTTPAPIsOwn() throws {
    let http = try Sample.definition(Sample.openAPI(""), .http)
    #expect(StageDefinition(name: "$default").faults(for: http) == [])
    #expect(StageDefinition(name: "$default").faults(for: try definition()).count == 1)
  }

  @Test func aCanaryOverridesVariables() {
    var stage = StageDefinition(name: "a")
    stage.variables = ["x": "1", "y": "2"]
    stage.canary = .init(percentTraffic: 10)
    stage.canary?.variableOverrides = ["y": "3", "z": "4"]
    #expect(stage.variables(inCanary: false) == ["x": "1", "y": "2"])
    #expect(stage.variables(inCanary: true) == ["x": "1", "y": "3", "z": "4"])
  }

  @Test(arguments: [
    ("api.example.com", "", 0), ("*.example.com", "orders/v1", 0), ("a.*.com", "", 1), ("example", "", 1), ("-a.test", "", 1),
    ("a..test", "", 1),
    ("a.test", "/x", 1), ("a.test", "x//y", 1), ("a.test", "x y", 1), ("a_b.test", "", 1),
  ])
  func domainsAndTheirMappingsAreChecked(_ name: String, _ path: String, _ count: Int) {
    var domain = DomainDefinition(name: name)
    domain.mappings = [.init(path: path, target: .init("petstore/prod"))]
    #expect(domain.faults().count == count)
  }

  @Test func twoMappingsOfAPathAreAFault() {
    var domain = DomainDefinition(name: "a.test")
    domain.mappings = [.init(path: "x", target: .init("a")), .init(path: "x", target: .init(""))]
    #expect(domain.faults().map(\.path) == ["mappings/1", "mappings/1"])
  }
}
