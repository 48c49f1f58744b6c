// Fills the report of a reload from the steps that the deployment rule has chosen.
import Admin

extension DeploymentReport.API {
  /// What follows for an API from the rule, before anything is written.
  /// - Parameters:
  ///   - file: the revision that the node's file holds, where it names the API.
  ///   - node: this node's name.
  init(_ id: String, name: String, _ step: DeploymentStep, file: RevisionDigest?, ruling: Deployment?, node: String) {
    self.init(id: id, name: name, outcome: .deployed, node: node)
    switch step {
    case .deploy: revision = file?.description
    case .withdraw: outcome = .withdrawn
    case .follow(let why):
      outcome = why == .same ? .unchanged : .kept
      revision = ruling?.digest?.description
      self.node = ruling?.node ?? node
      switch why {
      case .same: reason = nil
      case .unchanged: reason = "the file has not changed since it was last read; `reload --force` deploys it"
      case .replaced: reason = "the file holds a revision that was replaced; `reload --force` deploys it"
      case .unreadable: reason = "the file cannot be read"
      case .absent: reason = "it is not in this node's configuration"
      }
    }
  }

  /// Another deployment was made at the same time, and holds.
  mutating func lose(to winner: Deployment) {
    isOvertaken = true
    outcome = .kept
    revision = winner.digest?.description
    node = winner.node
    reason = "it was deployed there at the same time"
  }
}
