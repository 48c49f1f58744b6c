// The function that a Lambda call names, and the calls on its versions, aliases, permissions, concurrency and tags.
import APIModel
import AWSWire
import Catalog
import Proxy
import Runtime

struct FunctionCallTarget {
  private static let tagsMax: Int = 50

  let call: ControlCall
  let name: String
  let qualifier: String?
  /// Set if the name means a function of a configuration file or of its stacks.
  let configured: ConfiguredFunctions.Entry?

  /// - Parameter text: a name or an ARN, optionally with a qualifier.
  init(_ text: String, _ call: ControlCall, among functions: ConfiguredFunctions? = nil) throws {
    let reference: FunctionReference? = FunctionReference(text)
    configured = reference.flatMap { functions?[$0.name] }
    guard let reference, configured != nil || reference.name.isResourceName(length: 64, punctuation: "-_") else {
      throw ControlError(400, "ValidationException", "\(Shown.text(text)) is no function name; use 1 to 64 letters, digits, - and _.")
    }
    (self.call, name, qualifier) = (call, reference.name, call.parameter("Qualifier") ?? reference.qualifier)
  }

  private var key: String { FunctionRecord.prefix + name }
  private var arn: String {
    "arn:aws:lambda:\(call.scope.region):\(call.scope.account):function:\(name)" + (qualifier.map { ":\($0)" } ?? "")
  }
  private var noContent: LocalResponse { LocalResponse(status: 204) }

  func record(_ reader: (any RecordReader)? = nil) throws -> FunctionRecord {
    let found: FunctionRecord? =
      try configured.map { FunctionRecord(configured: $0, call) } ?? FunctionRecord(name, in: reader ?? call.store)
    guard let record = found, record.version(qualifier) != nil else {
      throw ControlError.resourceNotFound("Function not found: \(arn)")
    }
    return record
  }

  func change<Result>(_ operation: String, _ body: (inout FunctionRecord) throws -> Result) throws -> Result {
    call.operation = operation
    return try call.change(key) { transaction in
      let before: FunctionRecord = try record(transaction)
      var after: FunctionRecord = before
      let result: Result = try body(&after)
      if after.json != before.json { transaction.write(key, after.json) }
      try EventInvokeCalls.removeOrphans(of: name, before: before, after: after, in: transaction)
      return result
    }
  }

  static func requireRevision(_ body: JSONValue, of stored: JSONValue) throws {
    guard let revision = body[text: "RevisionId"], revision != stored[text: "RevisionId"] else { return }
    throw ControlError(412, "PreconditionFailedException", "The Revision Id provided does not match the latest Revision Id.")
  }

  func view() throws -> JSONValue { FunctionRecord.view(try record().version(qualifier) ?? .null).merging(["FunctionArn": .string(arn)]) }

  func description() throws -> JSONValue {
    let stored: JSONValue = try record().json
    var result: JSONValue = ["Configuration": try view(), "Code": configured == nil ? ["RepositoryType": "S3"] : [:]]
    result[at: "Code"][text: "Location"] = try CodeDownload(target: self).location()
    result[at: "Tags"] = stored[at: "tags"].unlessEmpty
    result[at: "Concurrency"][at: "ReservedConcurrentExecutions"] = stored[at: "reserved"]
    return result
  }

  func delete() throws -> LocalResponse {
    guard let qualifier else {
      call.operation = "DeleteFunction"
      try call.change(key) { transaction in
        try EventInvokeCalls.removeOrphans(of: name, before: record(transaction), after: nil, in: transaction)
        transaction.delete(key)
      }
      return noContent
    }
    try change("DeleteFunction") { record in
      guard Int(qualifier) != nil else { throw FunctionSettings.invalid("Only a published version can be deleted by its qualifier.") }
      guard !record.aliasedVersions.contains(qualifier) else {
        throw ControlError(409, "ResourceConflictException", "Unable to delete version because an alias references it.")
      }
      record.remove(qualifier: qualifier)
    }
    return noContent
  }

  func versions() throws -> LocalResponse {
    guard call.request.method == "POST" else { return try LambdaListing(call: call).versions(of: record()) }
    let body: JSONValue = try call.jsonBody()
    let version: JSONValue = try change("PublishVersion") { record in
      try FunctionCallTarget.requireRevision(body, of: record.current)
      guard body["CodeSha256"] == nil || body["CodeSha256"] == record.current["CodeSha256"] else {
        throw FunctionSettings.invalid("CodeSHA256 is different from the current CodeSHA256 in $LATEST.")
      }
      return try record.publish(description: body[text: "Description"])
    }
    return .control(FunctionRecord.view(version), status: 201)
  }

