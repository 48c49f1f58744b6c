import Gateway
import Testing

@testable import Config
@testable import Node

@Suite struct ConfigurationRouteTests {
  private func load(api: String = "", _ routes: String, rest: String = "") -> ConfigurationResult {
    ConfigurationVectors.load(
      """
      listeners: [{ address: 127.0.0.1:80 }]
      upstreams: { a: 127.0.0.1:1 }
      apis: [{ name: shop, \(api) routes: { $default: { upstream: a }, \(routes) } }]
      \(rest)
      """)
  }

  @Test(arguments: [
    ("{ upstream: a, rewrite: '/v1/{name}' }", "rewrite", "`{name}` is not a parameter of the route `GET /x/{id}`; it has `{id}`"),
    ("{ upstream: a, rewrite: 'v1/{id}' }", "rewrite", "must be a path that starts with one `/`"),
    ("{ upstream: a, rewrite: '/v1/{id' }", "rewrite", "unmatched brace"),
    ("{ upstream: a, rewrite: '/v1/..{id}' }", "rewrite", "could become `.` or `..`"),
    ("{ upstream: a, rewrite: '/a b' }", "rewrite", "only visible ASCII"),
    ("{ mock: 200, rewrite: /a }", "rewrite", "has no effect on a mock"),
    ("{ redirect: 'https://{id}.example.com/' }", "redirect", "needs a fixed host"),
    ("{ redirect: 'https://example.com{id}' }", "redirect", "needs a fixed host"),
    ("{ redirect: { to: /a, status: 200 } }", "redirect.status", "`301`"),
    ("{ split: { a: 0 } }", "split", "a weight above 0"),
    ("{ split: { a: 1, b: 1 } }", "split.b", "is not a defined upstream"),
    ("{ upstream: a, mirror: aa }", "mirror", "did you mean `a`"),
    ("{ function: hello }", "function", "is not defined under `functions`"),
    ("{ upstream: 'http://127.0.0.1:1/v1' }", "upstream", "put the path into the route's `rewrite`"),
    ("{ upstream: 'unix:/\(String(repeating: "a", count: 107))' }", "upstream", "1 to 107 bytes"),
    ("{ upstream: a, when: {} }", "when", "needs `headers` or `query`"),
    ("{ upstream: a, request_headers: { set: { Host: a } } }", "request_headers.set.Host", "use the route's `host`"),
    ("{ upstream: a, response_headers: { remove: [Content-*] } }", "response_headers.remove[0]", "would change `content-length`"),
    (#"{ upstream: a, request_headers: { add: { X-A: "a\r\nb: c" } } }"#, "request_headers.add.X-A", "control characters"),
    ("{ upstream: a, request_headers: { set: { X-A: $context.nothing } } }", "request_headers.set.X-A", "is not a variable"),
    ("{ upstream: a, cors: { allow_origins: ['https://a.test/'] } }", "cors.allow_origins[0]", "is not an origin"),
    ("{ upstream: a, cors: { allow_origins: ['*'], allow_credentials: true } }", "cors.allow_origins[0]", "list the origins"),
    (
      "{ when: { headers: { X-A: b } }, upstream: a, request_headers: { set: { X-A: $context.path } } }", "request_headers.set.X-A",
      "a `when` of the route tests it"
    ),
  ])
  func anInvalidRouteIsRefusedWithItsPlace(_ route: String, _ path: String, _ reason: String) {
    let faults = load("'GET /x/{id}': \(route)").faults
    #expect(faults.map(\.path) == [#"apis[0].routes."GET /x/{id}"."# + path])
    #expect(faults.first?.description.contains(reason) == true, "\(faults)")
  }

  @Test(arguments: [
    ("api_key_required: true, cache: {},", "'GET /x': { upstream: a }", "apis[0].cache", "stays empty"),
    ("", "'POST /x': { upstream: a, cache: {} }", #"apis[0].routes."POST /x".cache"#, "only an upstream's responses to GET"),
    ("", "'GET /x': { split: { a: 1 }, cache: {} }", #"apis[0].routes."GET /x".split"#, "only to cache misses"),
    ("", "'GET /x': [{ upstream: a }, { when: { query: { a: b } }, mock: 200 }]", #"apis[0].routes."GET /x"[1]"#, "is never used"),
    ("", "'GET /x': { upstream: a, mirror: a }", #"apis[0].routes."GET /x".mirror"#, "each request twice"),
    ("api_key_required: true, cors: { allow_origins: ['*'] },", "", "apis[0].cors.allow_headers", "lacks `x-api-key`"),
    ("", "'PUT /x': { mock: 200, cors: { allow_origins: ['*'] } }", #"apis[0].routes."PUT /x".cors.allow_methods"#, "lacks `PUT`"),
  ])
  func settingsThatCancelEachOtherGetOneWarning(_ api: String, _ routes: String, _ path: String, _ reason: String) {
    let result = load(api: api, routes)
    #expect(result.faults == [] && result.warnings.map(\.path) == [path])
    #expect(result.warnings.first?.reason.contains(reason) == true, "\(result.warnings)")
  }

  @Test func addressesBecomeUpstreamsOnce() throws {
    let routes = "'GET /a': { upstream: 'https://B.test' }, 'GET /b': { split: { 'https://b.test:443/': 1, 'unix:/run/c.sock': 1 } }"
    let upstreams = try #require(load(routes).configuration).upstreams
    #expect(upstreams.map(\.name) == ["a", "tls:b.test:443", "unix:/run/c.sock"])
    #expect(upstreams.map(\.host) == [.preserve, .endpoint, .preserve] && upstreams.map(\.tls?.verify) == [nil, true, nil])
  }

  @Test func aRouteOverridesTheRulesOfItsAPI() throws {
    let api = "compression: true, response_headers: { set: { X-A: api, X-B: api, X-C: api } },"
    let route = "'GET /x': { mock: 200, compression: false, response_headers: { set: { x-a: route }, remove: [X-B] } }"
    let routes = try #require(load(api: api, route).configuration).apis[0].routes
    #expect(routes[1].options.responseHeaders.set.map { "\($0.name): \($0.value.text)" } == ["X-C: api", "x-a: route"])
    #expect(routes.map { $0.options.compression != nil } == [true, false])
  }

  @Test func aRouteIsShownAsItWasWritten() throws {
    let json = try #require(load("'GET /x': [{ mock: 200 }]").configuration).redactedJSON()
    #expect(json.contains(#""$default": {"#) && json.contains(#""GET /x": ["#))
  }

  @Test func routingRulesNeedDifferentPriorities() {
    let domains = "domains: [{ name: a.test, rules: [{ priority: 1, to: x }, { priority: 1, to: x }, { to: x }] }]"
    #expect(load("", rest: domains).faults.map(\.path) == ["domains[0].rules[1].priority", "domains[0].rules[2].priority"])
  }
}
