// API keys, and their membership in usage plans. A key's record lists its plans in `_plans`.
import Proxy
import Runtime

enum KeyOperations {
  static let all: [GatewayOperation] = [
    .init("CreateApiKey", "POST /apikeys", 201) { request in
      var input: JSONValue = try request.body.input(texts: ["name", "description", "value", "customerId"], flags: ["enabled"])
      input[at: "tags"] = try request.tags()
      try request.checkRoom(under: RecordKey.keys, .keys)
      return try create(input, request).json.shown
    },
    .init("ImportApiKeys", "POST /apikeys", 201, [.rawBody, .isImport], importKeys),
    .init("GetApiKeys", "GET /apikeys") { request in
      let hidden: [String] = request.call.parameter("includeValues") == "true" ? [] : ["value"]
      return try page(request, plan: nil) { $0.omitting(hidden) }
    },
    .init("GetApiKey", "GET /apikeys/{key}") { request in
      try key(request["key"], request).json.shownWithTags.omitting(request.call.parameter("includeValue") == "true" ? [] : ["value"])
    },
    .init("UpdateApiKey", "PATCH /apikeys/{key}") { request in
      let patches: [Patch] = try request.patches()
      var changed: APIKeyRecord = try rules.applying(patches, to: key(request["key"], request))
      try check(changed)
      changed.lastUpdatedDate = request.now
      request.write(RecordKey.keys + request["key"], changed.json)
      return changed.json.shownWithTags.omitting(["value"])
    },
    .init("DeleteApiKey", "DELETE /apikeys/{key}", 202) { request in
      request.delete(reservation(of: try key(request["key"], request).value))
      request.delete(RecordKey.keys + request["key"])
      return .null
    },
    .init("CreateUsagePlanKey", "POST /usageplans/{plan}/keys", 201) { request in
      guard try request.required("keyType") == "API_KEY" else {
        throw ControlError.badRequest("Invalid key type specified. It must be API_KEY")
      }
      let joined: APIKeyRecord = try adding(request["plan"], to: try key(try request.required("keyId"), request), request)
      request.write(RecordKey.keys + joined.id, joined.json)
      return planKey(joined.json)
    },
    .init("GetUsagePlanKeys", "GET /usageplans/{plan}/keys") { request in
      try page(request, plan: request["plan"], view: planKey)
    },
    .init("GetUsagePlanKey", "GET /usageplans/{plan}/keys/{key}") { planKey(try member($0).json) },
    .init("DeleteUsagePlanKey", "DELETE /usageplans/{plan}/keys/{key}", 202) { request in
      remove(try member(request), fromPlan: request["plan"], request)
      return .null
    },
  ]

  private static let rules: PatchRules = PatchRules(
    fields: ["/description": .text, "/enabled": .flag, "/name": .text, "/customerId": .text], listsPaths: true)
  private static let alphabet: String = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

  static func key(_ id: String, _ request: GatewayRequest) throws -> APIKeyRecord {
    APIKeyRecord(json: try request.record(RecordKey.keys + id, missing: "Invalid API Key identifier specified"))
  }

  /// One page of the keys that match the call's filters.
  static func page(_ request: GatewayRequest, plan: String?, view: (JSONValue) -> JSONValue) throws -> JSONValue {
    let name: String = request.call.parameter("name") ?? ""
    let customer: String? = request.call.parameter("customerId")
    func isListed(_ json: JSONValue) -> Bool {
      if plan == nil && name.isEmpty && customer == nil { return true }
      let key = APIKeyRecord(json: json)
      if let plan, !key.planIDs.contains(plan) { return false }
      return key.name.hasPrefix(name) && (customer == nil || key.customerID == customer)
    }
    guard let id = request.call.parameter("keyId") else {
      let stored: [JSONValue] = try request.call.store.indexedRecords(in: RecordKey.keys, request.window, where: isListed)
      let others: [JSONValue]? = customer == nil ? request.others?.apiKeys(request.window, plan: plan, named: name) : nil
      return try request.page(stored + (others ?? []), view: view)
    }
    guard request.call.store.recordGuard?.admits(RecordKey.keys + id) != false, let found = try request.records.read(RecordKey.keys + id)
    else { return try request.page([]) }
    return try request.page(isListed(found) ? [found] : [], view: view)
  }

  /// The key that the path names, if it is in the plan that the path names.
  static func member(_ request: GatewayRequest) throws -> APIKeyRecord {
    _ = try UsagePlanOperations.record(request["plan"], request)
    let found: APIKeyRecord = try key(request["key"], request)
    guard found.planIDs.contains(request["plan"]) else {
      throw ControlError.notFound("Invalid Usage Plan Key identifier specified")
    }
    return found
  }

