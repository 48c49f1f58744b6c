// The interface through which the admin API reads and changes the node. A worker's state can be read only on the worker's own thread, so
// methods that need it take a completion handler.
import APIModel
import Cache
import Catalog
import Config
import ControlPlane
import Events
import Gateway
import Proxy
import Runtime
import Telemetry

/// The node as the admin listener sees it. Every call comes on the admin worker's thread and must not block it.
public protocol AdminSource: AnyObject, Sendable {
  /// Why the node should get no traffic now, in words for people; empty when it should.
  func readiness() -> [String]

  /// The configuration in effect as JSON, secrets redacted (`Configuration.redactedJSON`).
  func configurationJSON() -> String

  /// Asks every worker for its report; `WorkerPoll.reports` does all of it.
  /// - Parameter completion: to be called once, on `worker`'s thread.
  func gatherReports(on worker: Worker, _ completion: @escaping @Sendable ([WorkerReport]) -> Void)

  /// The clients' connections that come first, of all workers.
  /// - Parameter completion: to be called once, on any thread.
  func gatherConnections(max count: Int, _ completion: @escaping @Sendable (ConnectionsReport) -> Void)

  /// Loads the configuration again, and deploys the documents that have changed on all nodes.
  /// - Parameter completion: to be called once, on any thread.
  func requestReload(_ question: ReloadQuestion, _ completion: @escaping @Sendable (ReloadOutcome) -> Void)

  /// The deployments that this node knows of, without the state of each node.
  func deployments() -> DeploymentView
  /// The same with the state of each node, this one first.
  /// - Parameter completion: to be called once, on any thread.
  func gatherDeployments(_ completion: @escaping @Sendable (DeploymentView) -> Void)
  func deploymentCounts() -> DeploymentCounts

  /// For `GET /records` and `POST /records/recover`. Both block, so call them from `offload`.
  func recordReport() -> JSONValue
  func recoverRecords() -> LocalResponse

  /// The IAM users, roles and policies. Call it from `offload`.
  func identityListing() -> JSONValue
  /// Carries out one of the requests that `IdentityRequests` describes. It blocks, so call it from `offload`.
  func changeIdentity(_ path: AdminPath, body: [UInt8]) -> LocalResponse

  /// The least severity that the node's log takes.
  var logLevel: Configuration.Log.Level { get }

  /// Changes it until the next reload.
  func set(logLevel: Configuration.Log.Level)

  /// The same on every node that lives.
  /// - Parameter completion: to be called once, on any thread, with what each has answered.
  func setEverywhere(logLevel: Configuration.Log.Level, _ completion: @escaping @Sendable ([NodeView]) -> Void)

  /// Drops the cached authorizer results of all nodes, and reports each node's response.
  func flushAuthorizers(_ completion: @escaping @Sendable ([NodeView]) -> Void)

  /// Takes note of what an operator has asked for.
  func record(_ request: OperatorRequest)

  /// What operators have changed lately on this node, the latest first.
  func recentChanges() -> [(time: WallTime, request: OperatorRequest)]

  /// The stages that are served, as `/stages` shows them.
  func stages() -> JSONValue

  func functions() -> CatalogTable<CatalogFunction>
  var asyncCalls: AsyncCalls? { get }
  var scheduler: Scheduler? { get }
  var maintenance: (any Maintenance)? { get }

  /// The routes that are served, with their pipeline steps.
  func routeOutlines() -> [RouteOutline]

  var recentErrors: RecentErrors { get }
  var inspector: any Inspector { get }

  /// Begins to drain the node, as SIGTERM does.
  func requestDrain()
  /// Begins an upgrade, as SIGUSR2 does.
  func requestUpgrade()

  /// The cluster as this node sees it; nil when it stands alone by configuration.
  func cluster() -> ClusterView?

  /// This node's cache.
  func cache() -> CacheView

  /// What limits on requests did, and to whom.
  func limits() -> LimitsView

  /// What API keys have used of their quotas.
  func usage() -> [KeyUsage]

  /// The same for one key; nil if there is no such key.
  func usage(ofKey name: String) -> [KeyUsage]?

  /// Runs work that may take long, such as listing all keys, on another thread. `usage()` is called there.
  func offload(_ work: @escaping @Sendable () -> Void)

