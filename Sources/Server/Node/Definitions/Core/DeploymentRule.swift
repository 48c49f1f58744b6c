// Owns the rule by which a node deploys, follows or withdraws: what its file says, what the file said when it was weighed last, and what
// rules in the cluster. Reading files and writing to the register is the service's.

/// What a node finds of an API in its own configuration.
enum FiledRevision: Sendable, Equatable {
  /// The configuration does not name the API.
  case absent
  /// It names the API, and a file of it cannot be read.
  case unreadable
  case holds(RevisionDigest)
}

/// Why a node looks.
enum DeploymentOccasion: Sendable, Equatable {
  /// It starts: nobody has asked for a deployment, but a file may have been changed while it was down.
  case start
  /// An operator asks for the files to be taken over.
  case reload
  /// The same, also where a file has not changed or another revision is newer.
  case force
  /// Another node has deployed something.
  case heard
}

/// What becomes of an API.
enum DeploymentStep: Sendable, Equatable {
  /// The file's revision is deployed on all nodes.
  case deploy
  /// The API is withdrawn on all nodes.
  case withdraw
  /// What rules in the cluster is served here.
  case follow(Reason)

  /// Why the file does not count.
  enum Reason: Sendable, Equatable {
    /// It is what rules.
    case same
    /// It was deployed, or found to be replaced, before, and has not changed since.
    case unchanged
    /// It has changed to a revision that others have replaced, or was never deployed by this node, which only starts.
    case replaced
    case unreadable
    /// This node's configuration does not name the API.
    case absent
  }
}

enum DeploymentRule {
  /// - Parameters:
  ///   - file: what the node's configuration says now.
  ///   - last: the file's revision when it was weighed last; nil where it never was.
  ///   - ruling: what rules in the cluster; nil where nobody has ever deployed the API.
  ///   - isMine: whether this node wrote that.
  /// - Returns: what to do, and what to remember as `last`.
  static func step(
    _ occasion: DeploymentOccasion, file: FiledRevision, last: RevisionDigest?, ruling: Deployment?, isMine: Bool
  ) -> (step: DeploymentStep, last: RevisionDigest?) {
    let isLastRuling = last != nil && last == ruling?.digest
    switch file {
    case .unreadable: return (.follow(.unreadable), last)
    case .absent:
      guard occasion != .heard, last != nil else { return (.follow(.absent), last) }
      // An API that somebody else has deployed anew since is theirs; and a node that starts with less takes nothing from the others.
      let isOurs = isLastRuling && (occasion != .start || isMine) || occasion == .force && ruling?.digest != nil
      return isOurs ? (.withdraw, nil) : (.follow(.absent), nil)
    case .holds(let digest):
      if digest == ruling?.digest { return (.follow(.same), digest) }
      guard let ruling else { return occasion == .heard ? (.follow(.unchanged), last) : (.deploy, digest) }
      switch occasion {
      case .heard: return (.follow(digest == last ? .unchanged : .replaced), last)
      case .force: return (.deploy, digest)
      case .start:
        if digest == last { return (.follow(.unchanged), last) }
        return isLastRuling || isMine ? (.deploy, digest) : (.follow(.replaced), digest)
      case .reload:
        if digest == last { return (.follow(.unchanged), last) }
        // Files are often brought to all nodes, and only one is told: what it deployed since is newer than what lies here.
        return ruling.replaced.contains(digest.mark) && !isLastRuling && !isMine ? (.follow(.replaced), digest) : (.deploy, digest)
      }
    }
  }
}
