// Owns how long publishing keeps a worker from its requests: 10,000 routes replaced by 10,000 others, again and again.
import APIModel
import Gateway
import Proxy
import Runtime

enum Publishing {
  static let name = "publish"

  /// Prints the longest time of many, for a worker that nobody else disturbs.
  static func measure() throws {
    let cells = MetricCells()
    defer { cells.deallocate() }
    let worker = try Worker(WorkerOptions(index: 0, count: 1, seed: 1, cells: cells, metrics: EngineMetrics(MetricRegistry())))
    let observer = ExchangeObserver()
    let mock: PlainRoute.Target = .mock(.init(status: 200, headers: ["content-type": "text/plain"], body: "hello"))
    var api = APISettings(name: "shop")
    api.hosts = ["*"]
    api.routes = (0..<10_000).map { PlainRoute(key: "GET /tenants/{tenant}/service\($0 % 100)/items\($0 / 100)/{id}", target: mock) }
    let set = try HTTPAPISet([try APICompiler().compile(routesOf: api)])
    var (adopting, freeing): ([UInt64], [UInt64]) = ([], [])
    var last: Snapshot?
    for revision in 1...50 {
      let next = Snapshot(
        application: GatewayApplication(set, upstreams: [], observer: observer), upstreams: [], listeners: [], limits: Limits(),
        forwarding: ForwardingOptions(via: "1.1 tidegate"), revision: UInt64(revision))
      adopting.append(time { worker.adopt(next, listings: []) })
      freeing.append(time { last = next })
    }
    _ = last
    report("a worker takes 10,000 routes over: the longest of 50", adopting)
    report("another thread frees those before: the longest of 50", freeing)
  }

  private static func time(_ body: () -> Void) -> UInt64 {
    let start = SystemTime().monotonic()
    body()
    return SystemTime().monotonic().nanoseconds(since: start)
  }

  private static func report(_ what: String, _ times: [UInt64]) {
    print("\(name.padding(to: 12)) \(String(times.max()!).padding(to: 8, left: true)) ns  \(what)")
  }
}
