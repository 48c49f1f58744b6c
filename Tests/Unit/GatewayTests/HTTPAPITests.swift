// APIs of plain routes: what compiles, and that all errors are reported at once.
import APIModel
import Testing

@testable import Gateway

extension APISettings {
  init(_ name: String, hosts: [String], _ routes: KeyValuePairs<String, PlainRoute.Target>) {
    self.init(name: name)
    (self.hosts, self.routes) = (hosts, routes.map { PlainRoute(key: $0.key, target: $0.value) })
  }
}

@Suite struct HTTPAPITests {
  private let catalog: PlainRoute.Target = .upstream("catalog")

  private func compile(_ api: APISettings, limits: RouteLimits = RouteLimits()) throws(APIFaults) -> HTTPAPI {
    try APICompiler(pools: ["catalog", "next"]).compile(routesOf: api, limits: limits)
  }

  private func faults(_ api: APISettings, limits: RouteLimits = RouteLimits()) -> [APIFault] {
    do { _ = try compile(api, limits: limits) } catch { return error.faults }
    return []
  }

  @Test func apisCompileToTables() throws {
    let split: PlainRoute.Target = .split([.init(upstream: "catalog", weight: 3), .init(upstream: "next", weight: 1)])
    let shop = try compile(APISettings("shop", hosts: ["shop.example.com"], ["$default": split, "GET /hello": .mock(.init(status: 200))]))
    let set = try HTTPAPISet([shop, try compile(APISettings("rest", hosts: ["*"], ["GET /{id}": catalog]))])
    let host = Array("SHOP.example.com:80".utf8)
    #expect(set.hosts.match(host, host.count) == 0)
    #expect(set.hosts.match(host, 4) == 1)
    #expect(shop.entries[Int(shop.routes.select("GET", "/hello").payload)] == 2..<3)
    #expect(shop.entries[Int(shop.routes.select("PUT", "/hello").payload)] == 0..<2)
    #expect(shop.options.map(\.share?.range) == [0..<3, 3..<4, nil])
    #expect(set.apis[1].routes.select("PUT", "/hello") == .none)
  }

  @Test func everyBadKeyIsReportedAtOnce() throws {
    let found = faults(APISettings("", hosts: [], ["GET /a/{x}": catalog, "get /b": catalog, "GET /a/{y}": catalog, "GET /c/": catalog]))
    try #require(found.map(\.place) == [.api, .api, .route(1), .route(3), .route(2)])
    #expect(found[4].message.contains("GET /a/{x}") && found[4].message.contains("GET /a/{y}"))
    #expect(faults(APISettings("empty", hosts: ["*"], [:])).map(\.place) == [.api])
  }

  @Test func everyBadTargetIsReportedAtOnce() {
    let headers: NamedValues<String> = [
      "Content-Length": "1", "a b": "x", "ok": "fine", "x": "line\r\nbreak", "y": " padded", "": "z", "z": "",
    ]
    let large = String(repeating: "x", count: PlainRoute.Mock.bodyBytesMax + 1)
    var api = APISettings(
      "one", hosts: ["a.com"],
      [
        "GET /a": .upstream("nowhere"), "GET /b": catalog, "GET /c": .mock(.init(status: 204, headers: headers, body: "1")),
        "GET /d": .mock(.init(status: 100, body: large)), "GET /e": .redirect(to: "/{id}", status: 302), "GET /f": .function("f"),
      ])
    api.routes[1].timeout = .zero
    #expect(faults(api).map(\.place) == [0, 1, 2, 2, 2, 2, 2, 2, 3, 3, 4, 5].map(APIFault.Place.route))
  }

  @Test func namesAndHostsAreUnique() throws {
    let apis = try [["a.com", "b.com:80", "A.com"], ["c.com"]].map { try compile(APISettings("one", hosts: $0, ["$default": catalog])) }
    let error = #expect(throws: APIFaults.self) { try HTTPAPISet(apis, sites: [("two", ["a.com"])]) }
    #expect(error?.faults.map(\.place) == [.host(1), .api, .host(2), .host(0)])
    #expect(error?.faults.last?.description == #"API "two": host "a.com" already belongs to API "one""#)
  }

  @Test func theLimitsHold() throws {
    var limits = RouteLimits()
    limits.routesMax = 1
    #expect(faults(APISettings("one", hosts: ["*"], ["$default": catalog, "GET /a": catalog]), limits: limits).map(\.place) == [.api])
    let apis = try (0...HTTPAPISet.apisMax).map { try compile(APISettings("api\($0)", hosts: ["a\($0).test"], ["$default": catalog])) }
    let hosts = (0...HTTPAPISet.hostsMax).map { "b\($0).test" }
    let error = #expect(throws: APIFaults.self) { try HTTPAPISet(apis, sites: [("site", hosts)]) }
    #expect(error?.faults.map(\.message) == ["there are more than 1024 APIs", "there are more than 1024 hosts"])
  }
}
