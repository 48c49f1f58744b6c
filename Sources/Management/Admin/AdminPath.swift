// The paths of the admin API. The router, the index and the documentation are all derived from this list.
import Foundation
import Runtime

/// The form of an answer, as `?format=` names it.
public enum AdminFormat: String, Sendable {
  case json, text
}

/// A path of the admin listener.
public enum AdminPath: String, CaseIterable, Sendable {
  case index = "/"
  case document = "/openapi.json"
  case health = "/healthz"
  case readiness = "/readyz"
  case metrics = "/metrics"
  case statistics = "/stats"
  case upstreams = "/upstreams"
  case connections = "/connections"
  case members = "/members"
  case forgetMember = "/members/forget"
  case prepareBackup = "/backup/prepare"
  case resume = "/resume"
  case records = "/records"
  case recover = "/records/recover"
  case ring = "/ring"
  case keys = "/keys"
  case cache = "/cache"
  case limits = "/limits"
  case usage = "/usage"
  case configuration = "/config"
  case deployments = "/deployments"
  case apis = "/apis"
  case stages = "/stages"
  case stageDocument = "/stages/openapi"
  case functions = "/functions"
  case events = "/events"
  case retryEvents = "/events/retry"
  case deleteEvents = "/events/delete"
  case schedules = "/schedules"
  case runSchedule = "/schedules/run"
  case functionStates = "/functions/state"
  case invokeFunction = "/functions/invoke"
  case stacks = "/stacks"
  case localData = "/local-data"
  case sendLocalMessage = "/local-data/send"
  case purgeLocalData = "/local-data/purge"
  case kubernetes = "/kubernetes"
  case firewall = "/waf"
  case firewallSamples = "/waf/samples"
  case requests = "/requests"
  case startCapture = "/requests/capture"
  case stopCapture = "/requests/stop"
  case sendRequest = "/requests/send"
  case explain = "/explain"
  case certificates = "/certs"
  case errors = "/errors"
  case overview = "/overview"
  case page = "/ui"
  case logLevel = "/log-level"
  case reload = "/reload"
  case drain = "/drain"
  case upgrade = "/upgrade"
  case leave = "/leave"
  case purge = "/purge"
  case extendQuota = "/usage/extend"
  case apiKeys = "/api-keys"
  case createKey = "/api-keys/create"
  case changeKey = "/api-keys/change"
  case rotateKey = "/api-keys/rotate"
  case deleteKey = "/api-keys/delete"
  case importKeys = "/api-keys/import"
  case authorizers = "/authorizers"
  case flushAuthorizers = "/authorizers/flush"
  case identities = "/iam"
  case putIdentity = "/iam/put"
  case deleteIdentity = "/iam/delete"
  case createAccessKey = "/iam/access-keys/create"
  case createSession = "/iam/sessions/create"

  /// Whether a POST changes something here.
  public var changes: Bool {
    switch self {
    case .startCapture, .stopCapture, .sendRequest, .invokeFunction, .explain, .sendLocalMessage, .purgeLocalData: true
    case .kubernetes, .localData: false
    case .requests, .functionStates, .stacks, .stageDocument, .firewall, .firewallSamples: false
    case .logLevel, .reload, .drain, .upgrade, .leave, .purge, .extendQuota, .createKey, .changeKey, .rotateKey, .deleteKey, .importKeys,
      .putIdentity, .deleteIdentity, .createAccessKey, .createSession, .flushAuthorizers, .retryEvents, .deleteEvents, .runSchedule,
      .recover, .forgetMember, .prepareBackup, .resume:
      true
    case .index, .document, .health, .readiness, .metrics, .statistics, .upstreams, .connections, .members, .ring, .keys, .cache, .limits,
      .usage, .configuration, .deployments, .apis, .stages, .functions, .certificates, .errors, .overview, .page, .authorizers, .identities,
      .apiKeys, .events, .schedules, .records:
      false
    }
  }

  /// Whether a POST acts on an API, a function or local data instead of changing the node. Its body may hold a client's credentials.
  public var isProbe: Bool { [.sendRequest, .invokeFunction, .explain, .sendLocalMessage, .purgeLocalData].contains(self) }

  /// Whether a GET tells something, and changes nothing.
  public var tells: Bool { !changes || self == .logLevel || self == .upgrade }

  /// Whether everybody may ask: balancers and schedulers that probe carry no secret.
  public var isFree: Bool { self == .health || self == .readiness }

