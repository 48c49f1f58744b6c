// Gives `oidc` authorizers the node's keys, its list of logouts and the link to other nodes.
import Auth
import Cache
import Config
import Gateway
import Gossip
import Observability
import Runtime
import Storage

extension SecretBox: SessionCipher {}

/// Used on the main thread. A node without an `oidc` authorizer creates no key and no file.
struct NodeLogins {
  private static let purpose: String = "login"

  private var host: Host?
  private var boxes: [String: SecretBox] = [:]

  mutating func use(_ configuration: Configuration, on node: ServerState) {
    var boxes: [String: SecretBox] = [:]
    for case .login(let settings) in configuration.authorizers.authorizers.values.map(\.kind) {
      let keys: [ClusterKey] = settings.session.keys.compactMap { try? ClusterKey(text: $0) }
      do {
        boxes[settings.name] =
          keys.isEmpty ? try SecretBox(configuration, purpose: NodeLogins.purpose) : SecretBox(keys: keys, purpose: NodeLogins.purpose)
      } catch {
        node.log.error("cannot read the key for sessions; logins fail; repair it or set session.keys", ["reason": .string("\(error)")])
      }
    }
    guard boxes != self.boxes else { return }
    let host: Host =
      host
      ?? Host(
        name: configuration.node.name, peers: node.cacheService,
        logouts: LogoutStore(folder: configuration.node.data, mirror: node.mirror, log: node.log))
    (self.boxes, self.host) = (boxes, host)
    node.authorizers.logins.use(boxes, host: host)
  }
}

private struct Host: LoginHost {
  private static let probeNanoseconds: UInt64 = 3_000_000_000

  let name: String
  let peers: CacheService
  let logouts: LogoutStore

  func hasLoggedOut(_ session: UInt64) -> Bool { logouts.contains(session) }

  func logOut(_ entries: [LogoutList.Entry], completion: @escaping @Sendable () -> Void) { logouts.add(entries, completion: completion) }

  /// Rendezvous hashing gives all nodes the same owner, and the same substitute if the owner does not respond.
  func refreshAtOwner(
    of session: UInt64, authorizer: String, cookie: [UInt8], timeout: Duration,
    completion: @escaping @Sendable ((status: Int, body: [UInt8])?) -> Void
  ) {
    func rank(_ node: String) -> UInt64 { StableHash.hash("\(session) \(node)") }
    @Sendable func ask(_ nodes: ArraySlice<CacheMember>) {
      guard let node = nodes.first else { return completion(nil) }
      // A paused node must not get the cookie. It would use the refresh token when it resumes, after its substitute has.
      peers.ask(node, .refreshSession, about: authorizer, body: [], bytesMax: 1 << 10, within: Host.probeNanoseconds) { probe in
        guard probe?.status == 421 else { return ask(nodes.dropFirst()) }
        peers.ask(node, .refreshSession, about: authorizer, body: cookie, bytesMax: 1 << 20, within: UInt64(timeout.wholeNanoseconds)) {
          if $0?.status == 200 || $0?.status == LoginService.endedStatus { completion($0) } else { ask(nodes.dropFirst()) }
        }
      }
    }
    ask(peers.peerNodes.filter { rank($0.name) > rank(name) }.sorted { rank($0.name) > rank($1.name) }.prefix(3))
  }
}
