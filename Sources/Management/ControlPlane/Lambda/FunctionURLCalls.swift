// Lambda's calls on function URLs. A URL is stored in its function's record, under its alias or `$LATEST`.
import APIModel
import AWSWire
import CloudFormation
import Proxy
import Runtime

struct StoredFunctionURL: JSONRecord {
  var invokeMode: String?
  var cors: JSONValue = .null
  var id: String = ""
  var function: String = ""
  var creationTime: String?
  var modificationTime: String?
  var author: JSONValue = .null
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("InvokeMode", &invokeMode)
    map("Cors", &cors)
    map("id", &id)
    map("FunctionArn", &function)
    map("CreationTime", &creationTime)
    map("LastModifiedTime", &modificationTime)
    map(Deployer.authorMember, &author)
  }
}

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
        guard record.urls[slot] != nil else { throw FunctionURLCalls.noURL }
        record.urls[slot] = nil
      }
      return LocalResponse(status: 204)
    case _: throw LambdaService.unsupported(call)
    }
  }

  func get() throws -> JSONValue {
    guard let url = try FunctionRecord(target.name, in: call.store)?.urls[slot] else { throw FunctionURLCalls.noURL }
    return fullView(url)
  }

  func list() throws -> LocalResponse {
    guard let record = try target.configured == nil ? FunctionRecord(target.name, in: call.store) : target.record() else {
      throw FunctionURLCalls.noFunction
    }
    let urls: [StoredFunctionURL] = record.urls.map(\.value)
    return try LambdaListing(call: call).page(urls, as: "FunctionUrlConfigs", key: { $0.function }, view: fullView)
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

  private func set(_ operation: String, isNew: Bool) throws -> StoredFunctionURL {
    let body: JSONValue = try call.jsonBody()
    call.warning = StackFunctionURL.warning(aboutCORS: StoredFunctionURL(json: body).cors)
    return try change(operation, missing: FunctionURLCalls.noFunction) { record in
      guard record.version(target.qualifier) != nil else { throw FunctionURLCalls.noFunction }
      let stored: StoredFunctionURL? = record.urls[slot]
      if !isNew && stored == nil { throw FunctionURLCalls.noURL }
      if isNew, let stored {
        let subject: String = "Failed to create function url config for [functionArn = \(stored.function)]"
        throw ControlError(
          409, "ResourceConflictException", "\(subject). Error message:  FunctionUrlConfig exists for this Lambda function")
      }
      return try record.setURL(of: target.qualifier, id: stored?.id ?? ControlCall.randomID(32), stored.json.merging(body), call)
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

  private func view(_ url: StoredFunctionURL) -> JSONValue {
    url.json.omitting(["id", Deployer.authorMember]).merging(["FunctionUrl": .string(call.scope.address(ofAPI: url.id) + "/")])
  }

  private func fullView(_ url: StoredFunctionURL) -> JSONValue { view(url).merging(["InvokeMode": .string(url.invokeMode ?? "BUFFERED")]) }
}

extension FunctionRecord {
  private static let urlSettings: [String] = ["AuthType", "InvokeMode", "Cors"]
  /// One for each alias and for `$LATEST`.
  private static let urlsMax: Int = 101

  /// The function's URLs as a node serves them. `id` is the first label of the host name.
  public var servedURLs: [(id: String, document: JSONValue, author: Deployer?)] {
    urls.map { url in
      let document: JSONValue = FunctionURL.document(
        function: url.value.function, settings: url.value.json.picking(FunctionRecord.urlSettings),
        statements: policies[url.name].json.elements)
      return (url.value.id, document, Deployer(authorOf: url.value.json))
    }
  }

  /// Creates a URL, or replaces its settings.
  @discardableResult
  mutating func setURL(of alias: String?, id: String, _ given: JSONValue, _ call: ControlCall) throws -> StoredFunctionURL {
    try version(alias)?.requireSharedProcesses(for: "Function URL")
    let (slot, target): (String, String) = (alias ?? FunctionRecord.latest, arn + (alias.map { ":\($0)" } ?? ""))
    let settings: JSONValue = given.picking(FunctionRecord.urlSettings)
    do throws(FunctionURL.Invalid) { _ = try FunctionURL(function: target, settings: settings) } catch {
      throw ControlError(400, "ValidationException", error.message + ".")
    }
    var url: StoredFunctionURL = StoredFunctionURL(json: settings)
    // A template may write numbers and flags as text, and a list of one without brackets.
    for member in url.cors.members {
      guard let text = member.value.stringValue else { continue }
      let isList: Bool = member.name != "MaxAge" && member.name != "AllowCredentials"
      url.cors[at: member.name] =
        isList ? [member.value] : Int(text).map { JSONValue($0) } ?? .bool(text.lowercased() == "true")
    }
    url.cors = url.cors.unlessEmpty
    if let stored = urls[slot], stored.id == id, stored.json.picking(FunctionRecord.urlSettings) == url.json { return stored }
    url.id = id
    url.function = target
    url.creationTime = urls[slot]?.creationTime ?? call.time.rfc3339
    url.modificationTime = call.time.rfc3339
    url.author = call.deployer.stamp
    urls[slot] = url
    guard urls.count <= FunctionRecord.urlsMax else {
      throw FunctionSettings.invalid("A function has at most \(FunctionRecord.urlsMax) URLs. Delete those of deleted aliases.")
    }
    return url
  }
}
