// AWS's credential chain with a cache. `CredentialSource` selects the source, and `RefreshSchedule` decides when to fetch.
import Dispatch
import Proxy
import Runtime

/// Provides credentials to any thread without blocking. Nothing is read or sent before the first request.
///
/// One refresh runs at a time, on a queue of its own. Callers wait for it only if no valid credentials are cached.
public final class CredentialProvider: Sendable {
  /// Credentials, and the settings that were read together with them.
  struct Session: Sendable {
    let credentials: AWSCredentials
    let settings: AWSSettings
    let outlastsOutages: Bool
  }

  typealias Completion = @Sendable (Result<Session, AWSFailure>) -> Void

  private struct State: Sendable {
    var session: Session?
    var schedule: RefreshSchedule = RefreshSchedule()
    /// The error of the last refresh.
    var failure: AWSFailure?
    var isRefreshing: Bool = false
    var isShutDown: Bool = false
    var waiters: [Completion] = []
  }

  static let waitersMax: Int = 4096

  let http: ServiceClient
  private let base: AWSSettings
  /// The role that is assumed, and the provider of the credentials that may assume it.
  private let role: (arn: String, session: String?, parent: CredentialProvider)?
  private let time: any TimeSource
  private let warn: @Sendable (String) -> Void
  private let pause: @Sendable (Duration) -> Void
  private let queue: DispatchQueue
  private let state: Locked<State> = Locked(State())

  /// - Parameters:
  ///   - defaultRegion: used if neither the environment nor the profile names a region.
  ///   - endpoints: URLs by service that win over the environment, as in `AWSSettings`.
  ///   - warn: called on any thread when a refresh fails with a new error.
  public convenience init(
    environment: [String: String], defaultRegion: String, endpoints: [String: String] = [:], time: any TimeSource = SystemTime(),
    warn: @escaping @Sendable (String) -> Void
  ) {
    self.init(
      AWSSettings(environment: environment, defaultRegion: defaultRegion, endpoints: endpoints), time: time, warn: warn,
      pause: { CredentialFetcher.block(for: $0) })
  }

  /// - Parameter pause: waits between two attempts of one refresh.
  init(_ base: AWSSettings, time: any TimeSource, warn: @escaping @Sendable (String) -> Void, pause: @escaping @Sendable (Duration) -> Void)
  {
    (self.base, self.pause, queue) = (base, pause, DispatchQueue(label: "aws-credentials"))
    http = ServiceClient(tls: TLSClientOptions(trustPath: base.variable("AWS_CA_BUNDLE")))
    (self.time, self.warn, role) = (time, warn, nil)
  }

  /// Provides the sessions of a role, which it assumes through STS with the credentials of `parent`.
  /// - Parameter queue: lets many providers refresh on one thread.
  init(assuming arn: String, session: String? = nil, with parent: CredentialProvider, queue: DispatchQueue? = nil) {
    (base, http, time, warn, role) = (parent.base, parent.http, parent.time, parent.warn, (arn, session, parent))
    (pause, self.queue) = (parent.pause, queue ?? DispatchQueue(label: "aws-credentials"))
  }

  /// The settings with the shared files as they are now. It blocks while it reads them.
  func readSettings() throws(AWSFailure) -> AWSSettings { try CredentialFetcher(base, http: http, time: time).settings }

  /// The credentials if valid ones are cached. A refresh starts if one is due.
  func cachedCredentials() -> AWSCredentials? { state.withLock { usableSession(&$0)?.credentials } }

  private func usableSession(_ state: inout State) -> Session? {
    let now: WallTime = time.wall()
    if !state.isShutDown, !state.isRefreshing, state.schedule.isDue(at: now) {
      state.isRefreshing = true
      queue.async { [self] in refresh() }
    }
    return state.schedule.isUsable(at: now) ? state.session : nil
  }

  /// Calls `completion` once: before returning if the outcome is known, otherwise on another thread.
  public func credentials(_ completion: @escaping @Sendable (Result<AWSCredentials, AWSFailure>) -> Void) {
    session { completion($0.map(\.credentials)) }
  }

  /// Reports that a service did not accept the credentials, which brings the next refresh forward.
  public func reportRejection() { state.withLock { $0.schedule.rejected() } }

