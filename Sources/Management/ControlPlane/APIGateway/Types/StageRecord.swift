// The records of stages and deployments, for both versions of the API.
import APIModel
import Runtime

struct StageRecord: JSONRecord {
  enum Stated: String, JSONMemberValue { case limits, metrics }

  struct AccessLog: JSONRecord {
    var destination: String?
    var format: String?
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("destinationArn", &destination)
      map("format", &format)
    }
  }

  struct Canary: JSONRecord {
    var deploymentID: String?
    /// A number. The digests of revisions depend on how it is written.
    var percent: JSONValue = .null
    var variables: NamedValues<String> = [:]
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("deploymentId", &deploymentID)
      map("percentTraffic", &percent)
      map.texts("stageVariableOverrides", &variables, omitEmpty: true)
    }
  }

  /// The settings of a method or route.
  struct Settings: JSONRecord {
    var rate: Double?
    var burst: Double?
    var logLevel: String?
    var tracesData: Bool?
    var hasMetrics: Bool?
    var hasV2Metrics: Bool?
    var isCached: Bool?
    var isCacheEncrypted: Bool?
    var cacheSeconds: Int?
    var guardsInvalidation: Bool?
    var invalidationStrategy: String = ""
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("throttlingRateLimit", &rate)
      map("throttlingBurstLimit", &burst)
      map("loggingLevel", &logLevel)
      map("dataTraceEnabled", &tracesData)
      map("metricsEnabled", &hasMetrics)
      map("detailedMetricsEnabled", &hasV2Metrics)
      map("cachingEnabled", &isCached)
      map("cacheDataEncrypted", &isCacheEncrypted)
      map("cacheTtlInSeconds", &cacheSeconds)
      map("requireAuthorizationForCacheControl", &guardsInvalidation)
      map("unauthorizedCacheControlHeaderStrategy", &invalidationStrategy, omitEmpty: true)
    }
  }

  /// What a stack declared for the stage last.
  struct Declaration: JSONRecord {
    var deploymentIDs: [String] = []
    var settingsDigest: String?
    var canaryDigest: String?
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("deployments", &deploymentIDs)
      map("settings", &settingsDigest)
      map("canary", &canaryDigest)
    }
  }

  var name: String = ""
  var deploymentID: String?
  var description: String?
  var clientCertificateID: String?
  var accessLog: AccessLog = AccessLog()
  var webACL: String?
  var createdDate: JSONValue = .null
  var lastUpdatedDate: JSONValue = .null
  /// From here to `documentationVersion`, only REST APIs have the properties.
  var variables: NamedValues<String> = [:]
  var methodSettings: PartTable<Settings> = PartTable()
  var canary: Canary?
  var hasCacheCluster: Bool = false
  var cacheClusterSize: String?
  var cacheClusterStatus: String?
  var documentationVersion: String?
  /// From here to `deploymentStatus`, only HTTP and WebSocket APIs have them.
  var v2Variables: NamedValues<String> = [:]
  var defaultRouteSettings: Settings = Settings()
  var routeSettings: PartTable<Settings> = PartTable()
  var autoDeploy: Bool = false
  var isManaged: Bool?
  var deploymentStatus: String?
  /// The region of the client that created the stage.
  var region: String?
  var flavour: APISettings.Flavour?
  /// The id of the call that flushed the caches last.
  var flushID: String?
  /// By method, what a stack's template states. A stated value can equal the one that the management API fills in.
  var stated: NamedValues<[Stated]> = [:]
  /// True if a deployment has created the stage in an API outside its stack. All stacks that deploy to it own it.
  var isShared: Bool?
  /// By stack.
  var declarations: PartTable<Declaration> = PartTable()
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("stageName", &name, omitEmpty: true)
    map("deploymentId", &deploymentID)
    map("description", &description)
    map("clientCertificateId", &clientCertificateID)
    map("accessLogSettings", &accessLog, omitEmpty: true)
    map("webAclArn", &webACL)
    map("createdDate", &createdDate)
    map("lastUpdatedDate", &lastUpdatedDate)
    map.texts("variables", &variables, omitEmpty: true)
    map("methodSettings", &methodSettings)
    map("canarySettings", &canary)
    map("cacheClusterEnabled", &hasCacheCluster)
    map("cacheClusterSize", &cacheClusterSize)
    map("cacheClusterStatus", &cacheClusterStatus)
    map("documentationVersion", &documentationVersion)
    map.texts("stageVariables", &v2Variables)
    map("defaultRouteSettings", &defaultRouteSettings, omitEmpty: true)
    map("routeSettings", &routeSettings)
    map("autoDeploy", &autoDeploy)
    map("apiGatewayManaged", &isManaged)
    map("lastDeploymentStatusMessage", &deploymentStatus)
    map("_region", &region)
    map("_protocol", &flavour)
    map("_flushed", &flushID)
    map("_stated", &stated, omitEmpty: true)
    map("_shared", &isShared)
    map("_declared", &declarations, omitEmpty: true)
  }

  /// The stage's deployment, and the canary's if that is another one.
  var deploymentIDs: [String] { [deploymentID, canary?.deploymentID == deploymentID ? nil : canary?.deploymentID].compactMap { $0 } }
}

extension APISettings.Flavour: JSONMemberValue {}

struct DeploymentRecord: JSONRecord {
  var id: String?
  var v2ID: String?
  var status: String?
  var isAutomatic: Bool?
  var description: String?
  var createdDate: JSONValue = .null
  /// Such as `GET /pets`.
  var operations: [String] = []
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("id", &id)
    map("deploymentId", &v2ID)
    map("deploymentStatus", &status)
    map("autoDeployed", &isAutomatic)
    map("description", &description)
    map("createdDate", &createdDate)
    map("_operations", &operations)
  }
}
