// Lambda's calls on event source mappings.
import APIModel
import Catalog
import Events
import Proxy
import Runtime

/// A change is in effect when its call returns. Only that response has one of AWS's transitional states.
struct MappingCalls {
  /// They are stored and shown. Metrics are always on, and the node encrypts filters like every other record.
  private static let details: [String] = ["MetricsConfig", "KMSKeyArn", "Tags"]
  private static let tagsMax: Int = 50
  private static let notFound: ControlError = .resourceNotFound("The resource you requested does not exist.")

  let call: ControlCall
  let catalog: SharedCatalog
  let sources: EventSources

  private var arnPrefix: String { "arn:aws:lambda:\(call.scope.region):\(call.scope.account):" }

  func handle(_ id: String?) throws -> LocalResponse {
    switch (call.request.method, id) {
    case ("GET", nil): return try list()
    case ("POST", nil): return .control(try create(call.jsonBody()), status: 202)
    case ("GET", let id?):
      return .control(
        view(try configured.first { $0.id == id }.map { TriggerRecord(json: $0.value.json) } ?? stored(id, in: call.store).record))
    case ("PUT", let id?): return .control(try update(id, call.jsonBody()), status: 202)
    case ("DELETE", let id?):
      return try call.change(TriggerRecord.key(id)) { transaction in
        let record: TriggerRecord = try stored(id, in: transaction).record
        transaction.delete(TriggerRecord.key(id))
        return .control(view(record, state: "Deleting"), status: 202)
      }
    case _: throw LambdaService.unsupported(call)
    }
  }

  func tags(of arn: String) throws -> LocalResponse {
    let id: String = String(arn.split(separator: ":").last ?? "")
    let absent: ControlError = .resourceNotFound("Event source mapping not found: \(arn.prefix(256))")
    if call.request.method == "GET" {
      if let entry = configured.first(where: { $0.id == id }) {
        return .control(["Tags": ["tidegate:origin": .string(entry.origin.label)]])
      }
      return .control(["Tags": try stored(id, in: call.store, else: absent).record.tags.or([:])])
    }
    let (added, removed): (JSONValue, [String]) = (
      LambdaInput(json: try call.jsonBody()).tags, call.query.filter { $0.name == "tagKeys" }.map(\.value)
    )
    try call.change(TriggerRecord.key(id)) { transaction in
      let (record, trigger): (TriggerRecord, FunctionTrigger) = try stored(id, in: transaction, else: absent)
      _ = try write(trigger, ["Tags": record.tags.omitting(removed).merging(added)], in: transaction)
    }
    return LocalResponse(status: 204)
  }

  /// The mappings of those functions of the configuration that the key may see.
  private var configured: [CatalogEntry<FunctionTrigger>] {
    let functions: ConfiguredFunctions = ConfiguredFunctions(call: call, catalog: catalog)
    return catalog.read(\.triggers).claims(from: \.isConfigured).filter { $0.value.mapping != nil && functions[$0.value.function] != nil }
  }

  private func stored(
    _ id: String, in reader: any RecordReader, else absent: ControlError = notFound
  ) throws -> (record: TriggerRecord, trigger: FunctionTrigger) {
    if let record = try reader.read(TriggerRecord.key(id)), let trigger = FunctionTrigger(json: record), trigger.mapping != nil {
      return (TriggerRecord(json: record), trigger)
    }
    guard let entry = configured.first(where: { $0.id == id }) else { throw absent }
    throw FunctionSettings.invalid(entry.origin.readOnlyMessage("The mapping \(id)") + call.listingAdvice)
  }

  private func list() throws -> LocalResponse {
    let target: FunctionCallTarget? = try call.parameter("FunctionName").map {
      try FunctionCallTarget($0, call, among: ConfiguredFunctions(call: call, catalog: catalog))
    }
    func isListed(_ json: JSONValue) -> Bool {
      let record: TriggerRecord = TriggerRecord(json: json)
      guard let source = record.sourceARN, source == call.parameter("EventSourceArn") ?? source else {
        return false
      }
      return target.map { $0.name == record.function && $0.qualifier == record.qualifier } ?? true
    }
    var records: [JSONValue] = try call.store.records(in: TriggerRecord.prefix, LambdaListing(call: call).window, where: isListed)
    if call.listsConfigured { records += configured.map(\.value.json).filter(isListed) }
    return try LambdaListing(call: call).page(
      records.map(TriggerRecord.init(json:)), as: "EventSourceMappings", key: { $0.id }, view: { view($0) })
  }

  private func create(_ body: JSONValue) throws -> JSONValue {
    let kind: FunctionTrigger.Kind = try mapping(body)
    var trigger: FunctionTrigger = FunctionTrigger(name: "", scope: "", function: "", kind: kind)
    (trigger.id, trigger.isEnabled) = (ControlCall.randomUUID(), try isEnabled(body) ?? true)
    trigger.name = trigger.id
    try aim(&trigger, at: LambdaInput(json: body).function ?? "")
    return try call.change(TriggerRecord.key(trigger.id)) { transaction in
      try requireUnique(trigger, in: transaction)
      return view(try write(trigger, body, in: transaction), state: trigger.isEnabled ? "Creating" : nil)
    }
  }

