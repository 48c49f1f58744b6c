// EventBridge: rules and their targets. A rule with a schedule calls its functions; an event pattern is only recorded.
import APIModel
import Catalog
import Proxy
import Runtime

public struct EventsService: ControlService {
  static let prefix: String = "events/"
  private static let rulesMax: Int = 1_000
  private static let targetsMax: Int = 5

  private let catalog: SharedCatalog
  private let index: ScheduleIndex = ScheduleIndex(.events)

  public init(catalog: SharedCatalog) { self.catalog = catalog }

  public func handle(_ call: ControlCall) throws -> LocalResponse {
    call.operation = String(call.header("x-amz-target")?.split(separator: ".").last ?? "")
    return .control(try result(call, try call.jsonBody()), type: "application/x-amz-json-1.1")
  }

  private func result(_ call: ControlCall, _ body: JSONValue) throws -> JSONValue {
    let input: EventsInput = EventsInput(json: body)
    let name: String = input.name ?? String((input.resource ?? "").split(separator: "/").last ?? "")
    let key: String = EventsService.prefix + name
    let others: DeclaredSchedules = DeclaredSchedules(call: call, catalog: catalog)
    let declared: JSONValue? = !name.isEmpty && input.bus == "default" ? others.rules { $0 == name }.first : nil
    if let declared, !["List", "Describe"].contains(where: call.operation.hasPrefix) {
      throw DeclaredSchedules.refusal(toChange: declared, call)
    }
    func rule(_ reader: any RecordReader) throws -> ScheduleRecord {
      guard let rule = try (declared ?? reader.read(key)).map(ScheduleRecord.init(json:)), isOnBus(rule, of: input) else {
        throw ControlError(400, "ResourceNotFoundException", "Rule \(name) does not exist.")
      }
      return rule
    }
    func rules(prefix: String, where matches: (ScheduleRecord) -> Bool = { _ in true }) throws -> [JSONValue] {
      func isListed(_ json: JSONValue) -> Bool {
        let rule: ScheduleRecord = ScheduleRecord(json: json)
        return rule.name.hasPrefix(prefix) && rule.bus == input.bus && matches(rule)
      }
      let window: PageWindow = PageWindow(token: input.token, size: Int.decoded(from: input.limit))
      let stored: [JSONValue] = try call.store.records(in: EventsService.prefix, start: prefix, window, where: isListed)
      return stored + others.records(in: index, window, beside: stored, where: isListed)
    }
    switch call.operation {
    case "PutRule": return ["RuleArn": try put(name, body, call)]
    case "DescribeRule": return try rule(call.store).json.omitting(["Targets", "Tags"])
    case "ListTargetsByRule": return try page(rule(call.store).targets.map(\.json), as: "Targets", by: "Id", input) { $0 }
    case "ListRules":
      return try page(rules(prefix: input.namePrefix ?? ""), as: "Rules", by: "Name", input) { $0.omitting(["Targets", "Tags"]) }
    case "ListRuleNamesByTarget":
      let matching: [JSONValue] = try rules(prefix: "") { rule in
        rule.targets.contains { $0.arn == input.targetARN }
      }
      return try page(matching, as: "RuleNames", by: "Name", input) { .string(ScheduleRecord(json: $0).name) }
    case "PutTargets", "RemoveTargets":
      let added: [ScheduleRecord.Target] = input.targets
      guard Set(added.compactMap { $0.id }).count == added.count else {
        throw ControlError.invalidMember("Each target needs an Id of its own.")
      }
      let replaced: Set<String> = Set(input.targetIDs + added.compactMap { $0.id })
      try call.change(key) { transaction in
        var record: ScheduleRecord = try rule(transaction)
        let removed: [String] = record.targets.map { $0.id ?? "" }.filter { input.targetIDs.contains($0) }
        record.targets = record.targets.filter { !replaced.contains($0.id ?? "") } + added
        guard record.targets.count <= EventsService.targetsMax else { throw ControlError.limitExceeded("A rule has at most 5 targets.") }
        let changed: ScheduledRule = ScheduledRule(record: record, transaction: transaction, call: call)
        transaction.write(key, record.json)
        try changed.deleteTriggers(removed)
        if !added.isEmpty { try changed.writeTriggers() }
      }
      return ["FailedEntryCount": 0, "FailedEntries": []]
    case "EnableRule", "DisableRule":
      try call.change(key) { transaction in
        var record: ScheduleRecord = try rule(transaction)
        record.state = call.operation == "EnableRule" ? "ENABLED" : "DISABLED"
        transaction.write(key, record.json)
        try ScheduledRule(record: record, transaction: transaction, call: call).writeTriggers()
      }
      return [:]
    case "ListTagsForResource": return ["Tags": try rule(call.store).tags.or([])]
    case "TagResource", "UntagResource":
      try call.change(key) { transaction in
        var record: ScheduleRecord = try rule(transaction)
        record.tags = try TagList.changed(record.tags, adding: input.tags, removing: input.tagKeys)
        transaction.write(key, record.json)
      }
      return [:]
    case "DeleteRule":
      try call.change(key) { transaction in
        guard let record = try transaction.read(key, as: ScheduleRecord.self), isOnBus(record, of: input) else { return }
        transaction.delete(key)
        try ScheduledRule(record: record, transaction: transaction, call: call).deleteTriggers(
          record.targets.map { $0.id ?? "" })
      }
      return [:]
    case _: throw ControlError(400, "UnknownOperationException", "Tidegate's EventBridge does not provide \(Shown.text(call.operation)).")
    }
  }

