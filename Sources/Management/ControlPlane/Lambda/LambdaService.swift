// Lambda: routes each call by its path, and carries out those on a function's code and settings.
import APIModel
import AWSWire
import Catalog
import Events
import Proxy
import Runtime

public struct LambdaService: ControlService {
  public var sources: EventSources = EventSources()
  public var images: (any ImageSource)?
  let runner: any FunctionRunner
  private let catalog: SharedCatalog

  public init(runner: any FunctionRunner, catalog: SharedCatalog) { (self.runner, self.catalog) = (runner, catalog) }

  public func handle(_ call: ControlCall) throws -> LocalResponse {
    // The first segment is the date of the API's version.
    let path: [String] = Array(call.segments.dropFirst())
    switch (call.request.method, path.first, path.count) {
    case ("POST", "functions"?, 1): return .control(try create(CodeRequest(call), call), status: 201)
    case ("GET", "functions"?, 1): return try LambdaListing(call: call).functions(and: ConfiguredFunctions(call: call, catalog: catalog))
    case (_, "functions"?, 2...):
      return try handle(target(path[1], call, invokes: path.dropFirst(2).first == "invocations"), Array(path.dropFirst(2)))
    case (_, "tags"?, 2) where path[1].contains(":event-source-mapping:"):
      return try MappingCalls(call: call, catalog: catalog, sources: sources).tags(of: path[1])
    case (_, "tags"?, 2): return try target(path[1], call).tags()
    case (_, "layers"?, _): return try LayerCalls(call: call).handle(Array(path.dropFirst()), runner: runner)
    case (_, "event-source-mappings"?, 1...2):
      return try MappingCalls(call: call, catalog: catalog, sources: sources).handle(path.dropFirst().first)
    case _: throw LambdaService.unsupported(call)
    }
  }

  /// Refuses every change to a configured function. Calling one needs the same grant as a route to it.
  private func target(_ text: String, _ call: ControlCall, invokes: Bool = false) throws -> FunctionCallTarget {
    let target = try FunctionCallTarget(text, call, among: ConfiguredFunctions(call: call, catalog: catalog))
    guard let entry = target.configured, call.request.method != "GET" else { return target }
    guard invokes else { throw FunctionSettings.invalid(entry.origin.readOnlyMessage("The function \(entry.id)") + call.listingAdvice) }
    let use: GrantUse = GrantUse(.functions, entry.id)
    guard call.deployer.allows(use) else { throw call.deployer.refusal(to: "call the operator's function \(entry.id)", needs: [use]) }
    return target
  }

  static func unsupported(_ call: ControlCall) -> ControlError {
    FunctionSettings.invalid("Tidegate's Lambda does not provide \(call.request.method) \(Shown.text(call.request.path)).")
  }

  private func handle(_ target: FunctionCallTarget, _ rest: [String]) throws -> LocalResponse {
    let call: ControlCall = target.call
    switch (call.request.method, rest.first ?? "") {
    case ("GET", ""): return .control(try target.description())
    case ("GET", "configuration"): return .control(try target.version().view)
    case ("DELETE", ""): return try target.delete()
    case ("PUT", "code"), ("PUT", "configuration"): return .control(try update(target, isCode: rest[0] == "code"))
    case ("POST", "invocations"): return try invoke(target)
    case (_, "versions"): return try target.versions()
    case (_, "aliases"): return try target.aliases(rest.dropFirst().first)
    case (_, "policy"): return try target.policy(rest.dropFirst().first)
    case (_, "event-invoke-config"): return try EventInvokeCalls(target: target, catalog: catalog).handle(isListing: rest.last == "list")
    case (_, "concurrency"): return try target.concurrency()
    case (_, "provisioned-concurrency"): return try ProvisionedConcurrencyCalls(target: target, runner: runner).handle()
    case ("GET", "recursion-config"), ("PUT", "recursion-config"): return try target.recursion()
    case (_, "url"): return try FunctionURLCalls(target: target).handle()
    case ("GET", "urls"): return try FunctionURLCalls(target: target).list()
    case ("GET", "code") where rest.count == 2: return try CodeDownload(target: target).respond(digest: rest[1])
    // Tools ask for features that no function has here.
    case ("GET", "code-signing-config"): return .control(try target.version().view.picking(["FunctionName"]))
    case _: throw LambdaService.unsupported(call)
    }
  }

