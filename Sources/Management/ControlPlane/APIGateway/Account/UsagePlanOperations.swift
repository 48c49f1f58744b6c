// Usage plans, and what their keys have used of the quota.
import APIModel
import Runtime

enum UsagePlanOperations {
  static let all: [GatewayOperation] = [
    .init("CreateUsagePlan", "POST /usageplans", 201, [], create),
    .init("GetUsagePlans", "GET /usageplans") { request in
      let wanted: [String]? = try request.call.parameter("keyId").map { try KeyOperations.key($0, request)[at: "_plans"].strings }
      return try request.page(
        in: RecordKey.plans, where: { wanted?.contains($0.string("id")) != false }, view: { try current($0, request) })
    },
    .init("GetUsagePlan", "GET /usageplans/{plan}") { try plan($0["plan"], $0).shownWithTags },
    .init("UpdateUsagePlan", "PATCH /usageplans/{plan}") { request in
      let patches: [Patch] = try request.patches()
      var changed: JSONValue = try plan(request["plan"], request)
      for patch in patches { try apply(patch, to: &changed, request) }
      return try store(changed, request).shownWithTags
    },
    .init("DeleteUsagePlan", "DELETE /usageplans/{plan}", 202) { request in
      guard try plan(request["plan"], request)[at: "apiStages"].elements.isEmpty else {
        throw ControlError.badRequest("Cannot delete Usage Plan \(request["plan"]) because there are API Stages associated with it.")
      }
      for key in try request.list(RecordKey.keys) where key[at: "_plans"].strings.contains(request["plan"]) {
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

  static func plan(_ id: String, _ request: GatewayRequest) throws -> JSONValue {
    try current(try request.record(RecordKey.plans + id, missing: "Invalid Usage Plan ID specified"), request)
  }

  /// As `API:STAGE`.
  static func stageNames(_ plan: JSONValue) -> [String] {
    plan[at: "apiStages"].elements.map { "\($0.string("apiId")):\($0.string("stage"))" }
  }

  /// Without the stages that have been deleted. Their API has another owner, so deleting them does not edit the plan.
  private static func current(_ plan: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    plan.merging(["apiStages": .array(try plan[at: "apiStages"].elements.filter { try exists($0, request) })])
  }

  private static func exists(_ stage: JSONValue, _ request: GatewayRequest) throws -> Bool {
    try request.records.bytes(RecordKey.stage(stage.string("apiId"), stage.string("stage"))) != nil
  }

  private static func throttle(_ input: JSONValue) throws -> JSONValue {
    let limits: JSONValue = try input.input(numbers: ["rateLimit", "burstLimit"]).filled(with: ["burstLimit": 0, "rateLimit": 0.0])
    return limits.merging(["rateLimit": JSONValue(limits["rateLimit"]?.doubleValue ?? 0)])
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
    var plan: JSONValue = input
    if plan.string("name").isEmpty { throw ControlError.badRequest("Usage Plan name must be non-empty") }
    if let given = plan["throttle"] { plan[at: "throttle"] = try throttle(given) }
    if let given = plan["quota"] {
      let quota: JSONValue = try given.input(texts: ["period"], numbers: ["limit", "offset"]).filled(with: ["offset": 0])
      try Constraint.oneOf(quota.string("period"), ["MONTH", "WEEK", "DAY"], at: request.place("quota.period"))
      guard (1...Int(Int32.max)).contains(quota.integer("limit") ?? 0) else {
        throw ControlError.badRequest("Usage Plan quota limit must be a positive numeric")
      }
      let latest: Int = ["WEEK": 6, "MONTH": 27][quota.string("period")] ?? 0
      guard (0...latest).contains(quota.integer("offset") ?? 0) else {
        throw ControlError.badRequest(
          "Usage Plan quota offset must be between 0 and \(latest) inclusive in the \(quota.string("period")) period")
      }
      plan[at: "quota"] = quota
    }
    let names: [String] = stageNames(plan)
    try GatewayLimit.parts.check(names.count)
    if Set(names).count != names.count { throw ControlError.conflict("The API Stage is already part of the Usage Plan") }
    plan[at: "apiStages"] = .array(
      try zip(names, plan[at: "apiStages"].elements).map { name, stage in
        guard try exists(stage, request) else { throw ControlError.notFound("API Stage not found: \(name)") }
        let methods: [JSONMember] = try stage[at: "throttle"].members.map { JSONMember($0.name, try throttle($0.value)) }
        return stage.omitting(["throttle"]).merging(["throttle": JSONValue.object(methods).unlessEmpty])
      })
    if let fault = request.host.faults(in: PlanProperties(name: "", record: plan).usagePlan).first {
      throw ControlError.badRequest("Invalid Usage Plan: \(fault)")
    }
    request.write(RecordKey.plans + plan.string("id"), plan)
    return plan
  }

  private static func apply(_ patch: Patch, to plan: inout JSONValue, _ request: GatewayRequest) throws {
    let tokens: [String] = patch.tokens
    if patch.op == "remove" && ["/throttle", "/quota"].contains(patch.path) { return plan[at: tokens[0]] = .null }
    guard tokens.first == "apiStages" else {
      return try rules.apply(
        Patch(op: patch.op == "add" ? "replace" : patch.op, path: patch.path, value: patch.value, from: nil), to: &plan)
    }
    let name: String = tokens.count > 1 ? tokens[1] : patch.value ?? ""
    let parts: [String] = name.split(separator: ":").map(String.init)
    guard parts.count == 2 else { throw ControlError.badRequest("Invalid API Stage specified") }
    var stages: [JSONValue] = plan[at: "apiStages"].elements
    if tokens.count == 1 && patch.op == "add" {
      return plan[at: "apiStages"] = .array(stages + [["apiId": .string(parts[0]), "stage": .string(parts[1])]])
    }
    guard let index = stageNames(plan).firstIndex(of: name) else {
      throw ControlError.notFound("Invalid API Stage {api: \(parts[0]), stage: \(parts[1])} specified for usageplan \(plan.string("id"))")
    }
    if tokens.count == 1 {
      guard patch.op == "remove" else { throw Patch.invalidOperation(["add", "remove"]) }
      stages.remove(at: index)
    } else {
      guard tokens.count > 2, tokens[2] == "throttle" else { throw patch.invalidPath }
      try applyToMethods(patch, Array(tokens[3...]), &stages[index][at: "throttle"])
    }
    plan[at: "apiStages"] = .array(stages)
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
    let limit: Int = try plan(request["plan"], request)[at: "quota"].integer("limit") ?? 0
    let (first, last): (Int64, Int64) = (try day("startDate", request), try day("endDate", request))
    guard first <= last, last - first < usageDaysMax else {
      throw ControlError.badRequest("The end date must be within \(usageDaysMax) days after the start date")
    }
    let today: Int64 = Int64(request.call.time.secondsSinceEpoch / 86_400)
    let page: JSONValue = try KeyOperations.page(request, plan: request["plan"]) { $0 }
    let values: [JSONMember] = page[at: "item"].elements.compactMap { key in
      let name: String = CatalogRecords.name(of: key.string("id")) ?? key.string("id")
      guard let usage = request.host.usage(key: name, plan: CatalogRecords.planName(of: request["plan"])) else { return nil }
      let days: [JSONValue] = (first...last).map { day in
        [JSONValue(day == today ? usage.used : 0), day < today ? JSONValue(limit) : JSONValue(usage.remaining)]
      }
      return JSONMember(key.string("id"), .array(days))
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
