// Keeps one STS session for each function that runs as a role at AWS.
import AWSWire
import Dispatch
import Runtime

/// Sessions are requested ahead of time, because some SDKs wait only one second for credentials. Any thread may use it.
final class RoleSessions: Sendable {
  private struct State {
    var directory: ServiceDirectory?
    var isServed: @Sendable (RoleSubject) -> Bool = { _ in false }
    var providers: [RoleSubject: CredentialProvider] = [:]
    /// The functions that were prepared since the last round.
    var expected: Set<RoleSubject> = []
    var hasTimer: Bool = false
  }

  private static let interval: DispatchTimeInterval = .seconds(60)

  let issued: IssuedSessions
  private let queue: DispatchQueue = DispatchQueue(label: "role-sessions")
  private let state: Locked<State> = Locked(State())

  init(_ identities: IdentityService) { issued = IssuedSessions(identities) }

  /// - Parameter isServed: whether the function exists and is still allowed its role.
  func use(_ directory: ServiceDirectory, isServed: @escaping @Sendable (RoleSubject) -> Bool) {
    state.withLock { state in
      if state.directory != directory { state.providers = [:] }
      (state.directory, state.isServed) = (directory, isServed)
    }
  }

  func stop() { state.withLock { $0 = State() } }

  func expect(_ subject: RoleSubject) {
    let isFirst: Bool = state.withLock { $0.expected.insert(subject).inserted && $0.expected.count == 1 }
    // The function is served a moment after it was prepared.
    if isFirst { queue.asyncAfter(deadline: .now() + .seconds(1)) { [weak self] in self?.refreshAll() } }
  }

  func provider(for subject: RoleSubject) throws(AWSFailure) -> CredentialProvider {
    let (directory, isServed): (ServiceDirectory?, @Sendable (RoleSubject) -> Bool) = state.withLock { ($0.directory, $0.isServed) }
    guard let directory, isServed(subject) else { throw AWSFailure("the function \(subject.function) may no longer run as \(subject.arn)") }
    return state.withLock { state in
      // As at Lambda, the session is named after the function. STS takes 2 to 64 characters.
      let name: String = subject.function.count < 2 ? subject.function + "_" : String(subject.function.prefix(64))
      let provider: CredentialProvider = state.providers[subject] ?? directory.session(of: subject.arn, named: name)
      state.providers[subject] = provider
      if !exchange(&state.hasTimer, with: true) { refreshLater() }
      return provider
    }
  }

  /// Does not block. When `completion` runs, on any thread, the gateway accepts the credentials too.
  func credentials(for subject: RoleSubject, _ completion: @escaping @Sendable (Result<AWSCredentials, AWSFailure>) -> Void) {
    do throws(AWSFailure) {
      try provider(for: subject).credentials { [issued] result in
        guard case .success(let credentials) = result else { return completion(result) }
        issued.add(IssuedSessions.Session(subject: subject, credentials: credentials)) { completion(result) }
      }
    } catch { completion(.failure(error)) }
  }

  private func refreshLater() {
    queue.asyncAfter(deadline: .now() + RoleSessions.interval) { [weak self] in
      self?.refreshAll()
      self?.refreshLater()
    }
  }

  /// One at a time, so that a function's own request waits for at most one other. A provider calls STS only when that is due.
  private func refreshAll() {
    let subjects: Set<RoleSubject> = state.withLock { exchange(&$0.expected, with: []).union($0.providers.keys) }
    for subject in subjects {
      guard state.withLock({ $0.isServed })(subject) else {
        state.withLock { $0.providers[subject] = nil }
        continue
      }
      let done: DispatchSemaphore = DispatchSemaphore(value: 0)
      credentials(for: subject) { _ in done.signal() }
      done.wait()
    }
  }
}
