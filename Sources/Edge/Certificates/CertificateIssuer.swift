// Orders and renews this node's share of the automatic certificates, one after the other, on a thread of its own.
import ACME
import AWSWire
import ClusterServices
import Config
import DNS
import Dispatch
import Observability
import Runtime

final class CertificateIssuer: Sendable {
  private struct State {
    var configuration: Configuration
    var http: HTTPClient
    /// Names whose backoff a start or a reload has ended.
    var retries: Set<String>
    var aloneSince: MonotonicTime?
    var issued: UInt64 = 0
    var failed: UInt64 = 0
  }

  private static let interval: Duration = .milliseconds(500)
  /// A node that cannot reach its cluster waits this long, because the others may be ordering the same names.
  private static let isolationDelay: Duration = .seconds(60)
  /// After its own failure a node lets the others try first, because their path to the authority may work.
  private static let handOverSeconds: Int64 = 2

  private let store: CertificateStore
  private let claims: OrderClaims
  private let mirror: RegisterMirror
  private let log: NodeLog
  private let onIssued: @Sendable () -> Void
  private let state: Locked<State>
  /// Empty once the issuer must stop, which ends every pause.
  private let running: DispatchGroup = DispatchGroup()
  private let thread: DispatchGroup = DispatchGroup()

  init(
    _ configuration: Configuration, store: CertificateStore, claims: OrderClaims, mirror: RegisterMirror, log: NodeLog,
    onIssued: @escaping @Sendable () -> Void
  ) {
    (self.store, self.claims, self.mirror, self.log, self.onIssued) = (store, claims, mirror, log, onIssued)
    state = Locked(
      State(configuration: configuration, http: HTTPClient(trustPath: configuration.acme.trust), retries: Set(configuration.acmeNames)))
    running.enter()
    DispatchQueue(label: "acme").async(group: thread) { [self] in
      repeat { turn() } while (try? pause(CertificateIssuer.interval)) != nil
    }
  }

  var orders: (issued: UInt64, failed: UInt64) { state.withLock { ($0.issued, $0.failed) } }

  /// Takes over a reloaded configuration. Names that have failed are tried again at once.
  func use(_ configuration: Configuration) {
    let retired: HTTPClient? = state.withLock { state in
      defer { (state.configuration, state.retries) = (configuration, Set(configuration.acmeNames)) }
      guard configuration.acme.trust != state.configuration.acme.trust else { return nil }
      return exchange(&state.http, with: HTTPClient(trustPath: configuration.acme.trust))
    }
    retired?.shutdown()
  }

  /// Abandons the work in progress, which another node or the next start takes up.
  func stop() {
    running.leave()
    state.withLock { $0.http }.shutdown()
    thread.wait()
  }

  func pause(_ duration: Duration) throws(ACMEError) {
    if running.wait(timeout: .now() + .nanoseconds(Int(duration.wholeNanoseconds))) == .success { throw ACMEError("the node is stopping") }
  }

  private var isStopping: Bool { running.wait(timeout: .now()) == .success }

  private func turn() {
    let configuration: Configuration = state.withLock { $0.configuration }
    let (directory, names): (String, [String]) = (configuration.acme.directory, configuration.acmeNames)
    claims.release(except: Set(((names.isEmpty ? [] : [""]) + names).map { SealedRecord.id(directory: directory, name: $0) }))
    guard !names.isEmpty, !waitsForCluster() else { return }
    store.synchronize()
    for name in names where !isStopping { try? attend(to: name, configuration) }
  }

  private func waitsForCluster() -> Bool {
    let isAlone: Bool = mirror.cluster?.isIsolated() ?? false
    let now: MonotonicTime = SystemTime().monotonic()
    return state.withLock { state in
      state.aloneSince = isAlone ? state.aloneSince ?? now : nil
      return state.aloneSince.map { now - $0 < CertificateIssuer.isolationDelay } ?? false
    }
  }

