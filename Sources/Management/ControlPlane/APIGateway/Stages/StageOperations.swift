// The stages of a REST API: their deployment, variables, canary and method settings.
import APIModel
import Runtime

enum StageOperations {
  private static let path: String = "/restapis/{api}/stages"

  static let all: [GatewayOperation] = [
    .init("CreateStage", "POST \(path)", 201, [], create),
    .init("GetStages", "GET \(path)") { request in
      try request.requireAPI()
      let deployment: String? = request.call.parameter("deploymentId")
      return ["item": .array(try request.stages().filter { deployment == nil || $0.deploymentID == deployment }.map { $0.json.shown })]
    },
    .init("GetStage", "GET \(path)/{stage}") { try $0.stage($0["stage"]).json.shown },
    .init("UpdateStage", "PATCH \(path)/{stage}") { request in
      let patches: [Patch] = try request.patches()
      var stage: StageRecord = try request.stage(request["stage"])
      for patch in patches { try apply(patch, to: &stage) }
      return try store(stage, request)
    },
    .init("DeleteStage", "DELETE \(path)/{stage}", 202) { try $0.deleteStage() },
    .init("FlushStageCache", "DELETE \(path)/{stage}/cache/data", 202) { try $0.flushStage() },
    .init("FlushStageAuthorizersCache", "DELETE \(path)/{stage}/cache/authorizers", 202) { try $0.flushStage() },
  ]

  static let defaults: JSONValue = [
    "cacheClusterEnabled": false, "cacheClusterStatus": "NOT_AVAILABLE", "methodSettings": [:], "tracingEnabled": false,
  ]
  private static let canaryDefaults: JSONValue = ["percentTraffic": 0.0, "useStageCache": false]
  static let methodDefaults: JSONValue = [
    "metricsEnabled": false, "dataTraceEnabled": false, "throttlingBurstLimit": 5_000, "throttlingRateLimit": 10_000.0,
    "cachingEnabled": false, "cacheTtlInSeconds": 300, "cacheDataEncrypted": false, "requireAuthorizationForCacheControl": true,
    "unauthorizedCacheControlHeaderStrategy": "SUCCEED_WITH_RESPONSE_HEADER",
  ]
  /// The end of a patch's path, and the member of the method's settings that it sets.
  private static let methodPaths: KeyValuePairs<String, String> = [
    "metrics/enabled": "metricsEnabled", "logging/dataTrace": "dataTraceEnabled", "logging/loglevel": "loggingLevel",
    "throttling/burstLimit": "throttlingBurstLimit", "throttling/rateLimit": "throttlingRateLimit",
    "caching/ttlInSeconds": "cacheTtlInSeconds", "caching/enabled": "cachingEnabled", "caching/dataEncrypted": "cacheDataEncrypted",
    "caching/requireAuthorizationForCacheControl": "requireAuthorizationForCacheControl",
    "caching/unauthorizedCacheControlHeaderStrategy": "unauthorizedCacheControlHeaderStrategy",
  ]
  private static let rules: PatchRules = PatchRules(fields: [
    "/deploymentId": .text, "/description": .text, "/cacheClusterEnabled": .flag, "/cacheClusterSize": .text,
    "/clientCertificateId": .optionalText,
    "/documentationVersion": .text, "/tracingEnabled": .flag,
    "/canarySettings/deploymentId": .text, "/canarySettings/percentTraffic": .number,
    "/canarySettings/useStageCache": .flag,
  ])

  static func newStage(_ name: String) -> StageRecord { StageRecord(json: (["stageName": .string(name)] as JSONValue).merging(defaults)) }

  static func canary(_ given: JSONValue) throws -> StageRecord.Canary {
    let input: JSONValue = try given.input(
      texts: ["deploymentId"], flags: ["useStageCache"], numbers: ["percentTraffic"], maps: ["stageVariableOverrides"])
    return StageRecord.Canary(json: input.filled(with: canaryDefaults))
  }

