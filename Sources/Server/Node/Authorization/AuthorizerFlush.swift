// Flushes the cached authorizer results of all nodes. Live nodes are asked directly. A register entry reaches the others by gossip.
import Admin
import ClusterServices
import Gateway
import Gossip
import Proxy
import Runtime

enum AuthorizerFlush {
  /// Its value is the id of the latest flush, in decimal.
  static let registerName: [UInt8] = Array("authorizer-flush".utf8)

  static func hear(_ entry: RegisterEntry, _ service: AuthorizerService) {
    if entry.name == registerName, let id = UInt64(String(decoding: entry.value, as: UTF8.self)) { service.flush(id: id) }
  }
}

extension ServerState {
  func flushAuthorizers(_ completion: @escaping @Sendable ([NodeView]) -> Void) {
    let id = String(UInt64.random(in: 0...(.max)))
    let own: LocalResponse = flushAuthorizers(id: id)
    clusterService.withLock { $0 }?.loop.post { _ = $0.write(AuthorizerFlush.registerName, Array(id.utf8)) }
    gather(.flushAuthorizers, about: id, own: { $0(own) }, completion)
  }

  func flushAuthorizers(id text: String) -> LocalResponse {
    guard let id = UInt64(text) else { return LocalResponse(status: 400) }
    authorizers.flush(id: id)
    return LocalResponse(json: "{}")
  }
}
