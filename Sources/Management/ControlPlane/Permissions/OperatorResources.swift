// What belongs to the operator: the APIs, hosts, functions and roles of configuration files. A deployer needs a grant to use them.
import APIModel

public struct OperatorResources: Sendable {
  /// Names by id.
  public var apis: [String: String] = [:]
  public var functions: Set<String> = []
  public var roles: Set<String> = []
  /// By the name of a log group: the ids of the APIs whose access logs it has.
  public var logGroups: [String: Set<String>] = [:]
  /// `execute_api.suffix`, in lower case.
  public var hostSuffix: String = ""
  /// Names, wildcards and `*`.
  private var hosts: Set<String> = []
  /// The wildcard that would cover each of `hosts`.
  private var parents: Set<String> = []

  public init() {}

  public mutating func add(host: String) {
    let name: String = Grant.normalized(host)
    hosts.insert(name)
    parents.insert("*" + name.drop { $0 != "." })
  }

  /// Whether a domain of this name overlaps a host of the operator, or has the form of an API's own host.
  public func reserves(host: String) -> Bool {
    let name: String = Grant.normalized(host)
    let labels: [Substring] = name.split(separator: ".")
    if hosts.contains("*") || hosts.contains(name) || parents.contains(name) { return true }
    if labels.dropFirst().joined(separator: ".") == hostSuffix { return true }
    if labels.dropFirst().first == "execute-api" && name.hasSuffix(".amazonaws.com") { return true }
    if labels.dropFirst().first == "lambda-url" && name.hasSuffix(".on.aws") { return true }
    return labels.indices.dropFirst().contains { hosts.contains("*." + labels[$0...].joined(separator: ".")) }
  }

  /// The grant that the deployer lacks to use an API. Nil if it has it, or if the API is not the operator's.
  public func missingGrant(forAPI id: String, of deployer: Deployer) -> GrantUse? {
    apis[id].flatMap { deployer.allows(api: id, named: $0) ? nil : GrantUse(.apis, id) }
  }

  /// A scoped key needs a grant for every domain, because a domain's name has no prefix.
  public func missingGrant(forHost host: String, of deployer: Deployer) -> GrantUse? {
    let use: GrantUse = GrantUse(.hosts, Grant.normalized(host))
    return deployer.allows(use) || !(deployer.isScoped || reserves(host: host)) ? nil : use
  }
}

/// What the permission checks need from their node.
public protocol DeployerHost: Sendable {
  /// Throws while the node starts.
  func permissions(of keyID: String) throws -> (deployer: Deployer, reserved: OperatorResources)
  /// Whether the admin API has created a role of this name.
  func hasAdminRole(_ name: String) -> Bool
  /// Whether an API key of the configuration or of the admin API has this value.
  func isOperatorKey(value: String) -> Bool
  /// The grants that the stage's routes need and the deployer lacks.
  func missingGrants(for stage: ServedStage, of deployer: Deployer) -> [GrantUse]
}
