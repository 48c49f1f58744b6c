// Formats whether a change is durable, which nodes have applied it, and a node's problems.
import Proxy
import Runtime

public enum ChangeViews {
  /// Insufficient Storage: the change is in effect, but no node has stored it.
  static let notDurableStatus: Int = 507

  /// The response to a change of keys or quotas.
  static func response(_ result: JSONValue, _ receipt: ChangeReceipt, warnings: [String] = []) -> LocalResponse {
    let message = receipt.isDurable ? [] : receipt.warnings.prefix(1).map { JSONMember("message", .string($0)) }
    let nodes = [JSONMember("applied", list(receipt.applied)), JSONMember("awaited", list(receipt.awaited))]
    let rest = members(receipt) + [JSONMember("warnings", list(receipt.warnings + warnings))]
    return AdminViews.response(
      .object(message + (result.objectValue ?? []) + nodes + rest), status: receipt.isDurable ? 200 : notDurableStatus)
  }

  static func members(_ receipt: ChangeReceipt) -> [JSONMember] {
    [JSONMember("unreached", list(receipt.unreached)), JSONMember("durable", .bool(receipt.isDurable))]
  }

  static func list(_ texts: [String]) -> JSONValue { .array(texts.map { .string($0) }) }

  static func problems(_ problems: [NodeProblem]) -> JSONValue {
    .array(problems.map { ["kind": .string($0.kind.rawValue), "message": .string($0.message)] })
  }

  /// One line for each problem in the nodes' `/overview`.
  public static func problemLines(_ nodes: [(name: String, view: JSONValue?)]) -> [String] {
    nodes.flatMap { name, view in (view?["problems"]?.arrayValue ?? []).map { "\(name): \($0["message"]?.stringValue ?? "")" } }
  }

  /// One line for each warning. Unlike a problem, it does not make a node unhealthy.
  public static func warningLines(_ nodes: [(name: String, view: JSONValue?)]) -> [String] {
    nodes.flatMap { name, view in (view?["warnings"]?.arrayValue ?? []).map { "\(name): warning: \($0.stringValue ?? "")" } }
  }

  static func family(_ problems: [NodeProblem]) -> MetricFamily {
    MetricFamily(
      name: "tidegate_problems",
      help:
        "Failed writes, loss of the cluster, outdated peers, conflicting changes, records that are not served, and stalled sources.",
      kind: .gauge(.sum),
      series: NodeProblem.Kind.allCases.map { kind in
        MetricSeries(labels: ["kind": kind.rawValue], value: .gauge(Int64(problems.count { $0.kind == kind })))
      })
  }
}
