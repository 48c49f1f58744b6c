// The addresses that objects in Kubernetes must not make a node call. They are those for which a deployer needs a grant.
import APIModel
import Runtime

struct ReservedAddresses: Sendable {
  static let reason: String = "is a metadata service, or an admin or private listener of the node"

  private let rules: StageGuard

  init(_ node: CompiledNode) { rules = StageGuard(node, apis: []) }

  func contains(_ address: SocketAddress) -> Bool { rules.use(of: HostPort(host: address.hostText, port: address.port)) != nil }

  /// A host name is not resolved.
  func contains(url: String) -> Bool { StageGuard.address(ofURL: url).map { rules.use(of: $0) != nil } ?? false }
}
