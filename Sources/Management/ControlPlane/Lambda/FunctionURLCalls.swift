// Lambda's calls on function URLs. A URL is stored in its function's record, under its alias or `$LATEST`.
import APIModel
import AWSWire
import CloudFormation
import Proxy
import Runtime

struct FunctionURLCalls {
  private static let noURL: ControlError = .resourceNotFound("The resource you requested does not exist.")
  private static let noFunction: ControlError = .resourceNotFound("Function does not exist")

  let target: FunctionCallTarget

  private var call: ControlCall { target.call }
  private var slot: String { target.qualifier ?? FunctionRecord.latest }

  func handle() throws -> LocalResponse {
    try checkQualifier()
    switch call.request.method {
    case "GET": return .control(try get())
    case "POST": return .control(view(try set("CreateFunctionUrlConfig", isNew: true)).omitting(["LastModifiedTime"]), status: 201)
    case "PUT": return .control(view(try set("UpdateFunctionUrlConfig", isNew: false)))
    case "DELETE":
      try change("DeleteFunctionUrlConfig", missing: FunctionURLCalls.noURL) { record in
        guard record.json[at: "urls"][slot] != nil else { throw FunctionURLCalls.noURL }
        record.json[at: "urls"][at: slot] = .null
      }
      return LocalResponse(status: 204)
    case _: throw LambdaService.unsupported(call)
    }
  }

  func get() throws -> JSONValue {
    guard let url = try FunctionRecord(target.name, in: call.store)?.json[at: "urls"][slot] else { throw FunctionURLCalls.noURL }
    return fullView(url)
  }

  func list() throws -> LocalResponse {
    guard let record = try target.configured == nil ? FunctionRecord(target.name, in: call.store) : target.record() else {
      throw FunctionURLCalls.noFunction
    }
    let urls: [JSONValue] = record.json[at: "urls"].members.map(\.value)
    return try LambdaListing(call: call).page(urls, as: "FunctionUrlConfigs", key: { $0.string("FunctionArn") }, view: fullView)
  }

  private func checkQualifier() throws {
    guard let qualifier = target.qualifier else { return }
    guard qualifier.isResourceName(length: 128, punctuation: "-_"), !qualifier.allSatisfy(\.isNumber) else {
      throw ControlError(400, "ValidationException", "The qualifier of a function URL must be an alias, not \(Shown.text(qualifier)).")
    }
    guard FunctionReference(call.segments[2])?.qualifier ?? qualifier == qualifier else {
      throw FunctionSettings.invalid("The derived qualifier from the function name does not match the specified qualifier.")
    }
  }

  private func set(_ operation: String, isNew: Bool) throws -> JSONValue {
    let body: JSONValue = try call.jsonBody()
    call.warning = StackFunctionURL.warning(aboutCORS: body[at: "Cors"])
    return try change(operation, missing: FunctionURLCalls.noFunction) { record in
      guard record.version(target.qualifier) != nil else { throw FunctionURLCalls.noFunction }
      let stored: JSONValue = record.json[at: "urls"][at: slot]
      if !isNew && stored.isNull { throw FunctionURLCalls.noURL }
      if isNew && !stored.isNull {
        let subject: String = "Failed to create function url config for [functionArn = \(stored.string("FunctionArn"))]"
        throw ControlError(
          409, "ResourceConflictException", "\(subject). Error message:  FunctionUrlConfig exists for this Lambda function")
      }
      try record.setURL(of: target.qualifier, id: stored[text: "id"] ?? ControlCall.randomID(32), stored.merging(body), call)
      return record.json[at: "urls"][at: slot]
    }
  }

  /// A URL outlasts its alias, so only the function has to exist.
  private func change<Result>(_ operation: String, missing: ControlError, _ edit: (inout FunctionRecord) throws -> Result) throws -> Result
  {
    call.operation = operation
    return try call.change(FunctionRecord.prefix + target.name) { transaction in
      guard var record = try FunctionRecord(target.name, in: transaction) else { throw missing }
      let result: Result = try edit(&record)
      transaction.write(FunctionRecord.prefix + target.name, record.json)
      return result
    }
  }

  private func view(_ url: JSONValue) -> JSONValue {
    url.omitting(["id", Deployer.authorMember]).merging(["FunctionUrl": .string(call.scope.address(ofAPI: url.string("id")) + "/")])
  }

  private func fullView(_ url: JSONValue) -> JSONValue { view(url).merging(["InvokeMode": url[at: "InvokeMode"].or("BUFFERED")]) }
}

extension FunctionRecord {
  private static let urlSettings: [String] = ["AuthType", "InvokeMode", "Cors"]
  /// One for each alias and for `$LATEST`.
  private static let urlsMax: Int = 101

  /// The function's URLs as a node serves them. `id` is the first label of the host name.
  public var servedURLs: [(id: String, document: JSONValue, author: Deployer?)] {
    json[at: "urls"].members.map { url in
      let document: JSONValue = FunctionURL.document(
        function: url.value.string("FunctionArn"), settings: url.value.picking(FunctionRecord.urlSettings),
        statements: json[at: "policies"][at: url.name].elements)
      return (url.value.string("id"), document, Deployer(authorOf: url.value))
    }
  }

  /// Creates a URL, or replaces its settings.
  mutating func setURL(of alias: String?, id: String, _ given: JSONValue, _ call: ControlCall) throws {
    let (slot, target): (String, String) = (alias ?? FunctionRecord.latest, arn + (alias.map { ":\($0)" } ?? ""))
    var settings: JSONValue = given.picking(FunctionRecord.urlSettings)
    do throws(FunctionURL.Invalid) { _ = try FunctionURL(function: target, settings: settings) } catch {
      throw ControlError(400, "ValidationException", error.message + ".")
    }
    // A template may write numbers and flags as text, and a list of one without brackets.
    for member in settings[at: "Cors"].members {
      guard let text = member.value.stringValue else { continue }
      let isList: Bool = member.name != "MaxAge" && member.name != "AllowCredentials"
      settings[at: "Cors"][at: member.name] =
        isList ? [member.value] : Int(text).map { JSONValue($0) } ?? .bool(text.lowercased() == "true")
    }
    settings[at: "Cors"] = settings[at: "Cors"].unlessEmpty
    let (stored, now): (JSONValue, JSONValue) = (json[at: "urls"][at: slot], .string(call.time.rfc3339))
    guard stored[text: "id"] != id || stored.picking(FunctionRecord.urlSettings) != settings else { return }
    json[at: "urls"][at: slot] = settings.merging([
      "id": .string(id), "FunctionArn": .string(target), "CreationTime": stored[at: "CreationTime"].or(now), "LastModifiedTime": now,
      Deployer.authorMember: call.deployer.stamp,
    ])
    guard json[at: "urls"].members.count <= FunctionRecord.urlsMax else {
      throw FunctionSettings.invalid("A function has at most \(FunctionRecord.urlsMax) URLs. Delete those of deleted aliases.")
    }
  }
}