  public var summary: String {
    switch self {
    case .index: "This list."
    case .document: "This list as an OpenAPI document."
    case .health: "200 while the process answers."
    case .readiness: "200 when the node should get traffic, else 503 with the reasons."
    case .metrics: "Metrics in the Prometheus text format."
    case .statistics: "Requests, latencies and upstreams at a glance."
    case .upstreams: "Every endpoint in detail."
    case .connections: "Client connections, those with the longest-running requests first: /connections?limit=100."
    case .members: "Every node known to this one, with its state."
    case .forgetMember: "Removes a dead member on all nodes: {\"name\":…}."
    case .prepareBackup: "Brings this node's data folder up to date with the cluster, or returns why it cannot."
    case .resume: "Starts the triggers and schedules that a restore has paused, on all nodes."
    case .records: "The leader and the voters of the management APIs' records, and whether this node can be stopped safely."
    case .recover: "After most voters are lost for good, makes the cluster take changes again with the records of this node."
    case .ring: "Each node's share of the keys. With ?key= and a URL or a key from /cache, the nodes for that key, owner first."
    case .keys: "Ids of the cluster keys, the encrypting key first."
    case .cache:
      "The response cache of this node: sizes, evictions, hits and misses, purges; with ?url= or ?key=, single entries and their owner."
    case .purge:
      "Purges the cache of all nodes: {\"url\":…}, {\"prefix\":…}, {\"tag\":…} or {\"all\":true}, with \"soft\":true to mark stale."
    case .limits: "Rate-limit statistics, and the clients that this node is rejecting now."
    case .usage: "Quota usage across all nodes, for all API keys or for one: /usage?key=NAME."
    case .extendQuota: "Raises an API key's quota for the current period: {\"key\":…, \"plan\":…, \"add\":1000}."
    case .apiKeys: "API keys and usage plans of all origins, without the keys' values."
    case .createKey: "Creates an API key on all nodes: {\"name\":…, \"plans\":[…]}; its value is returned once."
    case .changeKey: "Changes a key that the admin API created: {\"name\":…, \"enabled\":false, \"plans\":[…]}."
    case .rotateKey: "Gives such a key another value: {\"name\":…}."
    case .deleteKey: "Deletes such a key: {\"name\":…}."
    case .importKeys: "Imports API keys from a file in AWS's CSV format, sent as text/csv. A file with an error changes nothing."
    case .authorizers: "The token issuers in use with their key ids and latest errors, and the size of the authorizers' result cache."
    case .flushAuthorizers: "Drops the cached results of all authorizers on all nodes, and fetches the issuers' keys again."
    case .identities: "IAM users, roles and policies from the configuration file, stacks and the admin API, without secrets."
    case .putIdentity: "Creates or replaces on all nodes: {\"user\" or \"role\":…, \"policies\":[…]} or {\"policy\":…, \"document\":{…}}."
    case .deleteIdentity: "Deletes {\"user\":…}, {\"role\":…}, {\"policy\":…} or {\"user\":…, \"access_key\":ID}."
    case .createAccessKey: "Creates an access key for {\"user\":…}. The secret is returned once."
    case .createSession: "Issues temporary credentials: {\"role\" or \"user\":…, \"seconds\":3600}."
    case .configuration: "The configuration in effect, secrets redacted."
    case .apis: "Requests by API, stage and route, over all nodes, in the last minutes: /apis?minutes=5."
    case .stages:
      "Every stage that is served: its addresses, deployment, canary, variables, limits, cache and logs. Also domains and listeners."
    case .functions: "Every function of the configuration, its stacks and the Lambda API, with its origin and without secrets."
    case .events: "The waiting and failed asynchronous calls of all nodes: /events?function=NAME&state=failed."
    case .retryEvents: "Runs failed events again: {\"id\":…} or {\"function\":…}."
    case .deleteEvents: "Deletes failed events: {\"id\":…} or {\"function\":…}; with \"state\":\"waiting\", waiting ones."
    case .schedules: "Every schedule with its last and next time."
    case .runSchedule: "Fires a schedule now: {\"schedule\":NAME}."
    case .stageDocument: "A served stage as an OpenAPI document, without its integrations: /stages/openapi?api=NAME&stage=NAME."
    case .functionStates: "The processes, cold starts and latest error of each function on this node."
    case .invokeFunction: "Calls a function on this node and returns its result: {\"name\":…, \"event\":{…}}."
    case .firewall: "The web ACLs, what each protects, and how many requests their rules have matched."
    case .firewallSamples: "Requests that web ACLs have sampled. With ?arn=, also the addresses that rate-based rules limit."
    case .stacks: "The stacks of the configuration and of CloudFormation. With ?name=, also resources, outputs and events."
    case .localData: "Under `tidegate dev`, the local tables, queues and buckets. With ?kind= and ?name=, the items of one."
    case .sendLocalMessage: "Under `tidegate dev`, sends a message to a local queue: {\"name\":…, \"message\":…}."
    case .purgeLocalData: "Under `tidegate dev`, empties a local table, queue or bucket: {\"kind\":\"queue\", \"name\":…}."
    case .kubernetes: "The listeners, routes and backends from Kubernetes, and what cannot be served: /kubernetes?search=TEXT."
    case .requests:
      "Recorded requests, the latest first. With ?id=, one request with its steps and function calls. Not for read-only callers."
    case .startCapture:
      "Records requests on all nodes: {\"route\":…, \"status\":\"5xx\", \"seconds\":300, \"count\":100, \"bodies\":false}."
    case .stopCapture: "Ends the capture on all nodes. {\"clear\":true} also drops the recorded requests."
    case .sendRequest: "Sends a request to a listener of this node: {\"method\":…, \"url\":…, \"headers\":[\"Name: value\"], \"body\":…}."
    case .explain: "What this node would do with a request, which has the form of /requests/send."
    case .certificates: "The listeners' certificates and their expiry."
    case .errors: "Samples of the latest responses with status 400 or more: /errors?api=NAME&stage=NAME&route=KEY."
    case .overview: "The output of /stats, /cache, /limits and /certs in one response."
    case .page: "The whole cluster on a web page."
    case .logLevel: "The minimum severity of the node's log; a POST of {\"level\":\"debug\"} changes it until a reload."
    case .deployments: "Deployments: revision, time, node, stages, and the nodes that serve each."
    case .reload:
      "Reloads the configuration and deploys changed documents on all nodes. An invalid one changes nothing and returns its errors."
    case .upgrade: "The running build and the result of the latest upgrade. A POST switches to the newly installed binary."
    case .leave: "Leaves the cluster. The node keeps serving on its own until it is restarted."
    case .drain: "Stops accepting connections, finishes requests in flight, then stops the node."
    }
  }

