// The admin API's responses about rate limits and quotas, including the clients that are being rejected.
import Gateway
import Proxy
import Runtime

/// Limits as the admin endpoint shows them.
public struct LimitsView: Sendable {
  /// What became of requests, by the words of `tidegate_limited_requests_total`.
  public var results: [(name: String, count: UInt64)]
  /// Who was refused lately by this node, most often first, and what is left of their limits over all nodes.
  public var refused: [(record: LimitedKeys.Record, remaining: UInt32?)]

  public init(results: [(name: String, count: UInt64)] = [], refused: [(record: LimitedKeys.Record, remaining: UInt32?)] = []) {
    self.results = results
    self.refused = refused
  }
}

public enum LimitViews {
  /// How many of those who are refused are shown.
  public static let refusedMax = 50

  static func limits(_ view: LimitsView) -> JSONValue {
    let refused = view.refused.map { record, remaining in
      JSONValue.object([
        JSONMember("limit", .string(record.name)), JSONMember("of", .string(record.scope)), JSONMember("client", .string(record.subject)),
        JSONMember("refused", JSONValue(record.refused)), JSONMember("per_second", JSONValue(perSecond(record))),
        JSONMember("remaining", remaining.map { JSONValue($0) } ?? .null),
        JSONMember("since", .string(date(record.first))), JSONMember("last", .string(date(record.last))),
      ])
    }
    return .object([
      JSONMember("requests", .object(view.results.map { JSONMember($0.name, JSONValue($0.count)) })),
      JSONMember("refused_lately", .array(refused)),
    ])
  }

  /// Refusals a second, from the first to the last, to a tenth.
  private static func perSecond(_ record: LimitedKeys.Record) -> Double {
    let seconds = max(Double(record.last &- record.first) / 1e9, 1)
    return (Double(record.refused) / seconds * 10).rounded() / 10
  }

  /// What all nodes have refused, together: `nodes` of a `scope=cluster`, summed up.
  static func together(_ nodes: [JSONValue]) -> [JSONMember] {
    var requests: [(name: String, count: UInt64)] = []
    var places: [String: Int] = [:]
    var refused: [(record: JSONValue, refused: UInt64, perSecond: Double)] = []
    for node in nodes {
      for member in node["requests"]?.objectValue ?? [] {
        let count = member.value.doubleValue.flatMap(UInt64.init(exactly:)) ?? 0
        if let at = requests.firstIndex(where: { $0.name == member.name }) {
          requests[at].count &+= count
        } else {
          requests.append((member.name, count))
        }
      }
      for record in node["refused_lately"]?.arrayValue ?? [] {
        let name = ["limit", "of", "client"].map { record[$0]?.stringValue ?? "" }.joined(separator: "\n")
        let count = record["refused"]?.doubleValue.flatMap(UInt64.init(exactly:)) ?? 0
        let rate = record["per_second"]?.doubleValue ?? 0
        if let at = places[name] {
          refused[at].refused &+= count
          refused[at].perSecond += rate
        } else {
          places[name] = refused.count
          refused.append((record, count, rate))
        }
      }
    }
    let top = refused.sorted { $0.refused > $1.refused }.prefix(refusedMax).map { each in
      JSONValue.object(
        ["limit", "of", "client"].map { JSONMember($0, each.record[$0] ?? .null) } + [
          JSONMember("refused", JSONValue(each.refused)), JSONMember("per_second", JSONValue((each.perSecond * 10).rounded() / 10)),
          JSONMember("remaining", each.record["remaining"] ?? .null),
        ])
    }
    return [
      JSONMember("requests", .object(requests.map { JSONMember($0.name, JSONValue($0.count)) })), JSONMember("refused_lately", .array(top)),
    ]
  }

  // MARK: quotas

  static func usage(_ keys: [KeyUsage]) -> JSONValue { .object([JSONMember("keys", .array(keys.map(usage)))]) }

  private static func usage(_ key: KeyUsage) -> JSONValue {
    .object([
      JSONMember("key", .string(key.quota.apiKey)), JSONMember("plan", .string(key.quota.plan)),
      JSONMember("period", .string(key.quota.period.unit.rawValue)), JSONMember("limit", JSONValue(key.quota.limit)),
      JSONMember("added", JSONValue(key.added)), JSONMember("used", JSONValue(key.used)), JSONMember("remaining", JSONValue(key.left)),
      JSONMember("reset", .string(key.reset.rfc3339)), JSONMember("used_before", key.usedBefore.map { JSONValue($0) } ?? .null),
    ])
  }

  /// Carries `POST /usage/extend` out.
  static func extend(_ request: LocalRequest, _ source: any AdminSource) -> AdminApplication.Answer {
    guard let body = try? JSONValue.parse(request.body), let members = body.objectValue, body.duplicateName == nil,
      members.allSatisfy({ ["key", "plan", "add"].contains($0.name) }), let key = body["key"]?.stringValue,
      let plan = body["plan"]?.stringValue, let units = body["add"]?.doubleValue.flatMap(UInt64.init(exactly:)),
      (1...1_000_000_000_000).contains(units)
    else { return .now(.message(400, "The body is a JSON object such as {\"key\":\"acme\",\"plan\":\"gold\",\"add\":1000}.")) }
    guard let usage = source.addUsage(units, key: key, plan: plan) else {
      return .now(.message(404, "The plan \(Shown.text(plan)) has no quota for a key \(Shown.text(key))."))
    }
    return .later { tell in source.confirmUsage(of: usage.quota) { tell(ChangeViews.response(self.usage(usage), $0)) } }
  }

  private static func date(_ nanoseconds: UInt64) -> String { WallTime(nanoseconds: nanoseconds).rfc3339 }
}
