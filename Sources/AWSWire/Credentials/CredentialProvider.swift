// AWS's credential chain with a cache. `CredentialSource` selects the source, and `RefreshSchedule` decides when to fetch.
import Dispatch
import Runtime

/// Provides credentials to any thread without blocking. Nothing is read or sent before the first request.
///
/// One refresh runs at a time, on a queue of its own. Callers wait for it only if no valid credentials are cached.
public final class CredentialProvider: Sendable {
  /// Credentials, and the settings that were read together with them.
  struct Session: Sendable {
    let credentials: AWSCredentials
    let settings: AWSSettings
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
  private let time: any TimeSource
  private let warn: @Sendable (String) -> Void
  private let queue: DispatchQueue = DispatchQueue(label: "aws-credentials")
  private let state: Locked<State> = Locked(State())

  /// - Parameters:
  ///   - defaultRegion: used if neither the environment nor the profile names a region.
  ///   - warn: called on any thread when a refresh fails with a new error.
  public init(
    environment: [String: String], defaultRegion: String, time: any TimeSource = SystemTime(), warn: @escaping @Sendable (String) -> Void
  ) {
    base = AWSSettings(environment: environment, defaultRegion: defaultRegion)
    http = ServiceClient(trustPath: base.variable("AWS_CA_BUNDLE"))
    (self.time, self.warn) = (time, warn)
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
      let now: WallTime = time.wall()
      if !state.isRefreshing, state.schedule.isDue(at: now) {
        state.isRefreshing = true
        queue.async { [self] in refresh() }
      }
      if let session = state.session, state.schedule.isUsable(at: now) { return .success(session) }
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
    let outcome: Result<Session, AWSFailure> = Result { () throws(AWSFailure) -> Session in try fetch() }
      .mapError { AWSFailure("cannot get AWS credentials: \($0)") }
    let (waiters, warning): ([Completion], String?) = state.withLock { state in
      let now: WallTime = time.wall()
      var warning: String?
      switch outcome {
      case .success(let session):
        (state.session, state.failure) = (session, nil)
        state.schedule.succeeded(expiration: session.credentials.expiration, at: now)
      case .failure(let failure):
        if failure != state.failure, !state.isShutDown {
          warning =
            "\(failure); " + (state.schedule.isUsable(at: now) ? "using the previous ones while they are valid" : "calls to AWS fail")
        }
        state.failure = failure
        state.schedule.failed(at: now)
      }
      state.isRefreshing = false
      defer { state.waiters = [] }
      return (state.waiters, warning)
    }
    if let warning { warn(warning) }
    for waiter in waiters { waiter(outcome) }
  }

  private func fetch() throws(AWSFailure) -> Session {
    let fetcher = try CredentialFetcher(base, http: http, time: time)
    let credentials: AWSCredentials = try fetcher.fetch(CredentialSource.select(fetcher.settings))
    if let expiration = credentials.expiration, expiration <= time.wall() {
      throw AWSFailure("the source returned credentials that expired at \(expiration.rfc3339); check the source and this machine's clock")
    }
    guard ServiceRequest.isFieldValue(credentials.keyID + (credentials.sessionToken ?? "")) else {
      throw AWSFailure("the access key id or the session token contains a control character, such as a line break")
    }
    return Session(credentials: credentials, settings: fetcher.settings)
  }
}
