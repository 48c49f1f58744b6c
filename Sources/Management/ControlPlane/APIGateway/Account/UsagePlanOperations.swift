// Usage plans, and what their keys have used of the quota.
import APIModel
import Runtime

enum UsagePlanOperations {
  static let all: [GatewayOperation] = [
    .init("CreateUsagePlan", "POST /usageplans", 201, [], create),
    .init("GetUsagePlans", "GET /usageplans") { request in
      let wanted: [String]? = try request.call.parameter("keyId").map { try KeyOperations.key($0, request).planIDs }
      return try request.page(
        in: RecordKey.plans, where: { wanted?.contains($0.string("id")) != false }, view: { try current($0, request).json })
    },
    .init("GetUsagePlan", "GET /usageplans/{plan}") { try plan($0["plan"], $0).shownWithTags },
    .init("UpdateUsagePlan", "PATCH /usageplans/{plan}") { request in
      let patches: [Patch] = try request.patches()
      var changed: UsagePlanRecord = try record(request["plan"], request)
      for patch in patches { try apply(patch, to: &changed, request) }
      return try store(changed.json, request).shownWithTags
    },
    .init("DeleteUsagePlan", "DELETE /usageplans/{plan}", 202) { request in
      guard try record(request["plan"], request).stages.isEmpty else {
        throw ControlError.badRequest("Cannot delete Usage Plan \(request["plan"]) because there are API Stages associated with it.")
      }
      for key in try request.records.readAll(prefix: RecordKey.keys, as: APIKeyRecord.self) where key.planIDs.contains(request["plan"]) {
        KeyOperations.remove(key, fromPlan: request["plan"], request)
      }
      request.delete(RecordKey.plans + request["plan"])
      return .null
    },
    .init("GetUsage", "GET /usageplans/{plan}/usage", 200, [], usage),
    .init("UpdateUsage", "PATCH /usageplans/{plan}/keys/{key}/usage", 200, .writesNoRecord, extend),
  ]

  private static let rules: PatchRules = PatchRules(fields: [
    "/name": .text, "/description": .optionalText, "/productCode": .optionalText, "/throttle/rateLimit": .number,
    "/throttle/burstLimit": .integer, "/quota/limit": .integer, "/quota/offset": .integer, "/quota/period": .text,
  ])
  private static let usageDaysMax: Int64 = 366

  static func record(_ id: String, _ request: GatewayRequest) throws -> UsagePlanRecord {
    try current(try request.record(RecordKey.plans + id, missing: "Invalid Usage Plan ID specified"), request)
  }

  static func plan(_ id: String, _ request: GatewayRequest) throws -> JSONValue { try record(id, request).json }

  /// As `API:STAGE`.
  static func stageNames(_ plan: JSONValue) -> [String] { UsagePlanRecord(json: plan).stageNames }

  /// Without the stages that have been deleted. Their API has another owner, so deleting them does not edit the plan.
  private static func current(_ stored: JSONValue, _ request: GatewayRequest) throws -> UsagePlanRecord {
    var plan = UsagePlanRecord(json: stored)
    plan.stages = try plan.stages.filter { try exists($0, request) }
    return plan
  }

  private static func exists(_ stage: UsagePlanRecord.Stage, _ request: GatewayRequest) throws -> Bool {
    try request.records.bytes(RecordKey.stage(stage.apiID, stage.stage)) != nil
  }

  private static func throttle(_ given: UsagePlanRecord.Throttle) throws -> UsagePlanRecord.Throttle {
    let input: JSONValue = try given.json.input(numbers: ["rateLimit", "burstLimit"])
    return .init(json: input.filled(with: ["burstLimit": 0]).merging(["rateLimit": JSONValue(given.rate ?? 0)]))
  }

  private static func create(_ request: GatewayRequest) throws -> JSONValue {
    let input: JSONValue = try request.body.input(texts: ["name", "description"], objects: ["throttle", "quota"])
    try request.checkRoom(under: RecordKey.plans, .plans)
    var plan: JSONValue = JSONValue.object([JSONMember("id", .string(ControlCall.randomID(6)))]).merging(input)
    plan[at: "apiStages"] = .array(
      try request.body[at: "apiStages"].elements.map { try $0.input(texts: ["apiId", "stage"], objects: ["throttle"]) })
    plan[at: "tags"] = try request.tags()
    return try store(plan, request).shown
  }