  func aliases(_ given: String?) throws -> LocalResponse {
    let body: JSONValue = try call.jsonBody()
    let alias: String = given ?? body[text: "Name"] ?? ""
    func stored(_ record: FunctionRecord) throws -> JSONValue {
      guard let found = record.json[at: "aliases"][alias] else {
        throw ControlError.resourceNotFound("Cannot find alias arn: \(record.arn):\(alias)")
      }
      return found
    }
    switch (call.request.method, given) {
    case ("GET", nil): return try LambdaListing(call: call).aliases(of: record())
    case ("GET", _): return .control(try stored(record()))
    case ("POST", nil):
      let created: JSONValue = try change("CreateAlias") { record in
        guard record.json[at: "aliases"][alias] == nil else {
          throw ControlError(409, "ResourceConflictException", "Alias already exists: \(record.arn):\(alias)")
        }
        return try record.setAlias(alias, body)
      }
      return .control(created, status: 201)
    case ("PUT", _):
      return .control(
        try change("UpdateAlias") { record in
          try FunctionCallTarget.requireRevision(body, of: stored(record))
          return try record.setAlias(alias, body)
        })
    case ("DELETE", _):
      try change("DeleteAlias") { record in
        guard record.json[at: "aliases"][alias] != nil else { return }
        record.remove(qualifier: alias)
      }
      return noContent
    case _: throw LambdaService.unsupported(call)
    }
  }

  /// Only function URLs enforce permissions: every API of the cluster may call every uploaded function.
  func policy(_ statementID: String?) throws -> LocalResponse {
    let scope: String = qualifier ?? FunctionRecord.latest
    let missing: ControlError = .resourceNotFound("The resource you requested does not exist.")
    switch (call.request.method, statementID) {
    case ("GET", nil):
      let statements: [JSONValue] = try record().json[at: "policies"][at: scope].elements
      if statements.isEmpty { throw missing }
      let policy: JSONValue = ["Version": "2012-10-17", "Id": "default", "Statement": .array(statements)]
      return .control(["Policy": .string(policy.text())])
    case ("POST", nil):
      let statement: JSONValue = try statement(call.jsonBody())
      try change("AddPermission") { record in
        let statements: [JSONValue] = record.json[at: "policies"][at: scope].elements
        guard !statements.contains(where: { $0["Sid"] == statement["Sid"] }) else {
          throw ControlError(
            409, "ResourceConflictException", "The statement id (\(statement[text: "Sid"] ?? "")) provided already exists.")
        }
        try record.setPolicy(of: scope, statements + [statement])
      }
      return .control(["Statement": .string(statement.text())], status: 201)
    case ("DELETE", let id?):
      try change("RemovePermission") { record in
        let statements: [JSONValue] = record.json[at: "policies"][at: scope].elements
        guard statements.contains(where: { $0[text: "Sid"] == id }) else { throw missing }
        record.json[at: "policies"][at: scope] = .array(statements.filter { $0[text: "Sid"] != id })
      }
      return noContent
    case _: throw LambdaService.unsupported(call)
    }
  }

  private func statement(_ body: JSONValue) throws -> JSONValue {
    guard let id = body[text: "StatementId"] else { throw FunctionSettings.invalid("StatementId is required.") }
    do throws(FunctionURL.Invalid) { return try FunctionPermission.statement(id: id, body, resource: arn) } catch {
      throw FunctionSettings.invalid(error.message + ".")
    }
  }

  func concurrency() throws -> LocalResponse {
    let member: String = "ReservedConcurrentExecutions"
    switch call.request.method {
    case "GET": return .control(JSONValue.object([]).merging(.object([JSONMember(member, try record().json[at: "reserved"])])))
    case "PUT":
      let body: JSONValue = try call.jsonBody().picking([member])
      guard (0...1_000).contains(body[member]?.intValue ?? -1) else { throw FunctionSettings.invalid("\(member) must be from 0 to 1000.") }
      try change("PutFunctionConcurrency") { $0.json[at: "reserved"] = body[at: member] }
      return .control(body)
    case "DELETE":
      try change("DeleteFunctionConcurrency") { $0.json[at: "reserved"] = .null }
      return noContent
    case _: throw LambdaService.unsupported(call)
    }
  }

  func recursion() throws -> LocalResponse {
    if call.request.method == "GET" { return .control(["RecursiveLoop": try record().json[at: "recursion"].or("Terminate")]) }
    let mode: JSONValue = try call.jsonBody()[at: "RecursiveLoop"]
    guard mode == "Allow" || mode == "Terminate" else { throw FunctionSettings.invalid("RecursiveLoop must be Allow or Terminate.") }
    try change("PutFunctionRecursionConfig") { $0.json[at: "recursion"] = mode }
    if mode == "Terminate" { call.warning = "RecursiveLoop is only recorded; loops are not detected" }
    return .control(["RecursiveLoop": mode])
  }

  func tags() throws -> LocalResponse {
    if call.request.method == "GET" { return .control(["Tags": try record().json[at: "tags"].or([:])]) }
    let (added, removed): (JSONValue, [String]) = (try call.jsonBody()[at: "Tags"], call.query.filter { $0.name == "tagKeys" }.map(\.value))
    try change(call.request.method == "DELETE" ? "UntagResource" : "TagResource") { record in
      record.json[at: "tags"] = record.json[at: "tags"].omitting(removed).merging(added)
      guard record.json[at: "tags"].members.count <= FunctionCallTarget.tagsMax else {
        throw FunctionSettings.invalid("A function has at most 50 tags.")
      }
    }
    return noContent
  }
}
