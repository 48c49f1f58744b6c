// Route groups: precedence, hosts, protected paths, errors and incremental changes.
import APIModel
import Proxy
import Runtime
import Testing

@testable import Gateway

private func group(
  _ name: String, _ match: RequestMatch, host: String = "*", on listener: String = "any", created: Int64 = 0,
  edit: (inout PlainRoute) -> Void = { _ in }
) -> RouteGroup {
  var route = PlainRoute(key: "", target: .upstream("pods"))
  edit(&route)
  let rule = RouteGroup.Rule(hosts: [.init(listener: listener, name: host)], matches: [match], backends: [.init(route)])
  return RouteGroup(name: name, api: "shop", created: created, rules: [rule])
}

private func prefix(_ path: String, method: String? = nil, _ condition: RouteCondition? = nil) -> RequestMatch {
  RequestMatch(path: .prefix(path), method: method, condition: condition)
}

private func pattern(_ text: String) -> RequestMatch { RequestMatch(path: .pattern(RoutePattern(text))) }

private struct Served {
  var application: GatewayApplication

  init(_ groups: [RouteGroup], style: ListenerRouting.Style = .gateway) throws {
    var changes = RouteGroupChanges()
    let listeners: [ListenerRouting.Listener] = [.init(id: "any"), .init(id: "own", hostname: "*.own.test")]
    changes.listeners = [0: ListenerRouting(port: 80, listeners: listeners, style: style)]
    application = GatewayApplication(try HTTPAPISet([]), upstreams: [], observer: ExchangeObserver(), groups: changes)
    change(set: groups)
  }

  mutating func change(set: [RouteGroup] = [], removed: [String] = []) {
    var changes = RouteGroupChanges()
    (changes.set, changes.removed, changes.upstreamIndex) = (set, removed, { _ in 0 })
    application = application.replacing(groups: changes)
  }

  /// - Parameter text: a method, a host with a target, and headers as `name:value`, separated by spaces.
  func route(_ text: String) throws -> String {
    let words = text.split(separator: " ").map(String.init)
    let fields = words.dropFirst(2).map { $0.split(separator: ":").map(String.init) }.map { MessageField($0[0], $0[1]) }
    let request = try RequestText(
      method: words[0], target: String(words[1].drop { $0 != "/" }), host: String(words[1].prefix { $0 != "/" }), fields: fields)
    let groups = application.routes.groups
    switch groups.sockets[0].flatMap({ groups.route(request, at: $0) }) {
    case .found(let match): return match.pointee.plan.pointee.withRoute { $0.handler == nil ? $0.name : "500" }
    case .ambiguous, .tooCostly: return "400"
    case .notFound, nil: return "404"
    }
  }

  func expect(_ table: KeyValuePairs<String, String>) throws {
    for (request, wanted) in table {
      let found = try route(request)
      #expect(found == wanted, "\(request)")
    }
  }
}

@Suite struct RouteGroupTests {
  @Test func precedenceDoesNotDependOnTheOrderOfArrival() throws {
    let one: [RouteCondition.Test] = [.init("v", ValuePattern(exactly: "1*"))]
    let digits: [RouteCondition.Test] = [.init("N", ValuePattern(matching: RoutePattern("[0-9]+")))]
    let groups: [RouteGroup] = [
      group("root", prefix("/")), group("a", prefix("/a/")), group("ab", prefix("/a/b")), group("exact", .init(path: .exact("/a/b"))),
      group("method", prefix("/a", method: "PUT")), group("header", prefix("/a", .init(headerTests: one))),
      group("headers", prefix("/a", .init(headerTests: one + digits))), group("query", prefix("/a", .init(queryTests: one))),
      group("cookie", prefix("/a", .init(cookieTests: one))), group("pattern", pattern("/a/[0-9]+")),
      group("new", prefix("/age"), created: 2), group("old", prefix("/age"), created: 1), group("other", prefix("/age"), created: 1),
    ]
    for order in [groups, groups.reversed()] {
      var served = try Served([])
      for group in order { served.change(set: [group]) }
      try served.expect([
        "GET h/": "root", "GET h/ab": "root", "GET h/A": "root", "GET h/a%2Fb": "root", "GET h/a": "a", "GET h/%61/": "a",
        "GET h/a/b": "exact", "PUT h/a/b/": "ab", "PUT h/a v:1*": "method", "GET h/a?v=1* V:1*": "header", "GET h/a v:12": "a",
        "GET h/a v:1* n:42": "headers", "GET h/a v:1* n:42x": "header", "GET h/a?v=1%2A cookie:v=1*": "query",
        "GET h/a cookie:x=2;v=1*": "cookie", "GET h/a cookie:xv=1*": "a", "GET h/a/12": "pattern", "GET h/a/12x": "a", "GET h/age": "old",
      ])
    }
  }

