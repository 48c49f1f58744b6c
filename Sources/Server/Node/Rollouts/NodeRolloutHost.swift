// Gives rollouts the call counts of all nodes, and runs their hooks on this one.
import APIModel
import AWSWire
import Catalog
import ControlPlane
import Dispatch
import Functions
import Gateway
import Proxy
import Runtime

struct NodeRolloutHost: RolloutHost {
  /// The subject of `TIDEGATE-RECORDS` on the peer link.
  static let peerRequest: String = "version-calls"
  private static let timeoutNanoseconds: UInt64 = 2_000_000_000
  private static let responseBytesMax: Int = 1 << 20

  let registry: FunctionRegistry
  let cache: CacheService

  /// A node that does not respond goes on counting, and is included when it responds again.
  func counts(of versions: [NewVersion]) -> [String: [String: CallCount]] {
    if versions.isEmpty { return [:] }
    let request: [UInt8] = JSONValue.array(versions.map { JSONValue(strings: [$0.rollout, $0.function, $0.number]) }).serialized()
    let responses: Locked<[[UInt8]]> = Locked([respond(to: request).body])
    let pending: DispatchGroup = DispatchGroup()
    for peer in cache.peerNodes {
      pending.enter()
      cache.ask(peer, .records, about: Self.peerRequest, body: request, bytesMax: Self.responseBytesMax, within: Self.timeoutNanoseconds) {
        if let response = $0, response.status == 200 { responses.withLock { $0.append(response.body) } }
        pending.leave()
      }
    }
    _ = pending.wait(timeout: .now() + .nanoseconds(Int(Self.timeoutNanoseconds)))
    var counts: [String: [String: CallCount]] = [:]
    for rollout in responses.withLock({ $0 }).flatMap({ (try? JSONValue.parse($0))?.members ?? [] }) {
      counts[rollout.name, default: [:]][rollout.value[text: "counter"] ?? ""] = CallCount(json: rollout.value)
    }
    return counts
  }

  /// This node's counts.
  func respond(to request: [UInt8]) -> LocalResponse {
    let versions: [[String]] = ((try? JSONValue.parse(request))?.elements ?? []).map(\.strings).filter { $0.count == 3 }
    let counts: [JSONMember] = versions.map { parts in
      let counter: VersionCalls.Counter = registry.versionCalls.read(rollout: parts[0], function: parts[1], version: parts[2])
      return JSONMember(parts[0], CallCount(calls: counter.calls, errors: counter.errors).json.merging(["counter": .string(counter.id)]))
    }
    return LocalResponse(status: 200, body: JSONValue.object(counts).serialized())
  }

  func run(hook: String, _ request: FunctionRequest, services: HookServices, completion: @escaping @Sendable (FunctionEvent) -> Void) {
    DispatchQueue(label: "rollout-hook").async {
      do {
        let events: [FunctionEvent] = try HookEndpoint.serving(services) { address in
          let variables: [String: String] = ["AWS_ENDPOINT_URL_CODEDEPLOY": address, "AWS_ENDPOINT_URL_LAMBDA": address]
          return registry.invokeAndWait(FunctionID(hook, from: .awsAPI), request, adding: variables)
        }
        completion(events.last ?? .rejected(.unavailable(reason: "the call had no result")))
      } catch { completion(.rejected(.unavailable(reason: "\(error)"))) }
    }
  }
}