  private func update(_ id: String, _ body: JSONValue) throws -> JSONValue {
    var aimed: FunctionTrigger = try stored(id, in: call.store).trigger
    let function: String? = LambdaInput(json: body).function
    if let function { try aim(&aimed, at: function) }
    let changes: JSONValue = body.omitting(["EventSourceArn", "StartingPosition", "StartingPositionTimestamp", "Tags"])
    return try call.change(TriggerRecord.key(id)) { transaction in
      let (record, old): (TriggerRecord, FunctionTrigger) = try stored(id, in: transaction)
      var trigger: FunctionTrigger = function == nil ? old : aimed
      (trigger.kind, trigger.isEnabled) = (try mapping(record.mapping.merging(changes)), try isEnabled(body) ?? old.isEnabled)
      if (trigger.function, trigger.qualifier) != (old.function, old.qualifier) { try requireUnique(trigger, in: transaction) }
      let state: String = trigger.isEnabled == old.isEnabled ? "Updating" : trigger.isEnabled ? "Enabling" : "Disabling"
      return view(try write(trigger, changes, in: transaction), state: state)
    }
  }

  private func isEnabled(_ body: JSONValue) throws -> Bool? {
    let enabled: JSONValue = LambdaInput(json: body).enabled
    guard enabled.or(true).boolValue != nil else { throw FunctionSettings.invalid("Enabled must be true or false.") }
    return enabled.boolValue
  }

  private func mapping(_ body: JSONValue) throws -> FunctionTrigger.Kind {
    for name in ["ProvisionedPollerConfig", "LoggingConfig"] where !body[at: name].unlessEmpty.isNull {
      throw FunctionSettings.invalid("Tidegate's mappings have no \(name). Leave it out.")
    }
    do throws(TriggerError) { return .mapping(try EventSourceMapping(json: body)) } catch {
      throw ControlError(400, error.code, error.message)
    }
  }

  /// Gives the trigger its function, which must be able to read the source.
  private func aim(_ trigger: inout FunctionTrigger, at function: String) throws {
    let target: FunctionCallTarget = try FunctionCallTarget(function, call, among: ConfiguredFunctions(call: call, catalog: catalog))
    if let entry = target.configured { throw FunctionSettings.invalid(entry.origin.readOnlyMessage("The function \(entry.id)")) }
    guard let record = try FunctionRecord(target.name, in: call.store), record.version(target.qualifier) != nil else {
      throw FunctionSettings.invalid("Function does not exist")
    }
    try record.version(target.qualifier)?.requireSharedProcesses(for: "An event source mapping")
    if (trigger.function, trigger.qualifier) == (target.name, target.qualifier) { return }
    (trigger.function, trigger.qualifier) = (target.name, target.qualifier)
    try TriggerRecord.requireAuthor(call.deployer, of: record, named: target.name)
    do throws(SourceError) { try sources.check(trigger, from: .awsAPI) } catch { throw FunctionSettings.invalid(error.description) }
  }

  private func requireUnique(_ trigger: FunctionTrigger, in transaction: RecordTransaction) throws {
    let source: String = trigger.summary.source
    for other in try transaction.readAll(prefix: TriggerRecord.prefix).map(TriggerRecord.init(json:)) where other.sourceARN == source {
      guard other.function == trigger.function, other.qualifier == trigger.qualifier else { continue }
      let pair: String = "arn (\" \(source) \") and function (\" \(trigger.function) \")"
      let subject: String =
        trigger.mapping?.service == .sqs ? "An event source mapping with SQS \(pair)" : "The event source \(pair) provided mapping"
      throw ControlError(
        409, "ResourceConflictException",
        "\(subject) already exists. Please update or delete the existing mapping with UUID \(other.id)")
    }
  }

  /// - Returns: the record.
  private func write(_ trigger: FunctionTrigger, _ body: JSONValue, in transaction: RecordTransaction) throws -> TriggerRecord {
    guard LambdaInput(json: body).tags.members.count <= MappingCalls.tagsMax else {
      throw FunctionSettings.invalid("A mapping has at most \(MappingCalls.tagsMax) tags.")
    }
    try TriggerRecord.write(trigger, details: body.picking(MappingCalls.details), in: transaction, call)
    return try stored(trigger.id, in: transaction).record
  }

  private func view(_ record: TriggerRecord, state: String? = nil) -> JSONValue {
    let isStream: Bool = record.startingPosition != nil
    let function: String = record.function + (record.qualifier.map { ":" + $0 } ?? "")
    let status: SourceStatus = sources.status(of: record.id) ?? SourceStatus()
    // The problems of a configured mapping can name the operator's files.
    let showsResult: Bool = !record.modified.isNull && (isStream || !status.problems.isEmpty)
    return record.mapping.merging(record.details.omitting(["Tags"])).merging([
      "UUID": .string(record.id), "LastModified": record.modified,
      "EventSourceMappingArn": .string("\(arnPrefix)event-source-mapping:\(record.id)"),
      "FunctionArn": .string("\(arnPrefix)function:\(function)"),
      "State": .string(state ?? (record.isEnabled ? "Enabled" : "Disabled")),
      "StateTransitionReason": isStream ? "User action" : "USER_INITIATED",
      "LastProcessingResult": showsResult ? status.lastResult.json : .null,
    ])
  }
}
