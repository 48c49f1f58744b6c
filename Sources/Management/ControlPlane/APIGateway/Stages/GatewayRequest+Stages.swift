// The records of stages and deployments, which both versions of the API share.
import APIModel
import OpenAPI
import Runtime

extension GatewayRequest {
  static let deploymentInUse: ControlError = .badRequest("Active stages pointing to this deployment must be moved or deleted")

  /// The host that AWS would give the API. It is routed too.
  var awsHost: String { "\(apiID).execute-api.\(call.clientRegion).amazonaws.com" }

  func stages() throws -> [JSONValue] { try list(RecordKey.stage(apiID, "")) }

  func stage(_ name: String) throws -> JSONValue {
    let missing: String = "Invalid stage identifier specified"
    if draft.isNull { throw ControlError.notFound(missing) }
    return try record(RecordKey.stage(apiID, name), missing: missing)
  }

  func deployment(_ id: String) throws -> JSONValue {
    let missing: String = "Invalid Deployment identifier specified"
    if draft.isNull { throw ControlError.notFound(missing) }
    return try record(RecordKey.deployment(apiID, id), missing: missing)
  }

  func deployedDefinition(_ id: String, kind: APIDefinition.Kind) throws -> APIDefinition {
    let root: JSONValue = try record(RecordKey.document(apiID, id), missing: "Invalid Deployment identifier specified")
    return DefinitionImport(DefinitionDocument(file: "", root: root), DefinitionImportOptions(kind: kind)).partialDefinition
  }

  /// Checks that a new stage can have this name.
  func checkNewStage(_ name: String) throws {
    guard name.utf8.count <= 128, Constraint.isWord(name, allowing: "_-") || name == "$default" && draft[text: "protocolType"] == "HTTP"
    else {
      throw ControlError.badRequest("Stage name only allows a-zA-Z0-9_")
    }
    guard try records.bytes(RecordKey.stage(apiID, name)) == nil else { throw ControlError.conflict("Stage already exists") }
    try checkRoom(under: RecordKey.stage(apiID, ""), .stages)
  }

  /// Writes a stage, which all nodes then serve.
  @discardableResult
  func store(stage input: JSONValue) throws -> JSONValue {
    var stage: JSONValue = input.filled(with: ["createdDate": now, "_region": .string(call.clientRegion)])
    stage[at: "lastUpdatedDate"] = now
    stage[text: "_protocol"] = draft[text: "protocolType"]?.lowercased() ?? "rest"
    for variables in [stage[at: isV2 ? "stageVariables" : "variables"], stage[at: "canarySettings"][at: "stageVariableOverrides"]] {
      var checked = StageDefinition(name: "stage")
      checked.variables = variables.texts
      if let fault = checked.faults(for: APIDefinition(kind: .rest, name: "")).first {
        throw ControlError.badRequest("Invalid stage variable: \(fault)")
      }
    }
    let key: String = RecordKey.stage(apiID, stage.string("stageName"))
    write(key, stage)
    if let fault = try ServedStage(key: key, records: records).flatMap({ host.faults(in: $0).first }) {
      throw ControlError.badRequest("Invalid stage settings: \(fault)")
    }
    return stage.shown
  }

  func deleteStage() throws -> JSONValue {
    _ = try stage(self["stage"])
    try DomainOperations.requireUnmapped(self, stage: self["stage"])
    delete(RecordKey.stage(apiID, self["stage"]))
    return .null
  }

  /// Gives the stage new caches for responses and for the results of authorizers.
  func flushStage() throws -> JSONValue {
    write(RecordKey.stage(apiID, self["stage"]), try stage(self["stage"]).merging(["_flushed": .string(call.requestID)]))
    return .null
  }

  /// Freezes the API as an OpenAPI document.
  /// - Parameter record: what AWS returns for the deployment.
  func createDeployment(_ id: String, record: JSONValue, document root: JSONValue, kind: APIDefinition.Kind) throws {
    try checkRoom(under: RecordKey.deployment(apiID, ""), .deployments)
    try GatewayRequest.checkSize(of: root, limit: DefinitionDocument.bytesMax, "A deployed API")
    let bytes: [UInt8] = root.serialized()
    if bytes.count > DefinitionDocument.bytesMax { throw GatewayRequest.tooLarge("A deployed API", DefinitionDocument.bytesMax) }
    let imported: DefinitionImport = RecentDeployments.imported(root, kind: kind)
    guard let definition = imported.definition else { throw UploadedDocument.error("The API cannot be deployed", imported.errors) }
    write(RecordKey.document(apiID, id), bytes: bytes)
    write(
      RecordKey.deployment(apiID, id),
      record.merging(["createdDate": now, "_operations": JSONValue(strings: definition.operationNames.sorted())]))
  }

  /// Routes share parts that their document repeats, so its size is checked before it is serialized.
  static func checkSize(of document: JSONValue, limit: Int, _ what: String) throws {
    if document.textBytesMin > limit { throw tooLarge(what, limit) }
  }

  private static func tooLarge(_ what: String, _ limit: Int) -> ControlError {
    .limitExceeded("\(what) has at most \(limit) bytes as an OpenAPI document.")
  }

  func deleteDeployment(_ id: String) throws -> JSONValue {
    _ = try deployment(id)
    if try stages().contains(where: { $0[text: "deploymentId"] == id || $0[at: "canarySettings"][text: "deploymentId"] == id }) {
      throw GatewayRequest.deploymentInUse
    }
    delete(RecordKey.deployment(apiID, id))
    delete(RecordKey.document(apiID, id))
    return .null
  }
}
