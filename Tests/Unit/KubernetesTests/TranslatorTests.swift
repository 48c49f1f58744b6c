import APIModel
import Foundation
import Runtime
import Testing

@testable import Kubernetes

@Suite struct TranslatorTests {
  static let vectors: JSONValue = {
    let folder = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent().deletingLastPathComponent()
    return try! TranslatedCluster.json(String(contentsOf: folder.appending(path: "Vectors/kubernetes/translation.yaml"), encoding: .utf8))
  }()
  static let base: [ObjectChange] = TranslatedCluster.objects(vectors[at: "base"]).map(ObjectChange.init)

  let cluster = TranslatedCluster()

  init() { cluster.apply(Self.base) }

  @Test(arguments: vectors[at: "cases"].members.map(\.name)) func translates(_ name: String) {
    let given = Self.vectors[at: "cases"][at: name]
    cluster.apply(TranslatedCluster.objects(given.omitting(["has", "lacks"])).map(ObjectChange.init))
    let summary = cluster.summary.joined(separator: "\n")
    func lines(_ list: String) -> [Substring] { (given[text: list] ?? "").split(separator: "\n") }
    let wrong = lines("has").filter { !summary.contains($0) } + lines("lacks").filter { summary.contains($0) }
    #expect(wrong.isEmpty, "\(summary)")
  }

  /// The cases give many versions of the same few objects.
  @Test(arguments: 1...6) func changesInAnyOrderEqualATranslationFromScratch(_ seed: UInt64) throws {
    let cases = Self.vectors[at: "cases"].members.map { TranslatedCluster.objects($0.value.omitting(["has", "lacks"])) }
    var draws: UInt64 = seed << 32
    func pick<Element>(_ elements: [Element]) -> Element {
      draws += 1
      return elements[Int(StableHash.avalanche(draws) % UInt64(elements.count))]
    }
    for step in 0..<60 {
      var changes: [ObjectChange] = pick(cases).map(ObjectChange.init) + (step % 4 == 0 ? Self.base : [])
      changes += (0..<3).map { _ in ObjectChange(removing: pick(cluster.objects.keys.sorted())) }
      while !changes.isEmpty {
        cluster.apply((0..<min(changes.count, pick([1, 1, 4]))).map { _ in changes.remove(at: pick(Array(changes.indices))) })
      }
      let fresh = TranslatedCluster()
      fresh.apply(cluster.objects.values.map(ObjectChange.init))
      let isEqual = cluster.state(statusesOf: fresh) == fresh.state(statusesOf: fresh)
      try #require(isEqual, "step \(step): \(Set(cluster.summary).symmetricDifference(fresh.summary).sorted())")
    }
    cluster.apply(cluster.objects.keys.map(ObjectChange.init(removing:)))
    #expect(cluster.summary.isEmpty && cluster.translator.context.isEmpty)
  }

  @Test func aChangeRunsOnlyTheTasksThatItConcerns() throws {
    func route(_ number: Int) -> String {
      "HTTPRoute shop/r\(number): {parentRefs: [{name: public}], hostnames: [a.test], rules: [{backendRefs: [{name: web, port: 80}]}]}\n"
    }
    func policy(_ audience: String) -> String {
      "TidegatePolicy shop/p: {targetRefs: [{name: public}], authorizer: {type: jwt, issuer: 'https://i.test', audience: [\(audience)]}}"
    }
    try cluster.apply((1...100).map(route).joined() + policy("old"))
    for change in [route(0), policy("new"), "EndpointSlice shop/web-1: {}"] {
      let before = cluster.translator.context.runs
      let delta = try cluster.apply(change)
      let (runs, entries) = (cluster.translator.context.runs - before, delta.routes.count + delta.upstreams.count + delta.authorizers.count)
      #expect(runs <= 3 && entries == 1 && delta.listeners.isEmpty, "\(change)")
    }
  }

  @Test func aRouteWithTooManyCombinationsIsRefused() throws {
    func list(_ count: Int, _ element: (Int) -> String) -> String { "[" + (1...count).map(element).joined(separator: ", ") + "]" }
    let listeners = list(17) { "{name: l\($0), port: \($0), protocol: HTTP}" }
    let (hosts, matches) = (list(16) { "h\($0).test" }, list(128) { "{path: {value: /\($0)}}" })
    try cluster.apply("Gateway shop/public: {gatewayClassName: ours, listeners: \(listeners)}")
    let delta = try cluster.apply("HTTPRoute shop/big: {parentRefs: [{name: public}], hostnames: \(hosts), rules: [{matches: \(matches)}]}")
    #expect(delta.isEmpty && cluster.summary.joined().contains("big at public: Accepted False UnsupportedValue"))
  }

  @Test func anAllocatedPortNeverMoves() throws {
    let (first, second) = (service("public"), service("second"))
    try cluster.apply("Gateway shop/second 2001: {gatewayClassName: ours, listeners: [{name: http, port: 80, protocol: HTTP}]}")
    let allocated = cluster.services
    #expect(allocated[first]?.ports[0].targetPort == 80 && allocated[second]!.ports[0].targetPort >= 20_000)

    cluster.apply([ObjectChange(TranslatedCluster.stored(allocated[first]!, second))])
    #expect(cluster.services == allocated, "an edited Service must not take another Gateway's port")

    cluster.apply([ObjectChange(removing: ObjectKey(.gateway, namespace: "shop", name: "public"))])
    let restarted = TranslatedCluster(ports: 100...200)
    restarted.apply(cluster.objects.values.map(ObjectChange.init))
    #expect(restarted.services == [second: allocated[second]!])
  }

  @Test func portsThatCannotBeBoundAreSkippedUntilNoneIsLeft() throws {
    let small = TranslatedCluster(ports: 100...101, busy: [80, 100])
    small.apply(Self.base)
    try small.apply("Gateway shop/second: {gatewayClassName: ours, listeners: [{name: http, port: 80, protocol: HTTP}]}")
    #expect(small.summary.contains("Service shop/public-tidegate: 80 to 101"))
    #expect(small.summary.joined().contains("Gateway shop/second at http: Accepted False PortUnavailable no port is free"))
  }

  @Test func errorsOfTheNodeAreInTheStatusWhileTheyLast() {
    let before = cluster.summary
    cluster.translator.report([.listener(80): "in use", .routes("httproute/shop/cart"): "too deep"])
    #expect(cluster.apply([]).isEmpty)
    #expect(cluster.summary.contains("Gateway shop/public at http: Accepted False PortUnavailable in use"))
    #expect(cluster.summary.joined().contains("too deep"))
    cluster.translator.report([.listener(80): nil, .routes("httproute/shop/cart"): nil])
    cluster.apply([])
    #expect(cluster.summary == before)
  }

  private func service(_ gateway: String) -> ObjectKey { ObjectKey(.service, namespace: "shop", name: "\(gateway)-tidegate") }
}
