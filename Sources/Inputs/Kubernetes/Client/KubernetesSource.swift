// Feeds the objects of a Kubernetes cluster to a consumer, and passes the consumer's results to the writer.
import Config
import Dispatch
import Runtime

/// SAFETY: (@unchecked Sendable) the public methods may be called from any thread. All state but `ready` is confined to the client's queue.
public final class KubernetesSource: @unchecked Sendable {
  /// While one of these kinds is out of date, new and changed routes wait: what protects them may be missing.
  static let protectingKinds: Set<ObjectKind> = [.policy, .referenceGrant, .backendTLSPolicy, .namespace]
  private static let protectedKinds: Set<ObjectKind> = [.gateway, .listenerSet, .httpRoute, .grpcRoute, .tcpRoute, .tlsRoute]
  /// While one of these is out of date, nothing is written: the node could delete the Service of a Gateway that it has not seen yet.
  private static let owningKinds: Set<ObjectKind> = [.gatewayClass, .gateway, .listenerSet, .ingressClass, .ingress, .service]

  private enum InstallationCheck { case due, running, done }

  private let client: APIClient
  private let consumer: any ObjectConsumer
  private let writer: ClusterWriter
  private let ready: Locked<Bool> = Locked(false)
  private var watchers: [KindWatcher] = []
  private lazy var named: NamedObjects = NamedObjects(client: client) { [weak self] in self?.deliver($0) }
  private var filter: ChangeFilter = ChangeFilter()
  private var deferred: [ObjectKey: ObjectChange] = [:]
  private var hasChanges: Bool = true
  private var isScheduled: Bool = false
  private var installationCheck: InstallationCheck = .due

  /// - Throws: if the kubeconfig or the pod's service account cannot be used. The API server need not be up.
  public init(
    settings: KubernetesSettings, nodeName: String, environment: [String: String], consumer: any ObjectConsumer,
    log: @escaping @Sendable (KubernetesLogEntry) -> Void
  ) throws(KubernetesError) {
    self.consumer = consumer
    client = APIClient(try ClusterCredentials(settings, environment: environment), monitor: SourceMonitor(log: log))
    writer = ClusterWriter(try settings.resolved(environment: environment), nodeName: nodeName, client: client)
    watchers = ObjectKind.allCases.map { kind in
      KindWatcher(kind, client: client, timeout: settings.watchTimeout) { [weak self] in self?.receive($0, of: kind) }
    }
  }

  /// Whether the first complete state was published. It stays true while the API server is down.
  public var isReady: Bool { ready.withLock { $0 } }

  @Sendable public func families() -> [MetricFamily] { client.monitor.families }

  /// The families without series, for a node that has no source.
  public static var emptyFamilies: [MetricFamily] { SourceMonitor.families(of: [:]) }

  public func start() {
    client.soon { [self] in
      for watcher in watchers { watcher.list() }
      detectOutage(seconds: 0)
    }
  }

  /// A start that merely takes long must not serve outdated objects, so the wait depends on the signs of an outage.
  private func detectOutage(seconds: Int) {
    guard !isReady else { return }
    let limit: Int = watchers.contains(where: \.cannotList) ? 2 : watchers.contains(where: \.hasListed) ? 60 : 8
    if seconds >= limit { return consumer.publishSavedState() }
    client.after(.seconds(1)) { [weak self] in self?.detectOutage(seconds: seconds + 1) }
  }

  /// Publishes the changes that have arrived, ends the watches and releases the Lease.
  /// Blocks for at most ten seconds while changes are queued, and two more for the API server.
  public func stop() {
    let published = DispatchSemaphore(value: 0)
    let released = DispatchSemaphore(value: 0)
    client.soon { [self] in
      if isReady { translate() }
      published.signal()
      writer.stop { [self] in
        client.close()
        released.signal()
      }
    }
    _ = published.wait(timeout: .now() + .seconds(10))
    _ = released.wait(timeout: .now() + .seconds(2))
  }

  /// Runs `work` on the consumer's queue, and then translates and publishes.
  public func perform(_ work: @escaping @Sendable () -> Void) {
    client.soon { [self] in
      work()
      deliver([])
    }
  }

  private var knowsProtections: Bool { areCurrent(Self.protectingKinds) }

  private func areCurrent(_ kinds: Set<ObjectKind>) -> Bool { watchers.allSatisfy { $0.isCurrent || !kinds.contains($0.kind) } }

  private func receive(_ report: KindWatcher.Report, of kind: ObjectKind) {
    switch report {
    case .changes(let changes):
      if kind.isReadOnDemand { for change in changes { named.refresh(change.key) } } else { accept(changes, of: kind) }
    case .listed(let keys):
      if kind.isReadOnDemand { named.refreshAll(of: kind) } else { accept(filter.removals(of: kind, keeping: keys), of: kind) }
      if knowsProtections && !deferred.isEmpty { deliver(Array(exchange(&deferred, with: [:]).values)) }
    case .recovered: for watcher in watchers { watcher.retryNow() }
    }
    schedule()
  }

  private func accept(_ changes: [ObjectChange], of kind: ObjectKind) {
    let mustWait: Bool = Self.protectedKinds.contains(kind) && isReady && !knowsProtections
    var admitted: [ObjectChange] = []
    for change in changes {
      writer.observe(change)
      guard filter.admit(change) else { continue }
      deferred[change.key] = mustWait && change.object != nil ? change : nil
      if deferred[change.key] == nil { admitted.append(change) }
    }
    client.monitor.set(.objects, kind.rawValue, to: filter.count(of: kind))
    if !admitted.isEmpty { deliver(admitted) }
  }

  private func deliver(_ changes: [ObjectChange]) {
    consumer.update(changes)
    hasChanges = true
    schedule()
  }

  /// Events that are already queued join the same translation, so a burst needs few translations and a single event waits for no timer.
  private func schedule() {
    guard !exchange(&isScheduled, with: true) else { return }
    client.soon { [self] in
      isScheduled = false
      if isReady || (watchers.allSatisfy(\.hasListed) && knowsProtections) { translate() }
    }
  }

  private func checkInstallation() {
    installationCheck = .running
    writer.lease.checkInstallation { [self] isNew in
      if isNew { consumer.useNewDefaults() }
      installationCheck = .done
      schedule()
    }
  }

  private func translate() {
    if installationCheck == .due { checkInstallation() }
    guard installationCheck == .done, named.isComplete else { return }
    if hasChanges {
      let requests: SourceRequests = consumer.translate()
      writer.record(requests.writes)
      named.update(named: requests.named, released: requests.released)
      guard named.isComplete else { return writer.suspend() }
      hasChanges = false
      consumer.publish()
    }
    if !ready.withLock({ exchange(&$0, with: true) }) {
      client.monitor.info("all Kubernetes kinds are listed")
      named.limitsWaiting = true
      writer.start()
    }
    if consumer.isServed && deferred.isEmpty && areCurrent(Self.owningKinds) { writer.flush() } else { writer.suspend() }
  }
}
