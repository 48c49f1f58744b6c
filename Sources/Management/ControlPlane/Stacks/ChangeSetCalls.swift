// CloudFormation's change sets: a checked request that waits to be executed.
import Runtime

struct ChangeSetCalls {
  static let prefix: String = "changeset/"
  /// Of one stack. One more discards the oldest.
  private static let countMax: Int = 20

  let stacks: StackCalls

  private var call: ControlCall { stacks.call }
  private var query: QueryCall { stacks.query }

  func result() throws -> JSONValue {
    switch query.action {
    case "CreateChangeSet": return try create()
    case "DescribeChangeSet": return try find().changeSet.omitting(["request", "base"])
    case "ListChangeSets":
      let all: [JSONValue] = try call.store.readAll(prefix: ChangeSetCalls.prefix + stacks.stack().name + "/")
      return ["Summaries": .array(all.map { $0.omitting(["request", "base", "Changes", "Parameters", "Tags"]) })]
    case "DeleteChangeSet":
      do {
        let (key, changeSet): (String, JSONValue) = try find()
        try call.change(StackRecord.prefix + (changeSet[text: "StackName"] ?? "")) { $0.delete(key) }
      } catch let error as ControlError where error.code == "ChangeSetNotFound" && query["StackName"] != nil { _ = try stacks.stack() }
      return [:]
    case "ExecuteChangeSet": return try execute()
    case _: throw query.unsupported(by: "CloudFormation")
    }
  }

  /// An executed change set no longer has its request, which is then the stack's.
  func template() throws -> JSONValue {
    let changeSet: JSONValue = try find().changeSet
    let request: StackRequest? =
      try changeSet["request"].map(StackRequest.init(json:))
      ?? StackRecord(changeSet.string("StackId"), in: call.store).flatMap { try stacks.applied(to: $0) }
    return ["TemplateBody": .string(request?.shownTemplate(stacks.environment) ?? ""), "StagesAvailable": ["Original"]]
  }

  /// An id ends with `changeSet/NAME/STACK`, so it can be found without the stack's name.
  private func find() throws -> (key: String, changeSet: JSONValue) {
    let reference: String = try query.required("ChangeSetName")
    let parts: [Substring] = reference.split(separator: "/")
    let name: String =
      parts.count == 3 ? "\(parts[2])/\(parts[1])" : "\(StackRecord.name(in: try query.required("StackName")))/\(reference)"
    guard let changeSet = try call.store.read(ChangeSetCalls.prefix + name) else {
      throw ControlError(404, "ChangeSetNotFound", "ChangeSet [\(reference)] does not exist")
    }
    return (ChangeSetCalls.prefix + name, changeSet)
  }

  private func create() throws -> JSONValue {
    let name: String = try query.required("ChangeSetName")
    guard name.isResourceName(length: 128, punctuation: "-"), query["ChangeSetType"] != "IMPORT" else {
      throw ControlError.validation("A change set has a name of letters, digits and hyphens, and the type CREATE or UPDATE.")
    }
    var stack: StackRecord = query["ChangeSetType"] == "CREATE" ? try stacks.newStack() : try stacks.stack()
    let request = try StackRequest(query, previous: stacks.applied(to: stack), store: call.store)
    let id: String = "arn:aws:cloudformation:\(call.scope.region):\(call.scope.account):changeSet/\(name)/\(stack.name)"
    var changeSet: JSONValue = try request.view(stacks.environment).merging(stack.json.picking(["StackId", "StackName"])).merging([
      "ChangeSetName": .string(name), "ChangeSetId": .string(id), "CreationTime": .string(call.time.rfc3339), "Status": "FAILED",
      "ExecutionStatus": "UNAVAILABLE", "Changes": [], "request": request.json,
    ])
    changeSet[text: "Description"] = query["Description"]
    do {
      guard let changes = try stacks.changes(request, to: stack) else { throw ControlError.validation(StackCalls.noUpdates) }
      changeSet = changeSet.merging(["Status": "CREATE_COMPLETE", "ExecutionStatus": "AVAILABLE", "Changes": .array(changes)])
    } catch let error as ControlError where error.code == "ValidationError" { changeSet[text: "StatusReason"] = error.message }
    let isNew: Bool = stack.json["events"] == nil
    if isNew { stack.setStatus("REVIEW_IN_PROGRESS", reason: "User Initiated") }
    changeSet[at: "base"] = stack.json[at: "last_event"]
    let prefix: String = ChangeSetCalls.prefix + stack.name + "/"
    try call.change(stack.key) { transaction in
      guard try transaction.read(prefix + name) == nil, try !isNew || transaction.read(stack.key) == nil else {
        throw ControlError(400, "AlreadyExistsException", "ChangeSet [\(name)] or its stack already exists")
      }
      let others: [JSONValue] = try transaction.readAll(prefix: prefix).sorted {
        $0[text: "CreationTime"] ?? "" < $1[text: "CreationTime"] ?? ""
      }
      for old in others.dropLast(ChangeSetCalls.countMax - 1) { transaction.delete(prefix + (old[text: "ChangeSetName"] ?? "")) }
      if isNew { transaction.write(stack.key, stack.json) }
      transaction.write(prefix + name, changeSet)
    }
    return ["Id": .string(id), "StackId": .string(stack.id)]
  }

  private func execute() throws -> JSONValue {
    let (key, changeSet): (String, JSONValue) = try find()
    guard changeSet[text: "ExecutionStatus"] == "AVAILABLE", let stack = try StackRecord(changeSet[text: "StackId"] ?? "", in: call.store),
      stack.json["last_event"] == changeSet["base"]
    else { throw ControlError(400, "InvalidChangeSetStatus", "The change set has failed or was executed, or the stack has changed since.") }
    var request: StackRequest = StackRequest(json: changeSet[at: "request"])
    request.addOptions(of: query)
    try stacks.begin(request, on: stack) { transaction in
      for other in transaction.keys(prefix: ChangeSetCalls.prefix + stack.name + "/") { transaction.delete(other) }
      transaction.write(key, changeSet.omitting(["request"]).merging(["ExecutionStatus": "EXECUTE_COMPLETE"]))
    }
    return [:]
  }
}
