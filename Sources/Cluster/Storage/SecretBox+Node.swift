// Chooses the keys under which a node stores secrets: the cluster's, or a key in the data folder of a standalone node.
import Config
import Foundation
import Gossip
import Runtime

extension SecretBox {
  private static let creation: Locked<Void> = Locked(())

  /// A standalone node's key file is created if it is missing. It still opens messages after the node has joined a cluster.
  public init(_ configuration: Configuration, purpose: String) throws(DataFile.Fault) {
    var keys: [ClusterKey] = (configuration.cluster?.keys ?? []).compactMap { try? ClusterKey(text: $0) }
    let (node, creates): (Configuration.LocalNode, Bool) = (configuration.node, keys.isEmpty)
    let own: ClusterKey? = try SecretBox.creation.withLock { _ throws(DataFile.Fault) in
      try SecretBox.standaloneKey(of: node, creating: creates)
    }
    if let own { keys.append(own) }
    self.init(keys: keys, purpose: purpose)
  }

  private static func standaloneKey(of node: Configuration.LocalNode, creating: Bool) throws(DataFile.Fault) -> ClusterKey? {
    var text: String? = try StandaloneKeyFile(in: node.data)?.keyText(node.storage)
    if text == nil, creating {
      let new: String = Base64Text.string((0..<KeySecret.byteCount).map { _ in UInt8.random(in: .min ... .max) })
      try? FileManager.default.createDirectory(atPath: node.data, withIntermediateDirectories: true)
      try StandaloneKeyFile.write(new, in: node.data, keys: node.storage)
      text = new
    }
    return text.flatMap { try? ClusterKey(text: $0) }
  }
}
