// Builds the admin API's view of deployments from this node's ledger and from what the nodes report that they serve.
import APIModel
import Admin
import Gateway
import Runtime

extension DeploymentView {
  /// - Parameter stages: the stages that this node serves, by API.
  init(_ ledger: DeploymentLedger, stages: [String: [String]]) {
    self.init()
    for id in ledger.ids {
      guard let active = ledger[id].ruling else { continue }
      let revision = Revision(digest: active.digest?.description, milliseconds: active.milliseconds, node: active.deployment.node)
      let history: [Revision] = ledger[id].history.map {
        Revision(digest: $0.digest.description, milliseconds: $0.milliseconds, node: $0.node)
      }
      apis.append(API(id: id, name: active.deployment.api, active: revision, history: history, stages: stages[id] ?? []))
    }
  }

  /// - Parameter mask: for the reasons of refusals, which quote documents.
  func adding(_ standings: [(node: String, standing: DeploymentStanding?)], mask: SecretMask) -> DeploymentView {
    var view: DeploymentView = self
    for (index, api) in apis.enumerated() {
      let expected: [String: RevisionDigest?] = [api.id: api.active.digest.flatMap { RevisionDigest(hex: $0) }]
      view.apis[index].nodes = standings.map { node, standing in
        let served: String? = standing?.apis[api.id]?.served?.description
        return switch standing?.verdict(on: expected) {
        case nil: Standing(node: node)
        case .applied?: Standing(node: node, state: .applied, served: served)
        case .awaited?: Standing(node: node, state: .awaited, served: served)
        case .refused(_, let reason)?: Standing(node: node, state: .refused, served: served, reason: mask.text(reason))
        }
      }
    }
    return view
  }
}

extension DeploymentCounts {
  init(_ service: DeploymentService) {
    let (counts, behind) = service.state.withLock { ($0.counts, $0.refused.count) }
    self.init(
      applied: counts.applied, refused: counts.refused, fetched: counts.fetched, fetchesFailed: counts.fetchesFailed, behind: behind,
      isStored: service.store.fault == nil)
  }
}
