// The admin API's responses about deployments and reloads, and their metrics.
import Proxy
import Runtime

/// The deployments that a node knows of.
public struct DeploymentView: Sendable {
  public struct Revision: Sendable {
    /// In hexadecimal digits. Nil if the API was withdrawn.
    public let digest: String?
    /// When it was deployed, since 1970.
    public let milliseconds: UInt64
    public let node: String

    public init(digest: String?, milliseconds: UInt64, node: String) {
      (self.digest, self.milliseconds, self.node) = (digest, milliseconds, node)
    }

    var shortDigest: String { digest.map { String($0.prefix(12)) } ?? "withdrawn" }
    var time: String { WallTime(nanoseconds: milliseconds &* 1_000_000).rfc3339 }
  }

  /// Whether one node serves the active revision of an API.
  public struct Standing: Sendable {
    public enum State: String, Sendable { case applied, awaited, refused, unknown }

    public let node: String
    public var state: State = .unknown
    /// The digest of the revision that the node serves.
    public var served: String?
    /// Why the node refused the active revision.
    var reason: String?

    public init(node: String, state: State = .unknown, served: String? = nil, reason: String? = nil) {
      (self.node, self.state, self.served, self.reason) = (node, state, served, reason)
    }
  }

  public struct API: Sendable {
    /// A stage of the management API has the `id` `API/STAGE`.
    public let id: String
    public let name: String
    public let active: Revision
    /// The latest first.
    public var history: [Revision] = []
    /// The stages that this node serves.
    public let stages: [String]
    /// Where clients reach those stages.
    public var urls: [String] = []
    /// Where it is defined. Nil if this node does not serve it.
    public var origin: String?
    public var nodes: [Standing] = []

    public init(
      id: String, name: String, active: Revision, history: [Revision] = [], stages: [String], urls: [String] = [], origin: String? = nil,
      nodes: [Standing] = []
    ) {
      (self.id, self.name, self.active, self.history) = (id, name, active, history)
      (self.stages, self.urls, self.origin, self.nodes) = (stages, urls, origin, nodes)
    }

    public var apiID: String { String(id.prefix { $0 != "/" }) }
  }

  public var apis: [API] = []
  /// Why the deployments would not survive a restart.
  public var fault: String?

  public init(apis: [API] = [], fault: String? = nil) {
    (self.apis, self.fault) = (apis, fault)
  }
}

/// The values of the deployment metrics.
public struct DeploymentCounts: Sendable {
  public var applied: UInt64 = 0
  public var refused: UInt64 = 0
  public var fetched: UInt64 = 0
  public var fetchesFailed: UInt64 = 0
  /// APIs whose active revision this node cannot serve.
  var behind: Int = 0
  var isStored: Bool = true

  public init(
    applied: UInt64 = 0, refused: UInt64 = 0, fetched: UInt64 = 0, fetchesFailed: UInt64 = 0, behind: Int = 0, isStored: Bool = true
  ) {
    (self.applied, self.refused, self.fetched, self.fetchesFailed) = (applied, refused, fetched, fetchesFailed)
    (self.behind, self.isStored) = (behind, isStored)
  }
}

enum DeploymentViews {
  // MARK: GET /deployments

  static func deployments(_ view: DeploymentView, _ format: AdminFormat) -> LocalResponse {
    if format == .json { return AdminViews.response(json(view)) }
    let rows: [[String]] = view.apis.map { api in
      [
        api.name, api.apiID, api.active.shortDigest, api.active.time, api.active.node, api.stages.joined(separator: ","),
        api.nodes.map { "\($0.node): \($0.state.rawValue)" }.joined(separator: ", "), api.urls.joined(separator: " "),
      ]
    }
    let reasons: [String] = view.apis.flatMap { api in
      api.nodes.filter { $0.state == .refused }.map { TerminalText.singleLine("\($0.node) refuses \(api.name): \($0.reason ?? "")") + "\n" }
    }
    let table: String = ClusterViews.table([["API", "ID", "REVISION", "SINCE", "BY", "STAGES", "NODES", "URL"]] + rows)
    return LocalResponse(text: table + (reasons.isEmpty ? "" : "\n" + reasons.joined()))
  }

  static func json(_ view: DeploymentView) -> JSONValue {
    ["deployments": .array(view.apis.map(api)), "kept_on_disk": .bool(view.fault == nil), "reason": text(view.fault)]
  }

  private static func api(_ api: DeploymentView.API) -> JSONValue {
    let nodes: [JSONMember] = api.nodes.map {
      JSONMember($0.node, ["state": .string($0.state.rawValue), "revision": text($0.served), "reason": text($0.reason)])
    }
    let history: [JSONValue] = api.history.map { ["revision": text($0.digest), "deployed_at": .string($0.time), "by": .string($0.node)] }
    return [
      "api": .string(api.name), "id": .string(api.apiID), "revision": text(api.active.digest), "deployed_at": .string(api.active.time),
      "by": .string(api.active.node), "stages": ChangeViews.list(api.stages), "nodes": .object(nodes), "history": .array(history),
      "urls": ChangeViews.list(api.urls), "origin": text(api.origin),
    ]
  }

  private static func text(_ value: String?) -> JSONValue { value.map { .string($0) } ?? .null }

  // MARK: POST /reload

  static func members(_ report: DeploymentReport) -> [JSONMember] {
    let apis = report.apis.map { api in
      JSONValue.object([
        JSONMember("api", .string(api.name)), JSONMember("id", .string(api.id)), JSONMember("outcome", .string(api.outcome.rawValue)),
        JSONMember("revision", api.revision.map { .string($0) } ?? .null), JSONMember("by", .string(api.node)),
        JSONMember("reason", api.reason.map { .string($0) } ?? .null), JSONMember("overtaken", .bool(api.isOvertaken)),
      ])
    }
    let refused = report.refused.map { refusal in
      JSONValue.object([
        JSONMember("node", .string(refusal.node)), JSONMember("api", .string(refusal.api)), JSONMember("reason", .string(refusal.reason)),
      ])
    }
    return [
      JSONMember("deployments", .array(apis)), JSONMember("applied", .array(report.applied.map { .string($0) })),
      JSONMember("awaited", .array(report.awaited.map { .string($0) })), JSONMember("refused", .array(refused)),
    ]
  }

  // MARK: metrics

  static func families(_ counts: DeploymentCounts) -> [MetricFamily] {
    func counter(_ name: String, _ help: String, _ series: [(labels: MetricLabels, value: UInt64)]) -> MetricFamily {
      MetricFamily(
        name: name, help: help, kind: .counter, series: series.map { MetricSeries(labels: $0.labels, value: .counter($0.value)) })
    }
    return [
      counter(
        "tidegate_deployments_applied_total", "Times this node switched an API to another revision or withdrew it.",
        [(.none, counts.applied)]),
      counter(
        "tidegate_deployments_refused_total", "Revisions deployed elsewhere that this node could not serve.",
        [(.none, counts.refused)]),
      gauge(
        "tidegate_deployments_behind", "APIs left at an older revision because this node cannot serve the deployed one.",
        counts.behind),
      counter(
        "tidegate_deployment_fetches_total", "Revisions requested from other nodes.",
        [(["result": "ok"], counts.fetched), (["result": "failed"], counts.fetchesFailed)]),
      gauge(
        "tidegate_deployments_kept", "1 if deployments would survive a restart of this node, otherwise 0.", counts.isStored ? 1 : 0),
    ]
  }
}