  /// Stores what `addUsage` has added, and sends it to the other nodes.
  /// - Parameter completion: to be called once, on any thread.
  func confirmUsage(of quota: KeyQuota, _ completion: @escaping @Sendable (ChangeReceipt) -> Void)

  /// Whether this node has stored a change that it has just made, and which nodes it cannot reach. From any thread.
  func receipt(for change: ConfirmedChange) -> ChangeReceipt

  /// Stores that cannot be written, and the loss of the cluster.
  func problems() -> [NodeProblem]

  /// Imports keys in AWS's CSV format.
  /// - Parameter completion: to be called once, on any thread.
  func requestKeyImport(csv: [UInt8], _ completion: @escaping @Sendable (KeyOutcome) -> Void)

  /// Lets a key ask for more in the present period.
  /// - Returns: what it then has; nil where there is no such key, or no quota of such a plan for it.
  func addUsage(_ units: UInt64, key: String, plan: String) -> KeyUsage?

  /// The API keys and usage plans of all origins.
  func keyCatalog() -> KeyCatalog

  /// - Parameter completion: to be called once, on any thread.
  func requestKeyChange(_ change: KeyChange, _ completion: @escaping @Sendable (KeyOutcome) -> Void)

  /// Keys that are asked for most, in no order.
  func hotKeys() -> [String]

  /// Keys that a GET of a URL may have, by the routes' rules; nil for what is no URL.
  func cacheQuestion(url: String, request: HeadFields) -> CacheQuestion?

  /// The nodes that keep a key, by name, its owner first; empty for a node that stands alone.
  func placement(of key: [UInt8]) -> [String]

  /// Shows entries of this node's cache.
  /// - Parameter completion: to be called once, on any thread.
  func inspectCache(_ question: CacheQuestion, _ completion: @escaping @Sendable (CacheInspection) -> Void)

  /// Purges here and on all other nodes.
  /// - Parameters:
  ///   - nanoseconds: how long to wait for the nodes that live.
  ///   - completion: to be called once, on any thread; with nil where too many purges wait already, or this node ends.
  func requestPurge(_ purge: Purge, within nanoseconds: UInt64, _ completion: @escaping @Sendable (PurgeReport?) -> Void)

  /// The certificates that the listeners show, by the listener's address.
  func certificates() -> [(listener: String, certificate: TLSCertificate)]

  /// The state of ordering and renewal, by name.
  func automaticCertificateStatus() -> [String: JSONValue]

  /// Somebody has shown a secret that is none of this listener's.
  func noteWrongSecret(_ client: SocketAddress)
  /// How often.
  var wrongSecrets: UInt64 { get }

  /// Seconds of finished minutes that CloudWatch does not have yet; nil where nothing is sent there.
  func secondsBehindCloudWatch() -> Int?

  /// What every node that lives answers to a GET of the admin listener, this one too.
  /// - Parameters:
  ///   - target: path and query.
  ///   - completion: to be called once, on any thread.
  func gatherViews(_ target: String, _ completion: @escaping @Sendable ([NodeView]) -> Void)

  /// Minutes of some series, whichever node has counted them; both ends are among them.
  /// - Parameters:
  ///   - series: `TrafficSeries.number`
  ///   - periods: in which they may be summed up; nil where each minute is needed.
  ///   - isLocal: only those that this node has counted, or keeps for others.
  ///   - completion: to be called once, on any thread.
  func findTraffic(
    _ series: [UInt64], from: UInt32, through: UInt32, periods: TrafficPeriods?, isLocal: Bool,
    _ completion: @escaping @Sendable (ClusterTraffic) -> Void)

  /// Every series that some node knows.
  /// - Parameter completion: to be called once, on any thread.
  func trafficSeries(_ completion: @escaping @Sendable ([KnownSeries]) -> Void)

  /// Says goodbye to the cluster.
  /// - Parameter completion: to be called once, on any thread.
  func requestLeave(_ completion: @escaping @Sendable () -> Void)
}

extension AdminSource {
  public var asyncCalls: AsyncCalls? { nil }
  public var scheduler: Scheduler? { nil }
  public var maintenance: (any Maintenance)? { nil }
}