  /// A call by ARN names no bus. Release 0.2.0 stored rules without `Tags` and always as on `default`, so those match any bus.
  private func isOnBus(_ rule: ScheduleRecord, of input: EventsInput) -> Bool {
    rule.bus == input.bus || input.resource != nil || rule.bus == "default" && rule.tags.isNull
  }

  /// Without `Limit`, one page has everything.
  private func page(
    _ items: [JSONValue], as name: String, by member: String, _ input: EventsInput, view: (JSONValue) -> JSONValue
  ) throws -> JSONValue {
    let size: Int = input.limit.isNull ? Int.max : Int(input.limit.intValue ?? 0)
    guard size >= 1 else { throw ControlError(400, "ValidationException", "Limit must be at least 1.") }
    guard let found = KeyedPage(items, after: input.token, size: size, key: { $0.string(member) }) else {
      throw ControlError(400, "InvalidToken", "The NextToken is not one that this listing has returned.")
    }
    var result: JSONValue = .object([JSONMember(name, .array(found.items.map(view)))])
    result[text: "NextToken"] = found.token
    return result
  }

  private func put(_ name: String, _ body: JSONValue, _ call: ControlCall) throws -> JSONValue {
    let input: EventsInput = EventsInput(json: body)
    guard name.isResourceName(length: 64, punctuation: "._-") else {
      throw ControlError(400, "ValidationException", "A rule's name has 1 to 64 letters, digits and characters of ._-.")
    }
    if let expression = input.expression, !expression.isEmpty {
      guard input.bus == "default" else {
        throw ControlError.invalidMember("ScheduleExpression is supported only on the default event bus.")
      }
      do { _ = try ScheduleExpression(expression, for: .events) } catch {
        throw ControlError.invalidMember("Parameter ScheduleExpression is not valid.")
      }
    }
    if let state = input.state, state != "DISABLED", !state.hasPrefix("ENABLED") {
      throw ControlError.invalidMember("State must be ENABLED or DISABLED.")
    }
    let (key, arn): (String, JSONValue) = (
      EventsService.prefix + name, .string("arn:aws:events:\(call.scope.region):\(call.scope.account):rule/\(name)")
    )
    try call.change(key) { transaction in
      let stored: ScheduleRecord? = try transaction.read(key, as: ScheduleRecord.self)
      if let stored, !isOnBus(stored, of: input) {
        let other: String = Shown.text(stored.bus)
        throw ControlError.invalidMember("The bus \(other) has a rule \(name). Choose another name; here it must be unique across buses.")
      }
      guard stored != nil || call.store.keys(prefix: EventsService.prefix).count < EventsService.rulesMax else {
        throw ControlError.limitExceeded("There are at most \(EventsService.rulesMax) rules.")
      }
      let defaults: JSONValue = [
        "Arn": arn, "State": "ENABLED", "EventBusName": .string(input.bus), "Targets": (stored?.targets ?? []).json,
      ]
      var record: ScheduleRecord = ScheduleRecord(
        json: defaults.merging(body.picking(["Name", "ScheduleExpression", "EventPattern", "State", "Description", "RoleArn"])))
      // EventBridge takes the tags only of a new rule.
      record.tags = try stored?.tags ?? TagList.changed([], adding: input.tags)
      transaction.write(key, record.json)
      try ScheduledRule(record: record, transaction: transaction, call: call).writeTriggers()
    }
    return arn
  }
}

private struct EventsInput {
  let name: String?
  let resource: String?
  let busReference: String?
  let expression: String?
  let state: String?
  let targets: [ScheduleRecord.Target]
  let targetIDs: [String]
  let targetARN: String?
  let tags: JSONValue
  let tagKeys: [String]
  let namePrefix: String?
  let limit: JSONValue
  let token: String?

  init(json: JSONValue) {
    name = json[text: "Name"] ?? json[text: "Rule"]
    resource = json[text: "ResourceARN"]
    busReference = json[text: "EventBusName"]
    expression = json[text: "ScheduleExpression"]
    state = json[text: "State"]
    targets = json[at: "Targets"].elements.map(ScheduleRecord.Target.init(json:))
    targetIDs = json[at: "Ids"].strings
    targetARN = json[text: "TargetArn"]
    tags = json[at: "Tags"]
    tagKeys = json[at: "TagKeys"].strings
    namePrefix = json[text: "NamePrefix"]
    limit = json[at: "Limit"]
    token = json[text: "NextToken"]
  }

  /// The bus that a call names, directly or by its ARN.
  var bus: String { busReference?.split(separator: ":event-bus/").last.map(String.init) ?? "default" }
}
