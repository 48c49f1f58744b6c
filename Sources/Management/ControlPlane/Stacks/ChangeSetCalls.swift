// CloudFormation's change sets: a checked request that waits to be executed.
import Runtime

/// The members with capital letters are those of `DescribeChangeSet`.
private struct ChangeSet: JSONRecord {
  enum Status: String, JSONMemberValue {
    case createComplete = "CREATE_COMPLETE"
    case failed = "FAILED"
  }

  enum Execution: String, JSONMemberValue {
    case available = "AVAILABLE"
    case unavailable = "UNAVAILABLE"
    case executeComplete = "EXECUTE_COMPLETE"
  }

  var stackName: String = ""
  var stackID: String = ""
  var name: String = ""
  var id: String = ""
  var creationTime: String = ""
  var description: String?
  var status: Status?
  var reason: String?
  var execution: Execution?
  var changes: [JSONValue]?
  var request: StackRequest?
  /// The stack's `lastEventMilliseconds` when the changes were worked out.
  var base: Int64?
  /// The same in every attempt of the call that created it.
  var token: String?
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("StackName", &stackName)
    map("StackId", &stackID)
    map("ChangeSetName", &name)
    map("ChangeSetId", &id)
    map("CreationTime", &creationTime)
    map("Description", &description)
    map("Status", &status)
    map("StatusReason", &reason)
    map("ExecutionStatus", &execution)
    map("Changes", &changes)
    map("request", &request)
    map("base", &base)
    map("token", &token)
  }
}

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
    case "DescribeChangeSet": return try find().changeSet.json.omitting(["request", "base", "token"])
    case "ListChangeSets":
      let all: [JSONValue] = try call.store.readAll(prefix: ChangeSetCalls.prefix + stacks.stack().name + "/")
      return ["Summaries": .array(all.map { $0.omitting(["request", "base", "token", "Changes", "Parameters", "Tags"]) })]
    case "DeleteChangeSet":
      do {
        let (key, changeSet): (String, ChangeSet) = try find()
        try call.change(StackRecord.prefix + changeSet.stackName) { $0.delete(key) }
      } catch let error as ControlError where error.code == "ChangeSetNotFound" && query["StackName"] != nil { _ = try stacks.stack() }
      return [:]
    case "ExecuteChangeSet": return try execute()
    case _: throw query.unsupported(by: "CloudFormation")
    }
  }

  /// An executed change set no longer has its request, which is then the stack's.
  func template() throws -> JSONValue {
    let changeSet: ChangeSet = try find().changeSet
    let request: StackRequest? =
      try changeSet.request
      ?? StackRecord(changeSet.stackID, in: call.store).flatMap { try stacks.applied(to: $0) }
    return ["TemplateBody": .string(request?.shownTemplate(stacks.environment) ?? ""), "StagesAvailable": ["Original"]]
  }

  /// An id ends with `changeSet/NAME/STACK`, so it can be found without the stack's name.
  private func find() throws -> (key: String, changeSet: ChangeSet) {
    let reference: String = try query.required("ChangeSetName")
    let parts: [Substring] = reference.split(separator: "/")
    let name: String =
      parts.count == 3 ? "\(parts[2])/\(parts[1])" : "\(StackRecord.name(in: try query.required("StackName")))/\(reference)"
    guard let changeSet = try call.store.read(ChangeSetCalls.prefix + name, as: ChangeSet.self) else {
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
    let prefix: String = ChangeSetCalls.prefix + stack.name + "/"
    // Checking much code can outlast a client's timeout. The SAM CLI sends no token, but its SDK marks the retry.
    let token: String? = query["ClientToken"] ?? call.header("amz-sdk-invocation-id")
    guard (token?.count ?? 0) <= 128 else { throw ControlError.validation("ClientToken has at most 128 characters.") }
    func repeated(_ stored: ChangeSet?) -> JSONValue? {
      guard let stored, token != nil, stored.token == token else { return nil }
      return ["Id": .string(stored.id), "StackId": .string(stored.stackID)]
    }
    if let result = repeated(try call.store.read(prefix + name, as: ChangeSet.self)) { return result }
    let request = try StackRequest(query, previous: stacks.applied(to: stack), store: call.store)
    let id: String = "arn:aws:cloudformation:\(call.scope.region):\(call.scope.account):changeSet/\(name)/\(stack.name)"
    var changeSet: ChangeSet = ChangeSet(json: try request.view(stacks.environment).merging(stack.identity))
    changeSet.name = name
    changeSet.id = id
    changeSet.creationTime = call.time.rfc3339
    changeSet.request = request
    changeSet.token = token
    changeSet.description = query["Description"]
    do {
      guard let changes = try stacks.changes(request, to: stack) else { throw ControlError.validation(StackCalls.noUpdates) }
      changeSet.status = .createComplete
      changeSet.execution = .available
      changeSet.changes = changes
    } catch let error as ControlError where error.code == "ValidationError" {
      changeSet.status = .failed
      changeSet.execution = .unavailable
      changeSet.changes = []
      changeSet.reason = error.message
    }
    let isNew: Bool = stack.events.isEmpty
    if isNew {
      stack.reason = "User Initiated"
      stack.report(stack.reason)
    }
    changeSet.base = stack.lastEventMilliseconds
    return try call.change(stack.key) { transaction -> JSONValue in
      if let result = repeated(try transaction.read(prefix + name).map(ChangeSet.init(json:))) { return result }
      guard try transaction.read(prefix + name) == nil, try !isNew || transaction.read(stack.key) == nil else {
        throw ControlError(400, "AlreadyExistsException", "ChangeSet [\(name)] or its stack already exists")
      }
      let others: [ChangeSet] = try transaction.readAll(prefix: prefix, as: ChangeSet.self).sorted { $0.creationTime < $1.creationTime }
      for old in others.dropLast(ChangeSetCalls.countMax - 1) { transaction.delete(prefix + old.name) }
      if isNew { transaction.write(stack.key, stack.json) }
      transaction.write(prefix + name, changeSet.json)
      return ["Id": .string(id), "StackId": .string(stack.id)]
    }
  }

  private func execute() throws -> JSONValue {
    let (key, changeSet): (String, ChangeSet) = try find()
    guard changeSet.execution == .available, var request = changeSet.request,
      let stack = try StackRecord(changeSet.stackID, in: call.store),
      stack.lastEventMilliseconds == changeSet.base
    else { throw ControlError(400, "InvalidChangeSetStatus", "The change set has failed or was executed, or the stack has changed since.") }
    var executed: ChangeSet = changeSet
    executed.request = nil
    executed.execution = .executeComplete
    request.addOptions(of: query)
    try stacks.begin(request, on: stack) { transaction in
      for other in transaction.keys(prefix: ChangeSetCalls.prefix + stack.name + "/") { transaction.delete(other) }
      transaction.write(key, executed.json)
    }
    return [:]
  }
}