  static func store(_ input: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    var plan = UsagePlanRecord(json: input.filled(with: ["apiStages": []]))
    if plan.name.isEmpty { throw ControlError.badRequest("Usage Plan name must be non-empty") }
    plan.throttle = try plan.throttle.map(throttle)
    if let given = plan.quota {
      let quota = UsagePlanRecord.Quota(
        json: try given.json.input(texts: ["period"], numbers: ["limit", "offset"]).filled(with: ["offset": 0]))
      try Constraint.oneOf(quota.period, ["MONTH", "WEEK", "DAY"], at: request.place("quota.period"))
      guard (1...Int(Int32.max)).contains(quota.limit ?? 0) else {
        throw ControlError.badRequest("Usage Plan quota limit must be a positive numeric")
      }
      let latest: Int = ["WEEK": 6, "MONTH": 27][quota.period] ?? 0
      guard (0...latest).contains(quota.offset ?? 0) else {
        throw ControlError.badRequest(
          "Usage Plan quota offset must be between 0 and \(latest) inclusive in the \(quota.period) period")
      }
      plan.quota = quota
    }
    let names: [String] = plan.stageNames
    try GatewayLimit.parts.check(names.count)
    if Set(names).count != names.count { throw ControlError.conflict("The API Stage is already part of the Usage Plan") }
    plan.stages = try plan.stages.map { given in
      guard try exists(given, request) else { throw ControlError.notFound("API Stage not found: \(given.name)") }
      var stage = UsagePlanRecord.Stage(json: given.json.droppingEmpty(["throttle"]))
      stage.throttles = PartTable(try given.throttles.entries.map { ($0.key, try throttle($0.part)) })
      return stage
    }
    if let fault = request.host.faults(in: PlanProperties(name: "", record: plan.json).usagePlan).first {
      throw ControlError.badRequest("Invalid Usage Plan: \(fault)")
    }
    request.write(RecordKey.plans + plan.id, plan.json)
    return plan.json
  }

  private static func apply(_ patch: Patch, to plan: inout UsagePlanRecord, _ request: GatewayRequest) throws {
    let tokens: [String] = patch.tokens
    if patch.op == "remove" && patch.path == "/throttle" { return plan.throttle = nil }
    if patch.op == "remove" && patch.path == "/quota" { return plan.quota = nil }
    guard tokens.first == "apiStages" else {
      let replacement = Patch(op: patch.op == "add" ? "replace" : patch.op, path: patch.path, value: patch.value, from: nil)
      return plan = try rules.applying([replacement], to: plan)
    }
    let name: String = tokens.count > 1 ? tokens[1] : patch.value ?? ""
    let parts: [String] = name.split(separator: ":").map(String.init)
    guard parts.count == 2 else { throw ControlError.badRequest("Invalid API Stage specified") }
    if tokens.count == 1 && patch.op == "add" {
      return plan.stages.append(.init(apiID: parts[0], stage: parts[1]))
    }
    guard let index = plan.stageNames.firstIndex(of: name) else {
      throw ControlError.notFound("Invalid API Stage {api: \(parts[0]), stage: \(parts[1])} specified for usageplan \(plan.id)")
    }
    if tokens.count == 1 {
      guard patch.op == "remove" else { throw Patch.invalidOperation(["add", "remove"]) }
      plan.stages.remove(at: index)
    } else {
      guard tokens.count > 2, tokens[2] == "throttle" else { throw patch.invalidPath }
      var methods: JSONValue = plan.stages[index].throttles.json
      try applyToMethods(patch, Array(tokens[3...]), &methods)
      plan.stages[index].throttles = PartTable.decoded(from: methods) ?? PartTable()
    }
  }