  /// A function that cannot run is refused, so it never replaces one that serves.
  /// - Returns: the runner's warning.
  @discardableResult
  func check(_ version: FunctionVersion, zip: UploadedZip? = nil) throws -> String? {
    if version.isImage { try version.requireImageSettings() }
    let architecture: String = version.json.picking(["Architectures"]).members.first?.value.strings.first ?? "x86_64"
    do { return try runner.check(PackagedFunction(version: version), architecture: architecture, zip: zip?.bytes) } catch let error
      as ControlError
    {
      throw error
    } catch {
      throw FunctionSettings.invalid("The function \(version.name) cannot run: \(error)")
    }
  }

  /// Checks a version, and only then stores its zip file and runs `change`. A refused version leaves nothing on the disk.
  private func install(
    _ version: FunctionVersion, zip: UploadedZip?, _ call: ControlCall, change: () throws -> JSONValue
  ) throws -> JSONValue {
    try check(version, zip: zip)
    do {
      try zip?.store(in: call.store)
      return try change()
    } catch {
      runner.discard(PackagedFunction(version: version))
      throw error
    }
  }

  private func create(_ request: CodeRequest, _ call: ControlCall) throws -> JSONValue {
    call.operation = "CreateFunction"
    let (settings, body): (FunctionSettings, JSONValue) = (FunctionSettings(call: call), request.body)
    let input: LambdaInput = LambdaInput(json: body)
    let name: String = try FunctionCallTarget(input.function ?? "", call).name
    let key: String = FunctionRecord.prefix + name
    call.auditedResource = key
    func requireNew(_ reader: any RecordReader) throws {
      guard try reader.read(key) == nil else { throw ControlError(409, "ResourceConflictException", "Function already exist: \(name)") }
      try LambdaService.requireRoom(call.store)
    }
    let changes: JSONValue = try settings.changes(body)
    let given: FunctionVersion = FunctionVersion(json: changes)
    guard given.role != nil, given.runtime != nil || input.isImage else { throw FunctionSettings.invalid("Role and Runtime are required.") }
    let zip: UploadedZip? = input.isImage ? nil : try request.zip(input.code, in: call.store)
    try requireNew(call.store)
    let code: JSONValue = try zip?.members ?? FunctionImages(source: images, call: call).pull(input.imageURI)
    let version: FunctionVersion = settings.apply(changes.merging(code), to: settings.defaults(name: name))
    return try install(version, zip: zip, call) {
      try call.change(key) { transaction in
        try requireNew(transaction)
        var record = FunctionRecord(json: ["tags": input.tags.or([:])])
        record.current = version
        record.isTenancyKnown = true
        // Lambda reports the new version's number with the unqualified ARN.
        var shown: FunctionVersion = version
        if input.publishes { shown.number = try record.publish(description: nil).number }
        transaction.write(key, record.json)
        return shown.view
      }
    }
  }

  static func requireRoom(_ store: RecordStore) throws {
    guard store.keys(prefix: FunctionRecord.prefix).count < FunctionRecord.countMax else {
      throw ControlError(400, "CodeStorageExceededException", "There are at most \(FunctionRecord.countMax) functions.")
    }
  }

  private func update(_ target: FunctionCallTarget, isCode: Bool) throws -> JSONValue {
    let (call, settings): (ControlCall, FunctionSettings) = (target.call, FunctionSettings(call: target.call))
    call.auditedResource = FunctionRecord.prefix + target.name
    let request: CodeRequest? = isCode ? try CodeRequest(call) : nil
    let body: JSONValue = try request?.body ?? call.jsonBody()
    let input: LambdaInput = LambdaInput(json: body)
    let before: FunctionVersion = try target.record().current
    let zip: UploadedZip? = before.isImage ? nil : try request?.zip(body, in: call.store)
    var code: JSONValue? = zip?.members
    if isCode && before.isImage { code = try FunctionImages(source: images, call: call).pull(input.imageURI) }
    let changes: JSONValue = try code?.merging(body.picking(["Architectures"])) ?? settings.changes(body)
    let version: FunctionVersion = settings.apply(changes, to: before)
    guard version.tenancy == before.tenancy else { throw FunctionSettings.invalid("TenancyConfig can be set only for a new function.") }
    let checked = PackagedFunction(version: version)
    try input.requireRevision(before.revisionID)
    if input.isDryRun {
      try check(version, zip: zip)
      runner.discard(checked)
      return before.view
    }
    return try install(version, zip: zip, call) {
      try target.change(isCode ? "UpdateFunctionCode" : "UpdateFunctionConfiguration") { record in
        try input.requireRevision(record.current.revisionID)
        record.current = settings.apply(changes, to: record.current)
        // New code and new layers that were checked apart could be too large together.
        let program = PackagedFunction(version: record.current)
        guard program.archives == checked.archives else {
          throw ControlError(409, "ResourceConflictException", "Another call has changed the function's code or layers. Try again.")
        }
        return input.publishes ? try record.publish(description: nil).view : record.current.view
      }
    }
  }