/// A change that collects the other nodes' confirmations by itself.
public enum ConfirmedChange { case deployment, purge }

/// What one node answers to a question for all of them.
public struct NodeView: Sendable {
  public var node: String
  /// Nil: the node did not answer in time.
  var response: LocalResponse?

  public init(node: String, response: LocalResponse?) { (self.node, self.response) = (node, response) }
}

/// A request that was to change something, as the log has it.
public struct OperatorRequest: Sendable, Equatable {
  /// Path and query.
  public var target: String
  /// What it carried; no secret is ever asked for so.
  public var body = ""
  public var client: SocketAddress
  /// What let it in: `token`, `certificate` with its subject, or `this machine` where no secret is asked for.
  public var admission: String
  /// That it was answered with.
  public var status: Int

  public init(target: String, body: String = "", client: SocketAddress, admission: String, status: Int) {
    (self.target, self.body, self.client, self.admission) = (target, body, client, admission)
    self.status = status
  }

  public var tookEffect: Bool { status < 400 || status == ChangeViews.notDurableStatus }
}

/// How a reload ended.
public enum ReloadOutcome: Sendable, Equatable {
  case applied(revision: UInt64, warnings: [String], deployments: DeploymentReport = DeploymentReport())
  /// The configuration that was in effect stays so. One text a fault, with its place in the file.
  case refused(faults: [String])
  /// No reload was tried: one is under way, or the node drains.
  case unavailable(String)
}

/// The cache as the admin endpoint shows it.
public struct CacheView: Sendable {
  public var report: CacheReport
  /// What became of requests, by the words of `tidegate_cache_requests_total`.
  public var results: [(name: String, count: UInt64)]

  /// Hits that were answered from disk.
  public var diskHits: UInt64

  public init(report: CacheReport = CacheReport(), results: [(name: String, count: UInt64)] = [], diskHits: UInt64 = 0) {
    self.diskHits = diskHits
    self.report = report
    self.results = results
  }
}

/// What does not change while the process lives.
public struct AdminIdentity: Sendable {
  public var name: String
  public var version: String
  public var workers: Int
  public var started: MonotonicTime

  public init(name: String, version: String, workers: Int, started: MonotonicTime) {
    self.name = name
    self.version = version
    self.workers = workers
    self.started = started
  }
}

/// Who may use the admin listener, and under which names.
public struct AdminOptions: Sendable {
  /// Where it listens; the port that it got, where the configuration left the choice to the kernel.
  public var listen: HostPort
  public var token: String?
  /// Lets in who only asks.
  public var readToken: String?
  /// Client certificates are verified on the listener: one stands in for the token.
  public var trustsCertificates: Bool
  /// Whose certificates may change things; others only ask. `*` for all.
  public var operators: [String]
  /// Secrets of AWS clients by their ids.
  public var accessKeys: [String: String]
  /// The names of the certificates that the listener shows; `*.` stands for one label.
  public var certifiedNames: [String] = []

  public init(
    listen: HostPort, token: String? = nil, readToken: String? = nil, trustsCertificates: Bool = false, operators: [String] = ["*"],
    accessKeys: [String: String] = [:]
  ) {
    self.operators = operators
    self.accessKeys = accessKeys
    self.readToken = readToken
    self.listen = listen
    self.token = token
    self.trustsCertificates = trustsCertificates
  }

  /// - Parameter port: the port that the listener got.
  public init(_ admin: Configuration.Admin, port: UInt16) {
    self.init(
      listen: HostPort(host: admin.listen.host, port: port), token: admin.token, readToken: admin.readToken,
      trustsCertificates: admin.tls.map { $0.clientMode != .off } ?? false, operators: admin.operators,
      accessKeys: Dictionary(admin.accessKeys.map { ($0.name, $0.value) }) { first, _ in first })
  }
}

extension AdminSource {
  /// Writes the audit line of a caller without a valid secret, unless there have been too many of them.
  public func record(ofStranger request: OperatorRequest, _ limiter: AuditLimiter?) {
    guard let omitted = limiter?.admit(request.client.hostText, at: SystemTime().monotonic()) else { return }
    var line: OperatorRequest = request
    if omitted > 0 { line.admission += " (\(omitted) earlier lines of unauthenticated callers were omitted)" }
    record(line)
  }
}
