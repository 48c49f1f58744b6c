// The result of a reload for each API, and the nodes that have applied it.

/// What became of the APIs that a node's files name, and which nodes have followed.
public struct DeploymentReport: Sendable, Equatable {
  public enum Outcome: String, Sendable {
    /// The file's revision rules on all nodes from now on.
    case deployed
    /// No node is to serve the API any more.
    case withdrawn
    /// The file's revision ruled already.
    case unchanged
    /// What another node has deployed, or withdrawn, goes on.
    case kept
  }

  public struct API: Sendable, Equatable {
    public var id: String
    public var name: String
    public var outcome: Outcome
    /// The revision that rules, as hexadecimal digits; nil where the API is withdrawn.
    public var revision: String?
    /// The node that deployed it.
    public var node: String
    /// Why the file does not count, where it does not.
    public var reason: String?
    /// It was deployed here, and another node's deployment was later.
    public var isOvertaken = false

    public init(
      id: String, name: String, outcome: Outcome, revision: String? = nil, node: String, reason: String? = nil, isOvertaken: Bool = false
    ) {
      (self.id, self.name, self.outcome, self.revision) = (id, name, outcome, revision)
      (self.node, self.reason, self.isOvertaken) = (node, reason, isOvertaken)
    }
  }

  public struct Refusal: Sendable, Equatable {
    public var node: String
    public var api: String
    public var reason: String

    public init(node: String, api: String, reason: String) {
      (self.node, self.api, self.reason) = (node, api, reason)
    }
  }

  public var apis: [API] = []
  /// Nodes, by their names, this one among them: those that serve what was deployed, and those that live and do not yet.
  public var applied: [String] = []
  public var awaited: [String] = []
  /// Nodes that cannot serve it, and go on with what they had.
  public var refused: [Refusal] = []

  public init() {}
}
