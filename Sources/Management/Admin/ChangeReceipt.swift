// The progress of an operator's change: whether it survives a restart, and which nodes have applied it.

public struct ChangeReceipt: Sendable, Equatable {
  /// Why this node could not store the change; nil if it did.
  public var fault: String?
  public var isStoredOnPeer: Bool = false
  /// The nodes that serve the change, this one among them.
  public var applied: [String] = []
  /// Live nodes that have not confirmed it.
  public var awaited: [String] = []
  /// Members that are down or cut off.
  var unreached: [String] = []
  /// Live nodes whose version cannot hold as many keys and deployments as the cluster has.
  public var outdated: [String] = []
  /// Why this node is not part of its cluster; nil if it is, or has none.
  public var isolation: String?

  public init(
    fault: String? = nil, isStoredOnPeer: Bool = false, applied: [String] = [], awaited: [String] = [], unreached: [String] = [],
    outdated: [String] = [], isolation: String? = nil
  ) {
    (self.fault, self.isStoredOnPeer, self.applied, self.awaited) = (fault, isStoredOnPeer, applied, awaited)
    (self.unreached, self.outdated, self.isolation) = (unreached, outdated, isolation)
  }

  public var isDurable: Bool { fault == nil || isStoredOnPeer }

  /// One sentence for each way in which the change is incomplete.
  var warnings: [String] {
    var warnings: [String] = []
    if let fault {
      warnings.append(
        isStoredOnPeer
          ? "Another node has stored the change, but this one has not: \(fault). It keeps trying."
          : "The change is in effect but not durable, and a restart would undo it: \(fault). The node keeps trying to store it.")
    }
    if let isolation { warnings.append("The change has not reached the other nodes: \(isolation).") }
    warnings += outdated.map { "The node \($0) runs 0.1.0 and may never apply this change; upgrade it." }
    let awaited = awaited.filter { !outdated.contains($0) }
    if !awaited.isEmpty { warnings.append("The change is not confirmed by \(awaited.joined(separator: ", ")), and is still being sent.") }
    if !unreached.isEmpty {
      warnings.append("The change has not reached \(unreached.joined(separator: ", ")). A node gets it when it rejoins the cluster.")
    }
    return warnings
  }
}

/// Something that needs an operator, shown by `tidegate status` and the web page.
public struct NodeProblem: Sendable, Equatable {
  public enum Kind: String, Sendable, CaseIterable {
    case writeFailed = "write_failed"
    case isolated
    case outdatedPeer = "outdated_peer"
    case conflict
    case notServed = "not_served"
    case noLeader = "no_leader"
    case separateCluster = "separate_cluster"
    case stalledSource = "stalled_source"
  }

  var kind: Kind
  public var message: String

  public init(kind: Kind, message: String) {
    (self.kind, self.message) = (kind, message)
  }
}