  private static func create(_ request: GatewayRequest) throws -> JSONValue {
    let input: JSONValue = try request.body.input(
      texts: ["deploymentId", "description", "cacheClusterSize", "documentationVersion"], flags: ["cacheClusterEnabled", "tracingEnabled"],
      maps: ["variables"], objects: ["canarySettings"])
    let name: String = try request.required("stageName")
    try request.requireAPI()
    _ = try request.deployment(try request.required("deploymentId"))
    try request.checkNewStage(name)
    var stage = StageRecord(json: newStage(name).json.merging(input).merging(["tags": try request.tags()]))
    stage.canary = try stage.canary.map { try canary($0.json) }
    return try store(stage, request)
  }

  @discardableResult
  static func store(_ input: StageRecord, _ request: GatewayRequest) throws -> JSONValue {
    var stage = StageRecord(json: input.json.droppingEmpty(["variables", "accessLogSettings", "description", "documentationVersion"]))
    if let canary = stage.canary {
      stage.canary = .init(json: canary.json.droppingEmpty(["stageVariableOverrides"]))
      stage.canary?.deploymentID = canary.deploymentID ?? input.deploymentID
      guard (0...100).contains(canary.percent.doubleValue ?? 0) else {
        throw ControlError.badRequest("Invalid percentTraffic specified. It must be between 0.0 and 100.0")
      }
    }
    let areStored: Bool = try stage.deploymentIDs.allSatisfy { try request.records.bytes(RecordKey.deployment(request.apiID, $0)) != nil }
    guard stage.deploymentID != nil, areStored else { throw ControlError.badRequest("Deployment id does not exist") }
    if let version = stage.documentationVersion { _ = try DocumentationOperations.version(version, request) }
    stage.cacheClusterStatus = stage.hasCacheCluster ? "AVAILABLE" : "NOT_AVAILABLE"
    if stage.hasCacheCluster { stage.cacheClusterSize = stage.cacheClusterSize ?? "0.5" }
    return try request.store(stage: stage)
  }

  private static func apply(_ patch: Patch, to stage: inout StageRecord) throws {
    let tokens: [String] = patch.tokens
    let value: String? = patch.op == "remove" ? nil : patch.value ?? ""
    if patch.op == "copy" { return try promote(patch, in: &stage) }
    guard ["add", "remove", "replace"].contains(patch.op) else { throw Patch.invalidOperation(["add", "remove", "replace", "copy"]) }
    if tokens.count == 2 && tokens[0] == "variables" { return stage.variables[tokens[1]] = value }
    if patch.op == "remove" && patch.path == "/canarySettings" { return stage.canary = nil }
    if patch.op == "remove" && patch.path == "/accessLogSettings" { return stage.accessLog = .init() }
    if tokens.first == "canarySettings" && patch.op != "remove" {
      if patch.op == "add" && tokens.count < 3 { throw ControlError.badRequest("Invalid add operation with path: \(patch.path)") }
      stage.canary = try stage.canary ?? canary(["deploymentId": stage.deploymentID.json])
    }
    if tokens.count == 3 && tokens.starts(with: ["canarySettings", "stageVariableOverrides"]) {
      stage.canary?.variables[tokens[2]] = value
      return
    }
    if tokens.first == "accessLogSettings" && tokens.count < 3 && patch.op != "remove" { return try apply(patch, to: &stage.accessLog) }
    if patch.op != "remove", rules.fields.contains(where: { $0.key == patch.path }) {
      return stage = try rules.applying([patch], to: stage)
    }
    try applyToMethod(patch, in: &stage.methodSettings)
  }

  private static func apply(_ patch: Patch, to log: inout StageRecord.AccessLog) throws {
    switch patch.path {
    case "/accessLogSettings/destinationArn": log.destination = patch.value
    case "/accessLogSettings/format": log.format = patch.value
    case _:
      throw ControlError.badRequest(
        "Invalid accessLogSettings path. Must be one of : [/accessLogSettings/destinationArn, /accessLogSettings/format]")
    }
    if (patch.value ?? "").isEmpty { throw ControlError.badRequest("Access Log value must not be empty") }
  }