  /// Fails all waiting and later requests, and ends the HTTP client's thread.
  public func shutdown() {
    let waiters: [Completion] = state.withLock { state in
      state.isShutDown = true
      defer { state.waiters = [] }
      return state.waiters
    }
    for waiter in waiters { waiter(.failure(ServiceClient.shutDown)) }
    http.shutdown()
  }

  func session(_ completion: @escaping Completion) {
    let outcome: Result<Session, AWSFailure>? = state.withLock { state in
      if state.isShutDown { return .failure(ServiceClient.shutDown) }
      if let session = usableSession(&state) { return .success(session) }
      if !state.isRefreshing, let failure = state.failure { return .failure(failure) }
      guard state.waiters.count < CredentialProvider.waitersMax else {
        return .failure(AWSFailure("\(CredentialProvider.waitersMax) calls are already waiting for AWS credentials"))
      }
      state.waiters.append(completion)
      return nil
    }
    if let outcome { completion(outcome) }
  }

  private func refresh() {
    let fetched: Result<Session, AWSFailure> = Result { () throws(AWSFailure) -> Session in try fetch() }
    let (waiters, outcome, warning): ([Completion], Result<Session, AWSFailure>, String?) = state.withLock { state in
      let now: WallTime = time.wall()
      let previous: AWSFailure? = state.failure
      let outcome: Result<Session, AWSFailure> = CredentialProvider.record(fetched, in: &state, at: now)
      var warning: String?
      if let failure = state.failure, failure != previous, !state.isShutDown {
        let whileUsable: String =
          state.schedule.isExtended(at: now) ? "using expired ones, which AWS may accept during an outage" : "using the previous ones"
        warning = "\(failure); " + (state.schedule.isUsable(at: now) ? whileUsable : "calls to AWS fail")
      }
      state.isRefreshing = false
      defer { state.waiters = [] }
      return (state.waiters, outcome, warning)
    }
    if let warning { warn(warning) }
    for waiter in waiters { waiter(outcome) }
  }

  /// Returns what the callers get that have waited for the refresh.
  private static func record(
    _ fetched: Result<Session, AWSFailure>, in state: inout State, at now: WallTime
  ) -> Result<Session, AWSFailure> {
    let cause: AWSFailure
    switch fetched {
    case .success(let session):
      guard let expiration = session.credentials.expiration, expiration <= now else {
        (state.session, state.failure) = (session, nil)
        state.schedule.succeeded(expiration: session.credentials.expiration, outlastsOutages: session.outlastsOutages, at: now)
        return fetched
      }
      cause = AWSFailure("the source returned credentials that expired at \(expiration.rfc3339); check the source and this machine's clock")
      if session.outlastsOutages, state.session.map({ ($0.credentials.expiration ?? .distantFuture) <= expiration }) ?? true {
        state.session = session
        state.schedule.succeeded(expiration: expiration, outlastsOutages: true, at: now)
      } else {
        state.schedule.failed(isDenial: false, at: now)
      }
    case .failure(let failure):
      cause = failure
      state.schedule.failed(isDenial: failure.isDenial, at: now)
    }
    let failure = AWSFailure("cannot get AWS credentials: \(cause)")
    state.failure = failure
    guard state.schedule.isUsable(at: now), let session = state.session else { return .failure(failure) }
    return .success(session)
  }

  /// A role's source is the parent's credentials. They are fetched here unless cached, so that no queue waits for another.
  private func source(_ settings: AWSSettings) throws(AWSFailure) -> CredentialSource {
    guard let role else { return try CredentialSource.select(settings) }
    let cached: AWSCredentials? = role.parent.cachedCredentials()
    let parent: CredentialSource = if let cached { .keys(cached) } else { try CredentialSource.select(settings) }
    return .assumeRole(CredentialSource.Role(arn: role.arn, sessionName: role.session), using: parent)
  }

  private func fetch() throws(AWSFailure) -> Session {
    var fetcher = try CredentialFetcher(base, http: http, time: time)
    fetcher.pause = pause
    let selected: CredentialSource = try source(fetcher.settings)
    let credentials: AWSCredentials = try fetcher.fetch(selected)
    guard ServiceRequest.isFieldValue(credentials.keyID + (credentials.sessionToken ?? "")) else {
      throw AWSFailure("the access key id or the session token contains a control character, such as a line break")
    }
    return Session(credentials: credentials, settings: fetcher.settings, outlastsOutages: selected.outlastsOutages)
  }
}
