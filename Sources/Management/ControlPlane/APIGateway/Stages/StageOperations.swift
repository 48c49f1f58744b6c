// The stages of a REST API: their deployment, variables, canary and method settings.
import Runtime

enum StageOperations {
  private static let path: String = "/restapis/{api}/stages"

  static let all: [GatewayOperation] = [
    .init("CreateStage", "POST \(path)", 201, [], create),
    .init("GetStages", "GET \(path)") { request in
      try request.requireAPI()
      let deployment: String? = request.call.parameter("deploymentId")
      return ["item": .array(try request.stages().filter { deployment == nil || $0[text: "deploymentId"] == deployment }.map(\.shown))]
    },
    .init("GetStage", "GET \(path)/{stage}") { try $0.stage($0["stage"]).shown },
    .init("UpdateStage", "PATCH \(path)/{stage}") { request in
      let patches: [Patch] = try request.patches()
      var stage: JSONValue = try request.stage(request["stage"])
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
    "/deploymentId": .text, "/description": .text, "/cacheClusterEnabled": .flag, "/cacheClusterSize": .text, "/clientCertificateId": .text,
    "/documentationVersion": .text, "/tracingEnabled": .flag, "/accessLogSettings/destinationArn": .optionalText,
    "/accessLogSettings/format": .optionalText, "/canarySettings/deploymentId": .text, "/canarySettings/percentTraffic": .number,
    "/canarySettings/useStageCache": .flag,
  ])

  static func newStage(_ name: String) -> JSONValue { JSONValue.object([JSONMember("stageName", .string(name))]).merging(defaults) }

  static func canary(_ input: JSONValue) throws -> JSONValue {
    try input.input(texts: ["deploymentId"], flags: ["useStageCache"], numbers: ["percentTraffic"], maps: ["stageVariableOverrides"])
      .filled(with: canaryDefaults)
  }

  private static func create(_ request: GatewayRequest) throws -> JSONValue {
    let input: JSONValue = try request.body.input(
      texts: ["deploymentId", "description", "cacheClusterSize", "documentationVersion"], flags: ["cacheClusterEnabled", "tracingEnabled"],
      maps: ["variables"], objects: ["canarySettings"])
    let name: String = try request.required("stageName")
    try request.requireAPI()
    _ = try request.deployment(try request.required("deploymentId"))
    try request.checkNewStage(name)
    var stage: JSONValue = newStage(name).merging(input)
    if let given = input["canarySettings"] { stage[at: "canarySettings"] = try canary(given) }
    stage[at: "tags"] = try request.tags()
    return try store(stage, request)
  }

  @discardableResult
  static func store(_ input: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    var stage: JSONValue = input.droppingEmpty(["variables", "accessLogSettings", "description", "documentationVersion"])
    if let canary = stage["canarySettings"] {
      stage[at: "canarySettings"] = canary.droppingEmpty(["stageVariableOverrides"]).filled(with: stage.picking(["deploymentId"]))
      guard (0...100).contains(canary["percentTraffic"]?.doubleValue ?? 0) else {
        throw ControlError.badRequest("Invalid percentTraffic specified. It must be between 0.0 and 100.0")
      }
    }
    for holder in [stage, stage["canarySettings"] ?? stage] {
      guard try request.records.bytes(RecordKey.deployment(request.apiID, holder.string("deploymentId"))) != nil else {
        throw ControlError.badRequest("Deployment id does not exist")
      }
    }
    if let version = stage[text: "documentationVersion"] { _ = try DocumentationOperations.version(version, request) }
    try refuseClientCertificate(stage)
    let hasCache: Bool = stage.isTrue("cacheClusterEnabled")
    stage[text: "cacheClusterStatus"] = hasCache ? "AVAILABLE" : "NOT_AVAILABLE"
    return try request.store(stage: hasCache ? stage.filled(with: ["cacheClusterSize": "0.5"]) : stage)
  }

  static func refuseClientCertificate(_ stage: JSONValue) throws {
    guard !stage.string("clientCertificateId").isEmpty else { return }
    throw ControlError.badRequest("Client certificates of stages are not supported. Set `tls.client_certificate` on an upstream instead.")
  }

  private static func apply(_ patch: Patch, to stage: inout JSONValue) throws {
    let tokens: [String] = patch.tokens
    let value: JSONValue = patch.op == "remove" ? JSONValue.null : .string(patch.value ?? "")
    if patch.op == "copy" { return try promote(patch, in: &stage) }
    guard ["add", "remove", "replace"].contains(patch.op) else { throw Patch.invalidOperation(["add", "remove", "replace", "copy"]) }
    if tokens.count == 2 && tokens[0] == "variables" { return stage[at: "variables"][at: tokens[1]] = value }
    if patch.op == "remove" && ["/canarySettings", "/accessLogSettings"].contains(patch.path) { return stage[at: tokens[0]] = .null }
    if tokens.first == "canarySettings" && patch.op != "remove" {
      if patch.op == "add" && tokens.count < 3 { throw ControlError.badRequest("Invalid add operation with path: \(patch.path)") }
      stage[at: "canarySettings"] = stage[at: "canarySettings"].filled(with: canaryDefaults.merging(stage.picking(["deploymentId"])))
    }
    if tokens.count == 3 && tokens.starts(with: ["canarySettings", "stageVariableOverrides"]) {
      return stage[at: tokens[0]][at: tokens[1]][at: tokens[2]] = value
    }
    if let field = rules.fields.first(where: { $0.key == patch.path })?.value, patch.op != "remove" || field.operations.contains("remove") {
      return try rules.apply(patch, to: &stage)
    }
    try applyToMethod(patch, in: &stage[at: "methodSettings"])
  }

  private static func promote(_ patch: Patch, in stage: inout JSONValue) throws {
    let sources: [String: String] = ["/deploymentId": "deploymentId", "/variables": "stageVariableOverrides"]
    guard let member = sources[patch.path], patch.from == "/canarySettings/\(member)" else {
      throw ControlError.badRequest(
        "Invalid copy operation with path: \(patch.path) and from \(patch.from ?? "null"). Valid copy:path are [/deploymentId, /variables] "
          + "and valid copy:from are [/canarySettings/deploymentId, /canarySettings/stageVariableOverrides]")
    }
    guard let canary = stage["canarySettings"] else { throw ControlError.badRequest("Promotion not available. Canary does not exist.") }
    if member == "deploymentId" {
      stage[at: member] = canary[at: member]
    } else {
      stage[at: "variables"] = stage[at: "variables"].merging(canary[at: member])
    }
  }

  /// The path is `/RESOURCE/METHOD/SETTING`. The settings are stored under `RESOURCE/METHOD` as the patch spells it.
  private static func applyToMethod(_ patch: Patch, in all: inout JSONValue) throws {
    let path: String = String(patch.path.dropFirst())
    if patch.op == "remove" {
      guard all[path] != nil else {
        throw ControlError.badRequest("Cannot remove method setting \(path) because there is no method setting for this method ")
      }
      return all[at: path] = .null
    }
    guard let (suffix, member) = methodPaths.first(where: { path.hasSuffix("/" + $0.key) }),
      case let method = String(path.dropLast(suffix.count + 1)), method.contains("/")
    else { throw invalidPath(patch.path) }
    var settings: JSONValue = all[method] ?? methodDefaults.merging(all[at: "*/*"])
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
    try checkCacheTTL(settings)
    all[at: method] = settings
  }

  static func checkCacheTTL(_ settings: JSONValue) throws {
    guard (0...3_600).contains(settings.integer("cacheTtlInSeconds") ?? 0) else {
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
