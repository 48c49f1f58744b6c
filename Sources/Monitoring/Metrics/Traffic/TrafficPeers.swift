// Sends queries and counts to the other nodes' recorders, in a form that each node's release can read.
import Dispatch
import Gateway
import Telemetry

struct TrafficPeers: Sendable {
  /// Marks a query from a node that can read the series of functions. Release 0.1.0 answers it with 400 and is asked again without.
  static let functionsPrefix: String = "functions "
  /// How many nodes each one keeps minutes for, besides itself.
  static let wardsMax: Int = 2
  private static let answerBytesMax: Int = 64 << 20
  private static let second: UInt64 = 1_000_000_000

  let cache: CacheService

  /// The other live nodes in the order of their numbers, starting after this one and wrapping around.
  var others: [CacheMember] {
    guard let me = cache.placement?.me else { return [] }
    return cache.peerNodes.sorted { $0.node &- me < $1.node &- me }
  }

  /// Those of `others` that have not announced a drain.
  var staying: [CacheMember] {
    let leaving: [UInt64] = cache.placement?.leaving.map(\.node) ?? []
    return others.filter { !leaving.contains($0.node) }
  }

  /// - Parameter completion: called once, on any thread, with nil if the node did not respond in time.
  func ask(_ node: CacheMember, _ question: TrafficQuestion, _ completion: @escaping @Sendable (TrafficAnswer?) -> Void) {
    switch question {
    case .changes, .series: ask(node, question.text, withFunctions: true, seconds: 1, completion)
    case .minutes, .held: ask(node, question.text, withFunctions: false, seconds: 1, completion)
    case .sums, .hours: ask(node, question.text, withFunctions: false, seconds: 5, completion)
    }
  }

  /// Gives this node's latest minutes to the nodes that keep its copies, and waits for them for at most a second.
  func sendLast(_ last: TrafficAnswer) {
    if last.minutes.isEmpty { return }
    let group = DispatchGroup()
    for keeper in staying.prefix(TrafficPeers.wardsMax) {
      group.enter()
      send(last.bytes, to: keeper, seconds: 1) { status in
        guard status == 400 else { return group.leave() }
        send(last.withoutFunctions.bytes, to: keeper, seconds: 1) { _ in group.leave() }
      }
    }
    _ = group.wait(timeout: .now() + .seconds(1))
  }

  /// - Parameter completion: called once, on any thread, with the response's status.
  func send(_ body: [UInt8], to node: CacheMember, seconds: UInt64, _ completion: @escaping @Sendable (Int?) -> Void) {
    cache.ask(node, .lastTraffic, about: "", body: body, bytesMax: 4096, within: seconds * TrafficPeers.second) { completion($0?.status) }
  }

  private func ask(
    _ node: CacheMember, _ text: String, withFunctions: Bool, seconds: UInt64, _ completion: @escaping @Sendable (TrafficAnswer?) -> Void
  ) {
    let about: String = (withFunctions ? TrafficPeers.functionsPrefix : "") + text
    cache.ask(node, .traffic, about: about, bytesMax: TrafficPeers.answerBytesMax, within: seconds * TrafficPeers.second) { response in
      if withFunctions, response?.status == 400 { return ask(node, text, withFunctions: false, seconds: seconds, completion) }
      completion(response.flatMap { $0.status == 200 ? try? TrafficAnswer($0.body) : nil })
    }
  }
}
