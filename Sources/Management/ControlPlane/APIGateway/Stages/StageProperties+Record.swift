// Reads and writes the settings in the record of a stage, which has the form in which `GetStage` returns it.
import APIModel
import Runtime

extension StageProperties {
  /// The management API fills in every setting that a method does not state. For a stack's stage, this member lists by method which
  /// of `limits` and `metrics` the template states, because a stated value can equal the filled-in one.
  private static let statedMember: String = "_stated"
  private static let allMethods: String = "*/*"

  /// From `pets/{id}/GET` or `~1pets~1{id}/GET` to `GET /pets/{id}`.
  static func operation(_ key: String) -> String {
    let parts: [Substring] = Patch.unescaped(key).split(separator: "/")
    return "\(parts.last ?? "") /" + parts.dropLast().joined(separator: "/")
  }

  /// - Parameter operations: those of the stage's deployments. AWS keeps the settings of other methods, without effect.
  init(record: JSONValue, operations: Set<String>) {
    self.init(name: record.string("stageName"))
    let isREST: Bool = record[text: "_protocol"] == "rest"
    variables = record[isREST ? "variables" : "stageVariables"]?.texts
    if let given = record["canarySettings"] {
      let isOther: Bool = given[text: "deploymentId"].map { $0 != record[text: "deploymentId"] } ?? false
      canary = Canary(
        percent: given[at: "percentTraffic"].or(0), variables: given[at: "stageVariableOverrides"].texts, document: isOther ? "1" : nil)
    }
    accessLogFormat = record[at: "accessLogSettings"][text: "format"]
    accessLogDestination = record[at: "accessLogSettings"][text: "destinationArn"]
    hasCacheCluster = record.isTrue("cacheClusterEnabled")
    webACL = record[text: "webAclArn"]
    let stated: JSONValue = record[at: StageProperties.statedMember]
    let shared: JSONValue = isREST ? record[at: "methodSettings"][at: StageProperties.allMethods] : record[at: "defaultRouteSettings"]
    defaults = Method(record: shared, stated: stated[at: StageProperties.allMethods].strings, filledIn: .account)
    for member in record[at: isREST ? "methodSettings" : "routeSettings"].members {
      let operation: String = isREST ? StageProperties.operation(member.name) : member.name
      guard operations.contains(operation) else { continue }
      // A method that a template gives no limits has a copy of the stage's, and shares the stage's throttle.
      let isCopy: Bool = isREST && stated[member.name] != nil && !shared.isNull
      methods[operation] = Method(
        record: member.value, stated: stated[at: member.name].strings, filledIn: isCopy ? defaults.limits : .account)
    }
  }

  /// Replaces all settings of a record that a template can state.
  func write(to record: inout JSONValue, _ request: GatewayRequest) throws {
    let isREST: Bool = !request.isV2
    record[at: isREST ? "variables" : "stageVariables"] = JSONValue(texts: variables ?? [:])
    record[at: "accessLogSettings"] = .null
    if let accessLogFormat {
      record[at: "accessLogSettings"][text: "format"] = accessLogFormat
      record[at: "accessLogSettings"][text: "destinationArn"] = accessLogDestination
    }
    var (stated, all): (JSONValue, JSONValue) = ([:], [:])
    for operation in [nil] + methods.names.map(Optional.some) where self[operation] != Method() {
      let parts: [Substring] = (operation ?? "").split(separator: " ", maxSplits: 1)
      let key: String =
        isREST && parts.count == 2 ? "\(parts[1].replacing("/", with: "~1"))/\(parts[0])" : operation ?? StageProperties.allMethods
      let own: JSONValue = members(of: operation, isREST: isREST)
      try StageOperations.checkCacheTTL(own)
      all[at: key] = isREST ? StageOperations.methodDefaults.merging(all[at: StageProperties.allMethods]).merging(own) : own
      stated[at: key] = JSONValue(
        strings: (limits(of: operation) == nil ? [] : ["limits"]) + (self[operation].isDetailed == nil ? [] : ["metrics"]))
    }
    record[at: StageProperties.statedMember] = stated.unlessEmpty
    guard isREST else {
      let initial: JSONValue = V2StageOperations.newStage(name, request)[at: "defaultRouteSettings"]
      record[at: "defaultRouteSettings"] = initial.merging(all[at: StageProperties.allMethods])
      return record[at: "routeSettings"] = all.omitting([StageProperties.allMethods])
    }
    (record[at: "methodSettings"], record[at: "cacheClusterEnabled"], record[at: "canarySettings"]) = (all, .bool(hasCacheCluster), .null)
    if let canary {
      record[at: "canarySettings"] = try StageOperations.canary([
        "percentTraffic": canary.percent, "stageVariableOverrides": JSONValue(texts: canary.variables),
      ])
    }
  }

