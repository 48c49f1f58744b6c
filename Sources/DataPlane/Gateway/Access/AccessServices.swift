// What access checks need from the node: identities, trust stores, and which listeners are private.
import APIModel
import AWSWire
import Auth
import Proxy
import WAF

/// Snapshots share one until a listener or a trust store changes.
///
/// SAFETY: (@unchecked Sendable) each element of `workers` is used only by the worker with that index. The rest is immutable.
public final class AccessServices: @unchecked Sendable {
  /// What one worker reuses from request to request.
  final class WorkerState {
    let authenticator: IAMAuthenticator = IAMAuthenticator()
    lazy var firewall: WAFEvaluator = WAFEvaluator()
    var fields: [RequestBytes.Field] = []
    /// The pipeline's form of recent callers. A new one replaces the one in its slot.
    var callers: [(identity: IAMIdentity, caller: CallerIdentity)?] = Array(repeating: nil, count: IAMAuthenticator.signersMax)
  }

  /// More than `node.workers` can be.
  private static let workersMax: Int = 4_096

  public let identities: IdentityStore
  let trustStores: [String: TLSTrustStore]
  /// Only of the domains and APIs that have some.
  let hosts: [HostRestrictions.Owner: HostRestrictions]
  let hasPrivateListener: Bool
  private let listeners: [PrivateEndpoint?]
  private let workers: UnsafeMutableBufferPointer<WorkerState?> = .allocate(capacity: AccessServices.workersMax)

  /// - Parameter listeners: in the snapshot's order; nil for a public one.
  public init(
    identities: IdentityStore = IdentityStore(), trustStores: [String: TLSTrustStore] = [:], listeners: [PrivateEndpoint?] = [],
    hosts: [HostRestrictions.Owner: HostRestrictions] = [:]
  ) {
    (self.identities, self.trustStores, self.listeners) = (identities, trustStores, listeners)
    self.hosts = hosts
    hasPrivateListener = listeners.contains { $0 != nil }
    workers.initialize(repeating: nil)
  }

  deinit { workers.deinitialize().deallocate() }

  /// Whether routes that were compiled with one of the two can go on with it. Routes do not read `hosts`.
  func checksAlike(_ other: AccessServices) -> Bool {
    identities === other.identities && listeners == other.listeners
      && trustStores.mapValues(ObjectIdentifier.init) == other.trustStores.mapValues(ObjectIdentifier.init)
  }

  func endpoint(ofListener listener: Int) -> PrivateEndpoint? { listeners.indices.contains(listener) ? listeners[listener] : nil }

  /// False also if there is no such store.
  func hasTrustedCertificate(_ request: RequestView, store name: String) -> Bool {
    trustStores[name]?.accepts(request, now: request.wallTime) ?? false
  }

  func state(of worker: Worker) -> WorkerState {
    precondition(worker.index < workers.count, "more workers than access checks have room for")
    if let state = workers[worker.index] { return state }
    let state: WorkerState = WorkerState()
    workers[worker.index] = state
    return state
  }
}

/// What `tidegate explain` assumes about the sender of a request.
public final class ExplainedCaller: Sendable {
  let identity: IAMIdentity?
  let endpoint: PrivateEndpoint?
  let hasPrivateListener: Bool

  /// - Parameter endpoint: nil if the request arrives on a public listener.
  public init(identity: IAMIdentity?, endpoint: PrivateEndpoint?, hasPrivateListener: Bool) {
    (self.identity, self.endpoint, self.hasPrivateListener) = (identity, endpoint, hasPrivateListener)
  }
}
