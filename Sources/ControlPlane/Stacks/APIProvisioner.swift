// Creates and updates a stack's APIs and stages through API Gateway's own management calls.
import APIModel
import CloudFormation
import Runtime

struct APIProvisioner {
  let operation: StackOperation

  private var client: StackClient { operation.client }

  private func collection(_ api: StackDefinition.API) -> String { api.kind == .rest ? "/restapis" : "/v2/apis" }
  private func path(_ api: StackDefinition.API) -> String { "\(collection(api))/\(api.id)" }

  /// Returns whether the API differs from the one that the stack had.
  @discardableResult
  private func begin(_ api: StackDefinition.API, _ plan: StackPlan) -> Bool {
    operation.current = plan.resources.first { $0.logicalID == api.logicalID }
    return operation.current.map { operation.hasChanged($0, in: plan) } ?? true
  }

  /// New APIs are created empty, because documents and functions may refer to their ids.
  func createAPIs(_ plan: StackPlan) throws {
    for api in plan.definition.apis {
      begin(api, plan)
      guard operation.current != nil else {
        throw ControlError.validation("\(api.logicalID): a stack cannot add to an API that it does not define.")
      }
      var id: String = api.id
      if try !operation.stack.owned.contains(OwnedResource(.gateway, path(api))) || client.find(path(api)) == nil {
        var body: JSONValue = ["name": .string(name(of: api))]
        if api.kind != .rest { body[text: "protocolType"] = api.kind.rawValue.uppercased() }
        if api.kind == .websocket { body[text: "routeSelectionExpression"] = "$request.body.action" }
        try operation.journal.create(under: RecordKey.apis) {
          try client.gateway("POST", collection(api), body)
        } note: { [logicalID = api.logicalID, collection = collection(api)] stack, record in
          let id: String = record[text: "id"] ?? record.string("apiId")
          stack.physicalIDs[logicalID] = id
          stack.add(OwnedResource(.gateway, "\(collection)/\(id)"))
        }
        id = operation.stack.physicalIDs[api.logicalID] ?? ""
      }
      try operation.own(OwnedResource(.gateway, "\(collection(api))/\(id)"))
    }
  }

  /// An import changes nothing that is served.
  ///
  /// - Parameter earlier: a plan whose documents have been imported already.
  func importDocuments(_ plan: StackPlan, replacing earlier: StackPlan? = nil) throws {
    for api in plan.definition.apis {
      guard begin(api, plan), api.document.root != earlier?.definition.apis.first(where: { $0.id == api.id })?.document.root else {
        continue
      }
      let target: String = "\(path(api))?\(api.kind == .rest ? "mode=overwrite&" : "")basepath=\(api.basePath.rawValue)"
      let old: JSONValue? = operation.previous[at: "documents"][text: api.logicalID].flatMap { try? JSONValue.parse($0) }
      try operation.journal.change(undo: old.map { UndoStep(.document, target, old: completed($0, api)) }) {
        operation.importWarnings[api.logicalID] = try client.put(target, document: completed(api.document.root, api))[at: "warnings"]
          .strings
      }
    }
  }

  /// SAM names an API after its stack.
  private func name(of api: StackDefinition.API) -> String { api.name == api.logicalID ? operation.stack.name : api.name }

  private func completed(_ given: JSONValue, _ api: StackDefinition.API) -> JSONValue {
    var document: JSONValue = given
    if [nil, api.logicalID].contains(document[at: "info"][text: "title"]) || api.name != api.logicalID {
      document[at: "info"][text: "title"] = name(of: api)
    }
    if api.kind != .rest {
      // An import leaves the default endpoint as it is unless the document states it.
      let endpoint: JSONValue = document[at: UploadedDocument.endpointExtension]
      document[at: UploadedDocument.endpointExtension] = endpoint.filled(with: ["disableExecuteApiEndpoint": false])
    }
    return document
  }

  /// Stages that the template does not declare, such as Zappa's, are left alone.
  func deployStages(_ plan: StackPlan) throws {
    for api in plan.definition.apis {
      let hasChanged: Bool = begin(api, plan)
      for stage in api.stages where plan.definition.outline.stages[api.logicalID]?.isEmpty == false {
        let stagePath: String = "\(path(api))/stages/\(StackClient.segment(stage.name))"
        if let old = try client.call.store.read(RecordKey.stage(api.id, stage.name)) {
          if hasChanged {
            let id: String = try deployment(of: api)
            try operation.journal.change(undo: UndoStep(.stage, stagePath, old: old)) {
              try store(stage, deployment: id, at: stagePath, isNew: false, api)
            }
          }
        } else {
          let id: String = try deployment(of: api)
          try operation.journal.create(OwnedResource(.gateway, stagePath)) {
            try store(stage, deployment: id, at: stagePath, isNew: true, api)
          }
        }
        try operation.own(OwnedResource(.gateway, stagePath))
      }
    }
  }

  /// An operation creates one deployment of an API, for all its stages and attempts.
  private func deployment(of api: StackDefinition.API) throws -> String {
    if let id = operation.stack.steps[at: "deployments"][text: api.id], try client.find("\(path(api))/deployments/\(id)") != nil {
      return id
    }
    try operation.journal.create(under: RecordKey.deployment(api.id, "")) {
      try client.gateway("POST", path(api) + "/deployments", ["description": .string("Stack \(operation.stack.name)")])
    } note: { [id = api.id] stack, record in
      stack.steps[at: "deployments"][text: id] = record[text: "id"] ?? record[text: "deploymentId"]
    }
    return operation.stack.steps[at: "deployments"].string(api.id)
  }

  /// The deployment and all settings change in one write, so that no request is served without them.
  private func store(_ stage: StageProperties, deployment: String, at stagePath: String, isNew: Bool, _ api: StackDefinition.API) throws {
    try client.gateway(isNew ? "POST" : "PATCH", isNew ? path(api) + "/stages" : stagePath) { request in
      try request.requireAPI()
      var record: JSONValue = request.isV2 ? V2StageOperations.newStage(stage.name, request) : StageOperations.newStage(stage.name)
      if isNew { try request.checkNewStage(stage.name) } else { record = try request.stage(stage.name) }
      record[text: "deploymentId"] = deployment
      try stage.write(to: &record, request)
      if request.isV2 { try request.store(stage: record) } else { try StageOperations.store(record, request) }
    }
  }
}