  @Test func hostsFallThroughOnlyWithinAGatewayListener() throws {
    let groups: [RouteGroup] = [
      group("exact", prefix("/e"), host: "a.b.test"), group("near", prefix("/n"), host: "*.b.test"),
      group("far", prefix("/e/long"), host: "*.test"), group("any", prefix("/x")), group("own", prefix("/o"), on: "own"),
      group("default", .init(path: .fallback)),
    ]
    try Served(groups).expect([
      "GET A.b.test.:81/e/long": "exact", "GET a.b.test/n": "near", "GET x.y.b.test/n": "near", "GET b.test/n": "default",
      "GET c.b.test/e/long": "far", "GET a.b.test/x": "any", "GET a.own.test/x": "404", "GET a.b.own.test/o": "own",
      "GET own.test/o": "default",
    ])
    try Served(groups, style: .ingress).expect([
      "GET a.b.test/e": "exact", "GET a.b.test/n": "default", "GET a.b.test/x": "default", "GET c.b.test/n": "near",
      "GET x.y.b.test/n": "default", "GET x.y.b.test/x": "any",
    ])
  }

  @Test func noSpellingOfAProtectedPathReachesAnOpenRule() throws {
    try Served([
      group("open", prefix("/")), group("admin", prefix("/admin")) { $0.needsKey = true }, group("docs", prefix("/admin/docs")),
      group("read", prefix("/data", method: "GET")) { $0.needsKey = true }, group("ids", pattern("/ids/.*")) { $0.needsKey = true },
      group("failed", prefix("/failed")) { $0.target = .unavailable(reason: "policy") },
    ]).expect([
      "GET h/%61dmin": "admin", "GET h//admin": "400", "GET h/admin%2Fx": "400", "GET h/admin;x": "400", "GET h/ADMIN": "400",
      "GET h/x/../admin": "400", "GET h/admin/docs/%252e%252e/x": "400", "GET h/%2561dmin": "400", "HEAD h/data": "read",
      "get h/data": "400", "GET h/ids/%0A": "ids", "GET h/IDS/1": "400", "GET h//failed": "400", "GET h/admin/docs/a%2Fb/": "docs",
      "GET h/Other//x;y": "open", "POST h/data": "open",
    ])
  }

  @Test func anOpenPatternTakesOnlyWhatItWasWrittenFor() throws {
    try Served([group("all", prefix("/")) { $0.needsKey = true }, group("css", pattern(".*[.]css")), group("files", pattern("/files/.*"))])
      .expect(["GET h/a.css": "css", "GET h/secret;.css": "400", "GET h/secret%3F.css": "400", "GET h/files/": "files"])
  }

  @Test func aPreflightBelongsToTheAnnouncedRequest() throws {
    try Served([group("root", prefix("/")), group("put", prefix("/", method: "PUT")) { $0.options.cors = .init() }]).expect([
      "OPTIONS h/ origin:o access-control-request-method:PUT": "put", "OPTIONS h/ access-control-request-method:PUT": "root",
    ])
  }

  @Test func anErrorStaysInItsGroup() throws {
    let served = try Served([
      group("good", prefix("/")), group("slow", pattern("/s/(a+)+[bc]")), group("syntax", pattern("(")),
      group("host", prefix("/host")) { $0.host = "a\r\nb" }, group("auth", prefix("/auth")) { $0.authorizer = .init(name: "missing") },
      group("framing", prefix("/framing")) { $0.options.requestHeaders.remove = ["Content-Length"] },
      group("retry", prefix("/retry")) { $0.options.forwarding.retry = .init(retries: 1, statuses: [200]) },
      group("status", prefix("/status")) { $0.target = .relocation(.init(status: 200)) },
    ])
    let valid: [String] = served.application.groupErrors.filter(\.value.isEmpty).keys.sorted()
    #expect(valid == ["good", "slow"])
    try served.expect([
      "GET h/": "good", "GET h/host": "500", "GET h/auth": "500", "GET h/framing": "500", "GET h/retry": "500", "GET h/status": "500",
      "GET h/s/aab": "slow", "GET h/s/\(String(repeating: "a", count: 60))": "400",
    ])
  }

  @Test func changesCompileOnlyTheirGroupsAndLeaveOlderSnapshotsAlone() throws {
    var (served, paths, random) = (try Served([]), [String: String](), SeededRandom(seed: 1))
    func routes(_ served: Served) throws -> [String] { try (0..<6).map { try served.route("GET h/\($0)") } }
    for _ in 0..<200 {
      let (name, gone, path) = ("g\(random.next() % 12)", "g\(random.next() % 12)", "/\(random.next() % 6)")
      let (old, before) = (served, try routes(served))
      paths[gone] = nil
      paths[name] = path
      served.change(set: [group(name, prefix(path))], removed: [gone])
      let wanted: [String] = (0..<6).map { number in paths.filter { $0.value == "/\(number)" }.keys.min() ?? "404" }
      let found: [[String]] = [try routes(served), try routes(old), Array(served.application.groupErrors.keys)]
      #expect(found == [wanted, before, [name]])
    }
    served.change(removed: Array(paths.keys))
    #expect(served.application.routes.groups.index.entries.isEmpty)
    #expect(served.application.routes.records.count <= 12)
  }
}