  static func remove(_ key: APIKeyRecord, fromPlan plan: String, _ request: GatewayRequest) {
    var changed: APIKeyRecord = key
    changed.planIDs.removeAll { $0 == plan }
    request.write(RecordKey.keys + key.id, changed.json)
  }

  private static func planKey(_ key: JSONValue) -> JSONValue { key.picking(["id", "name", "value"]).merging(["type": "API_KEY"]) }

  private static func reservation(of value: String) -> String { RecordKey.keyValue(digest: SHA256Hasher().digest(value).description) }

  private static func check(_ key: APIKeyRecord) throws {
    if key.name.count > 1_024 { throw ControlError.badRequest("Invalid API Key name, can be at most 1024 characters.") }
    if key.description.count > 125_000 { throw ControlError.badRequest("Invalid API Key description specified.") }
  }

  private static func create(_ input: JSONValue, _ request: GatewayRequest) throws -> APIKeyRecord {
    let given = APIKeyRecord(json: input)
    let value: String = given.value.isEmpty ? ControlCall.randomID(40, from: alphabet) : given.value
    if value.count < 20 { throw ControlError.badRequest("API Key value should be at least 20 characters") }
    if value.count > 128 { throw ControlError.badRequest("API Key value exceeds maximum size of 128 characters") }
    guard value.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
      throw ControlError.badRequest("API Key value contains invalid characters")
    }
    try check(given)
    guard try request.records.bytes(reservation(of: value)) == nil else { throw ControlError.conflict("API Key already exists") }
    let id: String = ControlCall.randomID(10)
    let frame: JSONValue = [
      "id": .string(id), "enabled": false, "createdDate": request.now, "lastUpdatedDate": request.now, "stageKeys": [],
    ]
    let key: JSONValue = frame.merging(input.droppingEmpty(["name", "description"])).merging(["value": .string(value)])
    request.write(RecordKey.keys + id, key)
    request.write(reservation(of: value), ["id": .string(id)])
    return APIKeyRecord(json: key)
  }

  private static func adding(_ planID: String, to key: APIKeyRecord, _ request: GatewayRequest) throws -> APIKeyRecord {
    let stages: [String] = try UsagePlanOperations.record(planID, request).stageNames
    let plans: [String] = key.planIDs
    if plans.contains(planID) { throw ControlError.conflict("API Key already exists in the Usage Plan") }
    for other in try plans.compactMap({ try request.records.read(RecordKey.plans + $0, as: UsagePlanRecord.self) }) {
      guard let shared = other.stageNames.first(where: stages.contains) else { continue }
      throw ControlError.conflict(
        "Usage Plan \(planID) cannot be added because API Key \(key.id) cannot reference multiple Usage Plans with the same "
          + "API Stage: \(shared)")
    }
    var joined: APIKeyRecord = key
    joined.planIDs.append(planID)
    return joined
  }

  /// A row whose value exists already updates that key.
  private static func importKeys(_ request: GatewayRequest) throws -> JSONValue {
    var (ids, warnings, created): ([String], [String], Int) = ([], [], 0)
    let rows: [ImportedKey] = try request.host.parseKeys(request.call.request.body, warnings: &warnings)
    try GatewayLimit.keys.check(rows.count)
    for row in rows {
      var input: JSONValue = ["name": .string(row.name), "value": .string(row.value), "enabled": .bool(row.isEnabled)]
      if !row.description.isEmpty { input = input.merging(["description": .string(row.description)]) }
      let known: String? = try request.records.read(reservation(of: row.value))?[text: "id"]
      var record: APIKeyRecord = try known.map { APIKeyRecord(json: try key($0, request).json.merging(input)) } ?? create(input, request)
      if known == nil { created += 1 }
      for plan in row.plans where !record.planIDs.contains(plan) {
        do { record = try adding(plan, to: record, request) } catch let error as ControlError where error.status < 500 {
          warnings.append("The key \(row.name) was not added to the usage plan \(plan): \(error.message)")
        }
      }
      request.write(RecordKey.keys + record.id, record.json)
      ids.append(record.id)
    }
    try request.checkRoom(under: RecordKey.keys, .keys, adding: created)
    if let first = warnings.first, request.call.parameter("failonwarnings") == "true" { throw ControlError.badRequest(first) }
    return ["ids": JSONValue(strings: ids), "warnings": JSONValue(strings: warnings)]
  }
}