  private static func promote(_ patch: Patch, in stage: inout StageRecord) throws {
    let sources: [String: String] = ["/deploymentId": "deploymentId", "/variables": "stageVariableOverrides"]
    guard let member = sources[patch.path], patch.from == "/canarySettings/\(member)" else {
      throw ControlError.badRequest(
        "Invalid copy operation with path: \(patch.path) and from \(patch.from ?? "null"). Valid copy:path are [/deploymentId, /variables] "
          + "and valid copy:from are [/canarySettings/deploymentId, /canarySettings/stageVariableOverrides]")
    }
    guard let canary = stage.canary else { throw ControlError.badRequest("Promotion not available. Canary does not exist.") }
    if member == "deploymentId" {
      stage.deploymentID = canary.deploymentID
    } else {
      stage.variables.merge(canary.variables)
    }
  }

  /// The path is `/RESOURCE/METHOD/SETTING`. The settings are stored under `RESOURCE/METHOD` as the patch spells it.
  private static func applyToMethod(_ patch: Patch, in all: inout PartTable<StageRecord.Settings>) throws {
    let path: String = String(patch.path.dropFirst())
    if patch.op == "remove" {
      guard all[path] != nil else {
        throw ControlError.badRequest("Cannot remove method setting \(path) because there is no method setting for this method ")
      }
      return all[path] = nil
    }
    guard let (suffix, member) = methodPaths.first(where: { path.hasSuffix("/" + $0.key) }),
      case let method = String(path.dropLast(suffix.count + 1)), method.contains("/")
    else { throw invalidPath(patch.path) }
    var settings: JSONValue = all[method]?.json ?? methodDefaults.merging(all["*/*"].json)
    switch member {
    case "loggingLevel", "unauthorizedCacheControlHeaderStrategy":
      let levels: [String] = ["OFF", "ERROR", "INFO"]
      let strategies: [String] = ["FAIL_WITH_403", "SUCCEED_WITH_RESPONSE_HEADER", "SUCCEED_WITHOUT_RESPONSE_HEADER"]
      let value: String = (patch.value ?? "").uppercased()
      try Constraint.oneOf(value, member == "loggingLevel" ? levels : strategies, at: patch.path)
      settings[text: member] = value
    case "throttlingBurstLimit", "cacheTtlInSeconds": settings[at: member] = try patch.number(isInteger: true)
    case "throttlingRateLimit": settings[at: member] = try patch.number(isInteger: false)
    default: settings[at: member] = patch.flag
    }
    let changed = StageRecord.Settings(json: settings)
    try checkCacheTTL(changed)
    all[method] = changed
  }

  static func checkCacheTTL(_ settings: StageRecord.Settings) throws {
    guard (0...3_600).contains(settings.cacheSeconds ?? 0) else {
      throw ControlError.badRequest("Cache TTL must be between 0 and 3600 seconds")
    }
  }

  private static func invalidPath(_ path: String) -> ControlError {
    // AWS leaves out the commas after the throttling paths.
    func paths(_ prefix: String, gap: String) -> String {
      methodPaths.map { "\(prefix)/\($0.key)" + ($0.key.hasPrefix("throttling") ? gap : ", ") }.joined()
    }
    return .badRequest(
      "Invalid method setting path: \(path). Must be one of: [/deploymentId, /description, /cacheClusterEnabled, /cacheClusterSize, "
        + "/clientCertificateId, /accessLogSettings, /accessLogSettings/destinationArn, /accessLogSettings/format, "
        + paths("/{resourcePath}/{httpMethod}", gap: "") + paths("/*/*", gap: " ") + "/variables/{variable_name}, /tracingEnabled]")
  }
}