  /// The media type of a POST's body. No HTML form can send either.
  var bodyType: String { self == .importKeys ? "text/csv" : "application/json" }

  public var bodyBytesMax: Int { self == .importKeys ? 16 << 20 : 1 << 20 }

  /// The methods for `Allow` (RFC 9110 §10.2.1).
  public var methods: String { [tells ? "GET, HEAD" : nil, changes ? "POST" : nil].compactMap(\.self).joined(separator: ", ") }

  /// The forms that it can be asked for, the usual one first.
  var formats: [AdminFormat] {
    switch self {
    case .index, .health: [.text, .json]
    case .page, .metrics: [.text]
    case .document, .upgrade, .stageDocument, .localData: [.json]
    case _: tells ? [.json, .text] : [.json]
    }
  }

  /// The form that a query asks for; nil when there is no such form of this path.
  func format(query: String) -> AdminFormat? {
    guard let wanted = query.split(separator: "&").last(where: { $0.hasPrefix("format=") }) else { return formats[0] }
    return AdminFormat(rawValue: String(wanted.dropFirst(7))).flatMap { formats.contains($0) ? $0 : nil }
  }
}

extension AdminPath {
  /// Whether `?scope=cluster` has every node answer.
  var hasScope: Bool {
    switch self {
    case .requests, .functionStates, .firewall, .firewallSamples, .kubernetes: true
    case .health, .readiness, .metrics, .statistics, .upstreams, .connections, .members, .ring, .keys, .cache, .limits, .configuration,
      .stages, .functions, .certificates, .errors, .overview, .logLevel:
      true
    case _: false
    }
  }

  /// All values of a name in a query.
  static func values(of name: String, in query: String) -> [String] {
    query.split(separator: "&").filter { $0.hasPrefix(name + "=") }.compactMap { value(of: name, in: String($0)) }
  }

  /// The value of a name in a query, its percent-encoding undone (RFC 3986 §2.1); nil where the name is missing.
  static func value(of name: String, in query: String) -> String? {
    guard let pair = query.split(separator: "&").last(where: { $0.hasPrefix(name + "=") }) else { return nil }
    return String(pair.dropFirst(name.count + 1)).removingPercentEncoding
  }
}
