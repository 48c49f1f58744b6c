// Connects the node's services to the cluster's register.
import APIKeys
import ClusterServices
import Gateway
import Gossip
import Metrics

struct NodeRegisterClients: RegisterClients {
  let deployments: DeploymentService
  let keys: ManagedKeys
  let export: MetricExport
  let authorizers: AuthorizerService

  var separatelyStoredPrefix: [UInt8] { ManagedKey.prefix }
  var hasLostEntries: Bool { keys.wasDamaged }

  func join(_ loop: GossipLoop, as member: MemberID) {
    deployments.join(loop, as: member)
    keys.join(loop)
    export.join(loop)
  }

  func hear(_ entry: RegisterEntry) {
    deployments.hear(entry)
    keys.hear(entry)
    export.hear(entry)
    AuthorizerFlush.hear(entry, authorizers)
  }

  /// A superseded deployment is reported to the operator who made it. Nodes that start together all write the list of metric senders,
  /// and those that lose write it again.
  func handlesLostWrite(of entry: RegisterEntry) -> Bool {
    DeploymentService.isDeployment(entry) || entry.name == MetricExport.sendersName || entry.name == AuthorizerFlush.registerName
  }
}
