// How the admin listener shows the stages of the management API among the deployments, and the conflicts that release 0.2.0 has left.
import Admin
import ControlPlane
import Dispatch
import Events
import Gateway
import Gossip
import Proxy
import Runtime

extension DeploymentView {
  /// Adds a row for each managed stage, and the addresses of all rows.
  func adding(_ managed: ManagedAPIs, stages: JSONValue, scope: AccountScope?) -> DeploymentView {
    let served: [String: [JSONValue]] = Dictionary(grouping: stages[at: "stages"].elements) { $0[text: "api_id"] ?? "" }
    var view: DeploymentView = self
    for source in managed.stages {
      guard let stage = source.managed else { continue }
      let name: String = served[stage.apiID]?.first?[text: "api"] ?? stage.apiID
      let active = Revision(digest: source.digest.description, milliseconds: stage.stamp.milliseconds, node: stage.stamp.nodeName)
      let stageName: String = String(source.id.dropFirst(stage.apiID.count + 1))
      view.apis.append(API(id: source.id, name: name, active: active, stages: [stageName]))
    }
    for (index, api) in view.apis.enumerated() {
      view.apis[index].origin = served[api.apiID]?.first?[text: "origin"]
      guard let scope else { continue }
      let own: [JSONValue] = (served[api.apiID] ?? []).filter { api.stages.contains($0[text: "stage"] ?? "") }
      view.apis[index].urls = own.compactMap { stage in
        // The first is the API's own host, unless the API has closed that.
        guard let url = stage[at: "urls"].strings.first(where: { !$0.hasPrefix("*") }) else { return nil }
        let host: Substring = url.prefix { $0 != "/" }
        return scope.address(host: String(host), isWebSocket: stage[text: "protocol"] == "websocket") + url.dropFirst(host.count)
      }
    }
    return view
  }
}

extension ControlPlaneNode {
  private static let conflictsShownMax: Int = 1_000
  private static let linesShownMax: Int = 20

  static func shortened(_ lines: [String]) -> [String] {
    lines.prefix(linesShownMax) + (lines.count > linesShownMax ? ["and \(lines.count - linesShownMax) more of this kind"] : [])
  }

  var problems: [NodeProblem] {
    let count: Int = store.count(prefix: RecordConflict.prefix)
    var failures: [NodeProblem] = lifecycle.problems.map { problem in
      let kind: NodeProblem.Kind =
        switch problem.kind {
        case .writeFailed: .writeFailed
        case .noLeader: .noLeader
        case .separateCluster: .separateCluster
        case .outdatedPeer: .outdatedPeer
        case .incomplete: .notServed
        }
      return NodeProblem(kind: kind, message: problem.message)
    }
    if let codeProblem { failures.append(NodeProblem(kind: .writeFailed, message: codeProblem)) }
    let stalled: [String] = managed.progress.failure.map { ["changes through the management APIs are not applied: \($0)"] } ?? []
    let unserved: [String] = stalled + gatewayHost.refusedDeployments + firewall.problems + (keys.review?.problems ?? [])
    failures += ControlPlaneNode.shortened(unserved).map { NodeProblem(kind: .notServed, message: $0) }
    let stalledSources: [String] = sources.statuses().values.compactMap(\.stallMessage).sorted()
    failures += ControlPlaneNode.shortened(stalledSources).map { NodeProblem(kind: .stalledSource, message: $0) }
    guard count > 0 else { return failures }
    let message: String = "\(count) change\(count == 1 ? "" : "s") that release 0.2.0 stored lost against others; see GET /conflicts"
    return failures + [NodeProblem(kind: .conflict, message: message)]
  }

  /// `GET /conflicts` and `DELETE /conflicts/ID`. They need a deployer's signature, because records hold secrets.
  struct Conflicts: ControlService {
    let next: any ControlService

    func handle(_ call: ControlCall) throws -> LocalResponse {
      guard call.segments.first == "conflicts" else { return try next.handle(call) }
      let conflicts: [RecordConflict] = call.store.keys(prefix: RecordConflict.prefix).map(RecordConflict.init)
      if call.request.method == "GET" && call.segments.count == 1 {
        return .control(["conflicts": .array(try conflicts.prefix(conflictsShownMax).compactMap { try summary($0, in: call.store) })])
      }
      guard call.segments.count == 2, let conflict = conflicts.first(where: { $0.shortID == call.segments[1] }) else {
        throw ControlError.notFound("There is no such conflict")
      }
      guard call.request.method == "DELETE" else {
        return LocalResponse(
          status: 200, fields: [("Content-Type", "application/octet-stream")], body: try call.store.bytes(conflict.id) ?? [])
      }
      call.operation = "DeleteConflict"
      try call.change(conflict.id) { $0.delete(conflict.id) }
      return LocalResponse(status: 204)
    }

    private func summary(_ conflict: RecordConflict, in store: RecordStore) throws -> JSONValue? {
      guard let stamp = try store.stamp(conflict.id) else { return Optional<JSONValue>.none }
      return [
        "id": .string(conflict.shortID), "record": .string(conflict.key), "written_by": .string(stamp.nodeName),
        "written_at": .string(stamp.time.rfc3339),
      ]
    }
  }
}