  /// - Throws: only when the node stops.
  private func attend(to name: String, _ configuration: Configuration) throws(ACMEError) {
    let settings: Configuration.ACMESettings = configuration.acme
    let id: String = SealedRecord.id(directory: settings.directory, name: name)
    let skipsBackoff: Bool = state.withLock { $0.retries.remove(name) != nil }
    var record: CertificateRecord = store.certificate(directory: settings.directory, name: name)
    let yields: Bool = record.failure?.node == claims.me && !claims.peers.isEmpty
    let now: Int64 = SystemTime().seconds - (yields && !skipsBackoff ? CertificateIssuer.handOverSeconds : 0)
    guard record.work(at: now, skipsBackoff: skipsBackoff) != nil, let accountKey = try accountKey(settings.directory),
      try claims.acquire(id, takingFrom: record.failure?.node, pause: pause)
    else { return }
    store.synchronize()
    record = store.certificate(directory: settings.directory, name: name)
    switch record.work(at: SystemTime().seconds, skipsBackoff: skipsBackoff) {
    case .order?: order(record, id: id, accountKey: accountKey, configuration)
    case .fetchAdvice?: fetchAdvice(record, accountKey: accountKey, settings)
    case nil: break
    }
  }

  /// The cluster has one account for each authority. Returns nil while another node creates its key.
  private func accountKey(_ directory: String) throws(ACMEError) -> String? {
    if let known = store.accountKey(directory: directory) { return known }
    guard try claims.acquire(SealedRecord.id(directory: directory, name: ""), takingFrom: nil, pause: pause) else { return nil }
    store.synchronize()
    if store.accountKey(directory: directory) == nil { store.save(accountKey: try PrivateKey().pem, directory: directory) }
    return store.accountKey(directory: directory)
  }

  private func session(_ settings: Configuration.ACMESettings, accountKey: String) throws(ACMEError) -> ACMESession {
    try ACMESession(directory: settings.directory, accountKey: try PrivateKey(pem: accountKey), http: state.withLock { $0.http })
  }

  private func order(_ due: CertificateRecord, id: String, accountKey: String, _ configuration: Configuration) {
    let settings: Configuration.ACMESettings = configuration.acme
    let attempt = OrderAttempt(due, id: id, dns: configuration.dns, store: store, claims: claims, issuer: self)
    defer { attempt.withdrawChallenge() }
    log.info("ordering a certificate", ["name": .string(due.name), "resumed": .bool(due.order != nil)])
    do throws(ACMEError) {
      let session: ACMESession = try session(settings, accountKey: accountKey)
      try session.register(email: settings.email, external: settings.externalAccount)
      // Each failure moves on to the next kind of challenge.
      let kinds: [Challenge.Kind] = configuration.challengeKinds(for: due.name)
      let first: Int = (due.failure?.count ?? 0) % max(kinds.count, 1)
      let order = CertificateOrder(session, due, kinds: Array(kinds[first...] + kinds[..<first]), profile: settings.profile, host: attempt)
      let issued: CertificateRecord.Issued = try order.run()
      attempt.record.complete(issued, firstDelay: settings.retrySeconds)
      store.save(attempt.record)
      state.withLock { $0.issued += 1 }
      log.info("obtained a certificate", ["name": .string(due.name), "not_after": CertificateService.date(issued.notAfter)])
      onIssued()
    } catch {
      guard !isStopping, claims.holds(id) else { return }
      attempt.record.fail(error, node: claims.me, firstDelay: settings.retrySeconds, now: SystemTime().seconds)
      store.save(attempt.record)
      state.withLock { $0.failed += 1 }
      log.error(
        "cannot obtain a certificate; still serving the previous or a temporary one; correct the cause and reload, or wait for the retry",
        [
          "name": .string(due.name), "reason": .string(error.description),
          "retry_at": CertificateService.date(attempt.record.failure?.retryAt),
        ])
    }
  }

  private func fetchAdvice(_ due: CertificateRecord, accountKey: String, _ settings: Configuration.ACMESettings) {
    var record: CertificateRecord = due
    var (window, retryAfter): (ClosedRange<Int64>?, Int64?) = (nil, nil)
    do throws(ACMEError) {
      let advice = try session(settings, accountKey: accountKey).renewalWindow(of: record.issued?.renewalID ?? "")
      (window, retryAfter) = (advice?.window, advice?.retryAfter)
    } catch {
      if isStopping { return }
      retryAfter = error.retryAfter
      log.warning(
        "cannot read renewal information; keeping the schedule", ["name": .string(due.name), "reason": .string(error.description)])
    }
    record.follow(window: window, retryAfter: retryAfter, firstDelay: settings.retrySeconds, now: SystemTime().seconds)
    store.save(record)
  }
}