  /// - Parameter tokens: `RESOURCE/METHOD`, optionally followed by `rateLimit` or `burstLimit`; or none, for all methods.
  private static func applyToMethods(_ patch: Patch, _ tokens: [String], _ methods: inout JSONValue) throws {
    let member: String? = tokens.last.flatMap { ["rateLimit", "burstLimit"].contains($0) ? $0 : nil }
    let method: String = "/" + tokens.dropLast(member == nil ? 0 : 1).joined(separator: "/").drop { $0 == "/" }
    let key: String = method.dropFirst().contains("/") ? method : "/" + method
    if patch.op == "remove" { return methods = tokens.isEmpty ? JSONValue.null : methods.omitting([key]) }
    if let member { return methods[at: key][at: member] = try patch.number(isInteger: member == "burstLimit") }
    guard tokens.isEmpty, let all = try? JSONValue.parse(Array((patch.value ?? "").utf8)), all.objectValue != nil else {
      throw patch.invalidPath
    }
    methods = all
  }

  // MARK: usage

  private static func day(_ name: String, _ request: GatewayRequest) throws -> Int64 {
    let parts: [Int64] = (request.call.parameter(name) ?? "").split(separator: "-").compactMap { Int64($0) }
    guard parts.count == 3, (1970...9999).contains(parts[0]), (1...12).contains(parts[1]), (1...31).contains(parts[2]) else {
      throw ControlError.badRequest("Invalid \(name) specified. It must have the form yyyy-MM-dd")
    }
    return WallTime.days(year: parts[0], month: parts[1], day: parts[2])
  }

  /// Usage is counted by period, not by day, so the whole current period appears under today.
  private static func usage(_ request: GatewayRequest) throws -> JSONValue {
    let limit: Int = try record(request["plan"], request).quota?.limit ?? 0
    let (first, last): (Int64, Int64) = (try day("startDate", request), try day("endDate", request))
    guard first <= last, last - first < usageDaysMax else {
      throw ControlError.badRequest("The end date must be within \(usageDaysMax) days after the start date")
    }
    let today: Int64 = Int64(request.call.time.secondsSinceEpoch / 86_400)
    let page: JSONValue = try KeyOperations.page(request, plan: request["plan"]) { $0 }
    let values: [JSONMember] = page[at: "item"].elements.map(APIKeyRecord.init(json:)).compactMap { key in
      let name: String = CatalogRecords.name(of: key.id) ?? key.id
      guard let usage = request.host.usage(key: name, plan: CatalogRecords.planName(of: request["plan"])) else { return nil }
      let days: [JSONValue] = (first...last).map { day in
        [JSONValue(day == today ? usage.used : 0), day < today ? JSONValue(limit) : JSONValue(usage.remaining)]
      }
      return JSONMember(key.id, .array(days))
    }
    var response: JSONValue = page.picking(["position"]).merging(["usagePlanId": .string(request["plan"]), "values": .object(values)])
    for name in ["startDate", "endDate"] { response[text: name] = request.call.parameter(name) }
    return response
  }

  private static func extend(_ request: GatewayRequest) throws -> JSONValue {
    let (key, plan): (String, String) = (request["key"], request["plan"])
    let planName: String = CatalogRecords.planName(of: plan)
    request.call.auditedResource = "\(RecordKey.plans)\(plan)/\(key)"
    var wanted: JSONValue = [:]
    try PatchRules(fields: ["/remaining": .integer], listsPaths: true).apply(try request.patches(), to: &wanted)
    _ = try KeyOperations.member(request)
    guard let before = request.host.usage(key: key, plan: planName) else { throw ControlError.badRequest("The Usage Plan has no quota") }
    let remaining: Int = wanted.integer("remaining") ?? Int(before.remaining)
    guard remaining >= before.remaining else {
      throw ControlError.badRequest("The remaining quota can only be raised, and is \(before.remaining). Disable the key to stop its use.")
    }
    if remaining > before.remaining { try request.host.extendQuota(key: key, plan: planName, by: UInt64(remaining) - before.remaining) }
    let today: JSONValue = .string(String(request.call.time.rfc3339.prefix(10)))
    let values: JSONValue = .object([JSONMember(key, [[JSONValue(before.used), JSONValue(remaining)]])])
    return ["usagePlanId": .string(plan), "startDate": today, "endDate": today, "values": values]
  }
}