  private func invoke(_ target: FunctionCallTarget) throws -> LocalResponse {
    let call: ControlCall = target.call
    let version: FunctionVersion = try target.version()
    let type: String? = call.header("x-amz-invocation-type")
    if type == "DryRun" { return LocalResponse(status: 204) }
    let payload: [UInt8] = try LambdaService.payload(call.request.body)
    // The function may run for minutes, and only the payload and its copies stay in memory.
    call.transfer?.memory.resize(to: MemoryBudget.baseBytes + 3 * payload.count)
    var request = FunctionRequest(payload: payload, mode: type == "Event" ? .event : .buffered)
    (request.qualifier, request.clientContext) = (target.configured == nil ? target.qualifier : nil, call.header("x-amz-client-context"))
    if call.header("x-amz-log-type") == "Tail" { call.warning = "LogType Tail has no effect; the response has no LogResult" }
    request.tenantID = call.header("x-amz-tenant-id")
    let ignoresTenant: Bool = request.tenantID != nil && version.tenancy == nil && target.configured?.value.remote == nil
    if ignoresTenant {
      guard target.configured == nil, try target.record().isTenancyKnown == nil else {
        throw FunctionSettings.invalid("The function has no TenancyConfig, so its tenants would share processes. Remove the tenant ID.")
      }
      call.warning = "the tenant id is ignored, so tenants share processes; create the function again with TenancyConfig"
    }
    request.traceID = call.header("x-amzn-trace-id")
    call.invocation = PendingInvocation(
      runner: runner, function: FunctionID(target.name, from: target.configured?.origin ?? .awsAPI), request: request,
      version: version.number)
    return LocalResponse(status: 202)
  }

  /// The event in the body of `Invoke`.
  public static func payload(_ body: [UInt8]) throws -> [UInt8] {
    let payload: [UInt8] = body.isEmpty ? Array("{}".utf8) : body
    // A tree of millions of values would take 50 times the payload's size. The function's runtime parses the rest.
    let limits = JSONLimits(bytesMax: .max, valuesMax: 1 << 15)
    do throws(JSONError) { _ = try JSONValue.parse(payload, limits: limits) } catch {
      guard error.kind == .tooManyValues(limit: limits.valuesMax) else {
        throw ControlError(400, "InvalidRequestContentException", "Could not parse request body into json.")
      }
    }
    return payload
  }

  /// The response to `Invoke`, from the event that ended the call.
  public static func response(to event: FunctionEvent, version: String, hidesReason: Bool) throws(ControlError) -> LocalResponse {
    switch event {
    case .completed(let result):
      var fields: [(name: String, value: String)] = [
        ("Content-Type", "application/json"), ("X-Amz-Executed-Version", result.executedVersion ?? version),
      ]
      if result.status == 202 { fields.append(("x-amzn-RequestId", result.requestID)) }
      if result.isFunctionError { fields.append(("X-Amz-Function-Error", "Unhandled")) }
      return LocalResponse(status: result.status, fields: fields, body: result.payload)
    case .rejected(.throttled): throw ControlError(429, "TooManyRequestsException", "Rate Exceeded.")
    case .rejected(.payloadTooLarge): throw ControlError(413, "RequestTooLargeException", "The payload is larger than Lambda accepts.")
    case .rejected(.unavailable(let reason)):
      // The reason can name the operator's files.
      let shown: String = hidesReason ? "an operator finds the reason in the node's log" : reason
      throw ControlError(500, "ServiceException", "The function cannot run: \(shown)")
    case .rejected(.service(let status, let type, let message)): throw ControlError(status, type, message)
    case .streamBegan, .streamData, .streamEnded: throw ControlError(500, "ServiceException", "The function streamed its response.")
    }
  }
}

extension ControlError {
  static func resourceNotFound(_ message: String) -> ControlError { ControlError(404, "ResourceNotFoundException", message) }
}