  /// The members for what an operation, or with nil the stage, states.
  private func members(of operation: String?, isREST: Bool) -> JSONValue {
    let own: Method = self[operation]
    var result: JSONValue = [:]
    if let limits = limits(of: operation) {
      (result[at: "throttlingRateLimit"], result[at: "throttlingBurstLimit"]) = limits.numbers ?? (-1.0, -1)
    }
    result[text: "loggingLevel"] = own.logLevel?.uppercased()
    var flags: [(String, Bool?)] = [
      ("dataTraceEnabled", own.tracesData), (isREST ? "metricsEnabled" : "detailedMetricsEnabled", own.isDetailed),
    ]
    if isREST {
      flags += [("cachingEnabled", own.isCached), ("cacheDataEncrypted", own.isCacheEncrypted)]
      let served: StageCaching? = caching(of: operation) ?? nil
      if let seconds = served.map({ Double($0.seconds) }) ?? own.cacheSeconds {
        result[at: "cacheTtlInSeconds"] = JSONValue(Int(min(max(seconds, -1), 1e9)))
      }
    }
    for case (let name, let flag?) in flags { result[at: name] = .bool(flag) }
    return result
  }
}

extension StageProperties.Method {
  /// - Parameter filledIn: the default limits, for a method that specifies none.
  fileprivate init(record: JSONValue, stated: [String], filledIn: RateProperties) {
    self.init()
    limits = RateProperties(record: record[at: "throttlingRateLimit"], burst: record[at: "throttlingBurstLimit"])
    hasFilledInLimits = limits == filledIn && !stated.contains("limits")
    (isCached, cacheSeconds) = (record["cachingEnabled"]?.boolValue, record["cacheTtlInSeconds"]?.doubleValue)
    isCacheEncrypted = record["cacheDataEncrypted"]?.boolValue
    let strategies: [String: StageCaching.Invalidation] = ["FAIL_WITH_403": .fail, "SUCCEED_WITHOUT_RESPONSE_HEADER": .ignore]
    invalidation =
      record["requireAuthorizationForCacheControl"] == false
      ? .allow : strategies[record.string("unauthorizedCacheControlHeaderStrategy")] ?? .warn
    (logLevel, tracesData) = (record[text: "loggingLevel"]?.lowercased(), record["dataTraceEnabled"]?.boolValue)
    let isOn: Bool = record.isTrue("metricsEnabled") || record.isTrue("detailedMetricsEnabled")
    isDetailed = isOn || stated.contains("metrics") ? isOn : nil
  }
}

extension RateProperties {
  /// In a record, a negative rate also turns the burst limit off.
  init(record rate: JSONValue, burst: JSONValue) {
    self.init(rate: rate.doubleValue, burst: rate.doubleValue ?? 0 < 0 ? -1 : burst.doubleValue)
  }

  /// Both limits as a record has them, or nil for none.
  var numbers: (rate: JSONValue, burst: JSONValue)? {
    effective.map { (JSONValue($0.rate), JSONValue($0.burst ?? Int($0.rate.rounded(.up)))) }
  }
}
