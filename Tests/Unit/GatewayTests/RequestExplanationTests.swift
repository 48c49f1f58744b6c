// What is told of a request: the stations in their order, and why nothing takes it.
import APIModel
import Cache
import Testing

@testable import Gateway

@Suite struct RequestExplanationTests {
  private let apis: HTTPAPISet
  private let sites: DeployedSites

  init() throws {
    let plan = try StageSample(Sample.openAPI(#""/pets/{id}":{"get":{\#(Sample.proxy)}}"#)).plan
    sites = DeployedSites(
      apis: [DeployedAPI(name: "Pets", hosts: ["pets.test"], stages: [DeployedStage(plan)])],
      domains: [try DeployedDomain(name: "v.test", mappings: [("v1", 0, 0)])])
    var cache = HTTPCacheSettings(bodyBytesMax: 1 << 20)
    (cache.keyQuery, cache.keyHeaders, cache.bypass) = (["page"], ["accept"], ["X-Fresh"])
    var shop = APISettings(
      "shop", hosts: ["shop.test"],
      ["GET /products/{id}": .upstream("catalog"), "POST /products": .upstream("catalog"), "GET /old/{rest+}": .mock(.init(status: 410))])
    shop.routes[0].cache = cache
    apis = try HTTPAPISet([try APICompiler().compile(routesOf: shop)], sites: [("Pets", ["pets.test"]), ("v.test", ["v.test"])])
  }

  private func stations(_ line: String, host: String, _ fields: [String] = []) throws -> (texts: [String: String], isRouted: Bool) {
    let request = try StageSample.request(line, ["Host: \(host)"] + fields)
    let told = RequestExplanation(request, RequestExplanation.Circumstances(StageSample.origin), apis, sites)
    return (Dictionary(told.stations.map { ($0.name, $0.text) }) { first, _ in first }, told.isRouted)
  }

  @Test(arguments: [
    ("GET /products/7?page=2&x=1", "shop.test", "route", "GET /products/{id}"), ("GET /products/7", "shop.test", "parameters", "id = 7"),
    ("GET /products/7", "shop.test", "backend", "upstream catalog"),
    ("GET /products/7?page=2&x=1", "SHOP.test:8443", "cache", "https://shop.test/products/7?page=2, by accept"),
    ("POST /products", "shop.test", "cache", "none"), ("GET /old/a/b", "shop.test", "answer", "410, by the gateway itself"),
    ("GET /dev/pets/7?a=1", "pets.test", "backend", "GET http://backend.test/a?a=1"),
    ("GET /v1/pets/7", "v.test", "stage", "dev, path /pets/7"), ("GET /v1/pets/7", "v.test", "domain", "v.test"),
  ])
  func aRequestsStations(_ line: String, _ host: String, _ station: String, _ text: String) throws {
    let (texts, isRouted) = try stations(line, host: host)
    #expect(texts[station] == text)
    #expect(isRouted)
  }

  @Test(arguments: [
    ("GET /", "nowhere.test", "why", "no API and no domain has the host nowhere.test"),
    ("PUT /products/7", "shop.test", "methods", "GET"), ("GET /product/7", "shop.test", "nearest", "GET /products/{id}"),
    ("GET /pets/7", "pets.test", "stages", "dev"), ("GET /dev/pest/7", "pets.test", "nearest", "GET /pets/{id}"),
    ("DELETE /dev/pets/7", "pets.test", "methods", "GET"),
    ("GET /v2/pets/7", "v.test", "why", "no rule or mapping of the domain matches /v2/pets/7"),
  ])
  func whyNothingTakesARequest(_ line: String, _ host: String, _ station: String, _ text: String) throws {
    let (texts, isRouted) = try stations(line, host: host)
    #expect(texts[station] == text)
    #expect(!isRouted)
  }

  @Test func aRequestMayPassByTheCache() throws {
    #expect(try stations("GET /products/7", host: "shop.test", ["x-fresh: 1"]).texts["cache"] == "bypassed because of X-Fresh")
  }

  @Test func nothingIsNearAPathThatIsLikeNone() throws {
    #expect(try stations("GET /dev/a/b/c/d", host: "pets.test").texts["nearest"] == nil)
  }
}
