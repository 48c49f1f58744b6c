// The state that all logins of a node share, and that outlives snapshots: keys, logouts and refreshes in flight.
import Auth
import Proxy
import Runtime

/// Authenticated encryption for cookies. The first key encrypts, and all decrypt.
public protocol SessionCipher: Sendable {
  func seal(_ plaintext: [UInt8], context: String) -> [UInt8]
  func open(_ message: [UInt8], context: String) -> [UInt8]?
  func isSealedWithFirstKey(_ message: [UInt8]) -> Bool
}

/// What logins need from the node. All methods can be called from any thread and must not block.
public protocol LoginHost: Sendable {
  func hasLoggedOut(_ session: UInt64) -> Bool
  /// Calls `completion` once the logout is stored and on its way to the other nodes.
  func logOut(_ entries: [LogoutList.Entry], completion: @escaping @Sendable () -> Void)
  /// Sends a cookie to `LoginService.refresh` on the node that owns the session. `completion` gets nil if this node has to do it.
  func refreshAtOwner(
    of session: UInt64, authorizer: String, cookie: [UInt8], timeout: Duration,
    completion: @escaping @Sendable ((status: Int, body: [UInt8])?) -> Void)
}

public final class LoginService: Sendable {
  typealias Waiter = @Sendable (LoginSession?) -> Void

  private struct Registration: Sendable {
    weak var client: LoginClient?
  }

  /// SAFETY: (@unchecked Sendable) the table is a value type of Sendable entries.
  private struct State: @unchecked Sendable {
    var host: (any LoginHost)?
    var ciphers: [String: any SessionCipher] = [:]
    var keyGeneration: UInt64 = 0
    var clients: [Registration] = []
    var refreshes: RefreshTable<Waiter> = RefreshTable()
  }

  /// What `refresh` responds with if the session has ended.
  public static let endedStatus: Int = 410

  private let state: Locked<State> = Locked(State())

  /// In seconds since 1970.
  public static var now: Int64 { Int64(SystemTime().wall().secondsSinceEpoch) }

  /// - Parameter ciphers: by authorizer.
  public func use(_ ciphers: [String: any SessionCipher], host: any LoginHost) {
    state.withLock { ($0.ciphers, $0.host, $0.keyGeneration) = (ciphers, host, $0.keyGeneration + 1) }
  }

  /// Refreshes a session for another node. An empty cookie is a probe, which gets 421 at once.
  public func refresh(cookie: [UInt8], authorizer: String, completion: @escaping @Sendable (LocalResponse) -> Void) {
    guard let client = clients.last(where: { $0.settings.name == authorizer }),
      let session = client.vault.open(session: String(decoding: cookie, as: UTF8.self))?.session
    else { return completion(LocalResponse(status: 421)) }
    refreshHere(session, client) { result in
      let text: String? = result.flatMap { client.vault.seal($0) }
      completion(LocalResponse(status: text == nil ? LoginService.endedStatus : 200, body: Array((text ?? "").utf8)))
    }
  }

  var host: (any LoginHost)? { state.withLock { $0.host } }
  var keyGeneration: UInt64 { state.withLock { $0.keyGeneration } }

  func cipher(of authorizer: String) -> (any SessionCipher)? { state.withLock { $0.ciphers[authorizer] } }

  private var clients: [LoginClient] { state.withLock { $0.clients.compactMap(\.client) } }

  /// Routes with the same options share a client, also across snapshots. Call it while a snapshot is built.
  func client(for options: LoginClient.Options, _ service: AuthorizerService) -> LoginClient {
    let client: LoginClient = clients.last { $0.options == options } ?? LoginClient(options, service: service)
    state.withLock { $0.clients = $0.clients.filter { $0.client != nil && $0.client !== client } + [Registration(client: client)] }
    return client
  }

  /// `completion` gets the session's newest state, or nil if it has ended, on any thread.
  func refresh(_ session: LoginSession, _ client: LoginClient, completion: @escaping Waiter) {
    guard let host, let cookie = client.vault.seal(session) else { return completion(session) }
    host.refreshAtOwner(of: session.id, authorizer: client.settings.name, cookie: Array(cookie.utf8), timeout: client.totalTimeout) {
      [self] response in
      if response?.status == LoginService.endedStatus { return completion(nil) }
      guard let response, let opened = client.vault.open(session: String(decoding: response.body, as: UTF8.self)) else {
        return refreshHere(session, client, completion: completion)
      }
      completion(opened.session)
    }
  }

  private func refreshHere(_ session: LoginSession, _ client: LoginClient, completion: @escaping Waiter) {
    switch state.withLock({ $0.refreshes.begin(session, now: LoginService.now, waiter: completion) }) {
    case .respond(let result): completion(result)
    case .wait: break
    case .refresh(let newest):
      client.refresh(newest) { [self] result in
        for waiter in state.withLock({ $0.refreshes.finish(newest, with: result, now: LoginService.now) }) { waiter(result) }
      }
    }
  }
}
