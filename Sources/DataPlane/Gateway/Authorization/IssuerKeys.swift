// The signing keys of one issuer: fetched at first use, refreshed in the background, and kept when the issuer cannot be reached.
import AWSWire
import Auth
import Proxy
import Runtime

/// An issuer's state, for the admin API.
public struct IssuerReport: Sendable {
  public let issuer: String
  public let keyIDs: [String]
  /// Nil if this process has not fetched the keys.
  public let fetched: WallTime?
  /// Why the latest fetch failed.
  public let failure: String?
}

final class IssuerKeys: Sendable {
  struct Source: Hashable, Sendable {
    let location: KeyLocation
    let trustPath: String?
    let refresh: Duration
    var trustPEM: String?
    /// Given keys, instead of fetched ones.
    var keySet: String?
  }

  private struct State: Sendable {
    var keys: KeySet?
    var isUsed: Bool = false
    /// Non-nil while a fetch is in flight.
    var waiters: [@Sendable () -> Void]?
    var budget: KeyFetchBudget = KeyFetchBudget()
    /// Counts finished fetches, so that only the timer of the latest one fires.
    var round: UInt64 = 0
    var fetched: WallTime?
    var failure: String?
  }

  /// For the discovery document and for the key set, each.
  static let requestTimeout: Duration = .seconds(4)
  private static let retryInterval: Duration = .seconds(10)
  private static let waitersMax: Int = 10_000

  private let source: Source
  private let service: AuthorizerService
  private let storedName: String
  private let state: Locked<State>

  init(_ source: Source, service: AuthorizerService) {
    let location: KeyLocation = source.location
    // Keys from a stand-in are not used once the issuer has its real address again.
    // Keys that were fetched under a policy's authorities are not used for anyone else.
    let trust: String = source.trustPEM.map { "\n" + $0 } ?? ""
    storedName = SHA256Hasher().digest("\(location.issuer)\n\(location.address)\n\(location.keySetURL ?? "")\(trust)").description
    let known: [UInt8]? = if let given = source.keySet { Array(given.utf8) } else { service.host?.storedKeys(named: storedName) }
    state = Locked(State(keys: known.flatMap(KeySet.init)))
    self.source = source
    self.service = service
  }

  /// The known keys that may have signed the token. The first call starts a fetch.
  func candidates(for token: JSONWebToken) -> [VerificationKey] {
    let (keys, isFirst): (KeySet?, Bool) = state.withLock { state in
      defer { state.isUsed = true }
      // Without keys the caller goes on to `awaitFetch`.
      return (state.keys, !state.isUsed && state.keys != nil)
    }
    if isFirst { refreshIfUsed() }
    return keys?.candidates(for: token) ?? []
  }

  /// Joins the fetch in flight, or starts one if the budget allows. Returns false, without calling `makeWaiter`, if neither is possible.
  /// - Parameter makeWaiter: returns what is called, on any thread, when the fetch has ended.
  func awaitFetch(_ makeWaiter: () -> @Sendable () -> Void) -> Bool {
    if source.keySet != nil { return false }
    let (waits, starts): (Bool, Bool) = state.withLock { state in
      let starts: Bool = state.waiters == nil
      guard starts ? state.budget.take(at: SystemTime().monotonic()) : state.waiters?.count ?? 0 < IssuerKeys.waitersMax else {
        return (false, false)
      }
      if starts { state.waiters = [] }
      state.waiters?.append(makeWaiter())
      return (true, starts)
    }
    if starts { fetch() }
    return waits
  }

  /// Why a token has no key.
  var rejection: TokenRejection { state.withLock { $0.failure == nil && $0.keys != nil ? .unknownKey : .keysUnavailable } }

  var report: IssuerReport {
    state.withLock { state in
      IssuerReport(
        issuer: source.location.issuer, keyIDs: state.keys?.keys.map { $0.id ?? "" } ?? [], fetched: state.fetched, failure: state.failure)
    }
  }

  func refreshIfUsed(afterRound round: UInt64? = nil) {
    let starts: Bool = state.withLock { state in
      guard source.keySet == nil, state.isUsed, state.waiters == nil, round ?? state.round == state.round else { return false }
      state.waiters = []
      return true
    }
    if starts { fetch() }
  }

  private func fetch() {
    service.add(.keyFetch)
    if let url = source.location.keySetURL { return fetchKeySet(url) }
    get(source.location.discoveryURL, "discovery document", accepting: "application/json") { [self] body throws(AWSFailure) in
      fetchKeySet(try source.location.keySetURL(inDiscovery: body))
    }
  }

  private func fetchKeySet(_ url: String) {
    // Some issuers serve only the type of RFC 7517 §8.5.1.
    get(url, "key set", accepting: "application/json, application/jwk-set+json") { [self] body throws(AWSFailure) in
      guard let keys = KeySet(json: body) else { throw AWSFailure("the key set is not a JWK Set of at most \(KeySet.keysMax) keys") }
      guard !keys.keys.isEmpty else { throw AWSFailure("the key set has no usable signing key; RSA keys need at least 2048 bits") }
      finish(.success(keys))
    }
  }

  private func get(_ url: String, _ what: String, accepting types: String, _ use: @escaping @Sendable ([UInt8]) throws(AWSFailure) -> Void)
  {
    let request = HTTPClient.Request(
      url: url, fields: [("Accept", types)], timeout: IssuerKeys.requestTimeout, bodyBytesMax: KeySet.bytesMax)
    service.client(trustPath: source.trustPath, pem: source.trustPEM).send(request) { [self] result in
      do throws(AWSFailure) {
        let response: HTTPClient.Response = try result.get()
        guard response.status == 200 else { throw AWSFailure("the request for the \(what) got status \(response.status)") }
        try use(response.body)
      } catch { finish(.failure(error)) }
    }
  }

  private func finish(_ result: Result<KeySet, AWSFailure>) {
    let keys: KeySet? = try? result.get()
    let failure: String? = if case .failure(let error) = result { error.description } else { nil }
    let (waiters, isChanged, hasKeys, round): ([@Sendable () -> Void], Bool, Bool, UInt64) = state.withLock { state in
      let isChanged: Bool = keys != nil && keys?.text != state.keys?.text
      if isChanged { state.keys = keys }
      if keys != nil { state.fetched = SystemTime().wall() }
      state.failure = failure
      state.round += 1
      return (state.waiters.take() ?? [], isChanged, state.keys != nil, state.round)
    }
    if isChanged, let keys {
      service.keyGeneration.add(1, ordering: .releasing)
      service.host?.store(keys: keys.text, named: storedName)
    }
    if let failure {
      service.add(.keyFetchFailure)
      let consequence: String = hasKeys ? "using the last good ones" : "its tokens are refused"
      service.warn("cannot fetch an issuer's keys; \(consequence)", subject: source.location.issuer, reason: failure)
    }
    let delay: Duration = failure == nil ? source.refresh : min(source.refresh, IssuerKeys.retryInterval)
    service.host?.after(delay) { [weak self] in self?.refreshIfUsed(afterRound: round) }
    for waiter in waiters { waiter() }
  }
}
