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
    let name: String = body[text: "Name"] ?? body[text: "Rule"] ?? String(body.string("ResourceARN").split(separator: "/").last ?? "")
    let key: String = EventsService.prefix + name
    let others: DeclaredSchedules = DeclaredSchedules(call: call, catalog: catalog)
    let declared: JSONValue? = !name.isEmpty && bus(body) == "default" ? others.rules { $0 == name }.first : nil
    if let declared, !["List", "Describe"].contains(where: call.operation.hasPrefix) {
      throw DeclaredSchedules.refusal(toChange: declared, call)
    }
    func rule(_ reader: any RecordReader) throws -> JSONValue {
      guard let rule = try declared ?? reader.read(key), isOnBus(rule, of: body) else {
        throw ControlError(400, "ResourceNotFoundException", "Rule \(name) does not exist.")
      }
      return rule
    }
    func rules(prefix: String, where matches: (JSONValue) -> Bool = { _ in true }) throws -> [JSONValue] {
      func isListed(_ rule: JSONValue) -> Bool { rule[text: "EventBusName"] == bus(body) && matches(rule) }
      let window: PageWindow = PageWindow(token: body[text: "NextToken"], size: body.integer("Limit"))
      let stored: [JSONValue] = try call.store.records(in: EventsService.prefix, start: prefix, window, where: isListed)
      return stored + others.records(in: index, window, beside: stored) { $0.string("Name").hasPrefix(prefix) && isListed($0) }
    }
    switch call.operation {
    case "PutRule": return ["RuleArn": try put(name, body, call)]
    case "DescribeRule": return try rule(call.store).omitting(["Targets", "Tags"])
    case "ListTargetsByRule": return try page(rule(call.store)[at: "Targets"].elements, as: "Targets", by: "Id", body) { $0 }
    case "ListRules":
      return try page(rules(prefix: body[text: "NamePrefix"] ?? ""), as: "Rules", by: "Name", body) { $0.omitting(["Targets", "Tags"]) }
    case "ListRuleNamesByTarget":
      let matching: [JSONValue] = try rules(prefix: "") { rule in
        rule[at: "Targets"].elements.contains { $0["Arn"] == body["TargetArn"] }
      }
      return try page(matching, as: "RuleNames", by: "Name", body) { $0[at: "Name"] }
    case "PutTargets", "RemoveTargets":
      let added: [JSONValue] = body[at: "Targets"].elements
      guard Set(added.compactMap { $0[text: "Id"] }).count == added.count else {
        throw ControlError.invalidMember("Each target needs an Id of its own.")
      }
      let replaced: Set<String> = Set(body[at: "Ids"].strings + added.compactMap { $0[text: "Id"] })
      try call.change(key) { transaction in
        let stored: JSONValue = try rule(transaction)
        let targets: [JSONValue] = stored[at: "Targets"].elements.filter { !replaced.contains($0[text: "Id"] ?? "") } + added
        guard targets.count <= EventsService.targetsMax else { throw ControlError.limitExceeded("A rule has at most 5 targets.") }
        let changed: ScheduledRule = ScheduledRule(
          record: stored.merging(["Targets": .array(targets)]), transaction: transaction, call: call)
        transaction.write(key, changed.record)
        try changed.deleteTriggers(stored[at: "Targets"].elements.map { $0.string("Id") }.filter(body[at: "Ids"].strings.contains))
        if !added.isEmpty { try changed.writeTriggers() }
      }
      return ["FailedEntryCount": 0, "FailedEntries": []]
    case "EnableRule", "DisableRule":
      try call.change(key) { transaction in
        let record: JSONValue = try rule(transaction).merging(["State": call.operation == "EnableRule" ? "ENABLED" : "DISABLED"])
        transaction.write(key, record)
        try ScheduledRule(record: record, transaction: transaction, call: call).writeTriggers()
      }
      return [:]
    case "ListTagsForResource": return ["Tags": try rule(call.store)[at: "Tags"].or([])]
    case "TagResource", "UntagResource":
      try call.change(key) { transaction in
        var record: JSONValue = try rule(transaction)
        record[at: "Tags"] = try TagList.changed(record[at: "Tags"], adding: body[at: "Tags"], removing: body[at: "TagKeys"].strings)
        transaction.write(key, record)
      }
      return [:]
    case "DeleteRule":
      try call.change(key) { transaction in
        guard let record = try transaction.read(key), isOnBus(record, of: body) else { return }
        transaction.delete(key)
        try ScheduledRule(record: record, transaction: transaction, call: call).deleteTriggers(
          record[at: "Targets"].elements.map { $0.string("Id") })
      }
      return [:]
    case _: throw ControlError(400, "UnknownOperationException", "Tidegate's EventBridge does not provide \(Shown.text(call.operation)).")
    }
  }

  /// The bus that a call names, directly or by its ARN.
  private func bus(_ body: JSONValue) -> String {
    body[text: "EventBusName"]?.split(separator: ":event-bus/").last.map(String.init) ?? "default"
  }

  /// A call by ARN names no bus. Release 0.2.0 stored rules without `Tags` and always as on `default`, so those match any bus.
  private func isOnBus(_ rule: JSONValue, of body: JSONValue) -> Bool {
    let recorded: String = rule.string("EventBusName")
    return recorded == bus(body) || body["ResourceARN"] != nil || recorded == "default" && rule[at: "Tags"].isNull
  }

  /// Without `Limit`, one page has everything.
  private func page(
    _ items: [JSONValue], as name: String, by member: String, _ body: JSONValue, view: (JSONValue) -> JSONValue
  ) throws -> JSONValue {
    let size: Int = body["Limit"] == nil ? Int.max : Int(body["Limit"]?.intValue ?? 0)
    guard size >= 1 else { throw ControlError(400, "ValidationException", "Limit must be at least 1.") }
    guard let found = KeyedPage(items, after: body[text: "NextToken"], size: size, key: { $0.string(member) }) else {
      throw ControlError(400, "InvalidToken", "The NextToken is not one that this listing has returned.")
    }
    var result: JSONValue = .object([JSONMember(name, .array(found.items.map(view)))])
    result[text: "NextToken"] = found.token
    return result
  }

  private func put(_ name: String, _ body: JSONValue, _ call: ControlCall) throws -> JSONValue {
    guard name.isResourceName(length: 64, punctuation: "._-") else {
      throw ControlError(400, "ValidationException", "A rule's name has 1 to 64 letters, digits and characters of ._-.")
    }
    if let expression = body[at: "ScheduleExpression"].unlessEmpty.stringValue {
      guard bus(body) == "default" else {
        throw ControlError.invalidMember("ScheduleExpression is supported only on the default event bus.")
      }
      do { _ = try ScheduleExpression(expression, for: .events) } catch {
        throw ControlError.invalidMember("Parameter ScheduleExpression is not valid.")
      }
    }
    if let state = body[text: "State"], state != "DISABLED", !state.hasPrefix("ENABLED") {
      throw ControlError.invalidMember("State must be ENABLED or DISABLED.")
    }
    let (key, arn): (String, JSONValue) = (
      EventsService.prefix + name, .string("arn:aws:events:\(call.scope.region):\(call.scope.account):rule/\(name)")
    )
    try call.change(key) { transaction in
      let stored: JSONValue? = try transaction.read(key)
      if let stored, !isOnBus(stored, of: body) {
        let other: String = Shown.text(stored.string("EventBusName"))
        throw ControlError.invalidMember("The bus \(other) has a rule \(name). Choose another name; here it must be unique across buses.")
      }
      guard stored != nil || call.store.keys(prefix: EventsService.prefix).count < EventsService.rulesMax else {
        throw ControlError.limitExceeded("There are at most \(EventsService.rulesMax) rules.")
      }
      let defaults: JSONValue = ["Arn": arn, "State": "ENABLED", "EventBusName": .string(bus(body)), "Targets": stored?["Targets"] ?? []]
      var record: JSONValue = defaults.merging(
        body.picking(["Name", "ScheduleExpression", "EventPattern", "State", "Description", "RoleArn"]))
      // EventBridge takes the tags only of a new rule.
      record[at: "Tags"] = try stored?[at: "Tags"] ?? TagList.changed([], adding: body[at: "Tags"])
      transaction.write(key, record)
      try ScheduledRule(record: record, transaction: transaction, call: call).writeTriggers()
    }
    return arn
  }
}
