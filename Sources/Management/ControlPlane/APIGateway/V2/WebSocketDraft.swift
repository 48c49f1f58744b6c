// Turns the document of a WebSocket API, as the template engine writes it, into the record that the management calls edit.
import APIModel
import Runtime

enum WebSocketDraft {
  /// An operation's `x-tidegate-websocket`.
  struct RouteExtension: JSONRecord {
    var modelSelection: String?
    var models: NamedValues<String> = [:]
    var templateSelection: String?
    var isTwoWay: Bool = false
    var isEcho: Bool?
    /// Each is a flag, or an object with the flag `required`.
    var parameters: NamedValues<JSONValue> = [:]
    var responseTemplateSelections: NamedValues<String> = [:]
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("modelSelectionExpression", &modelSelection)
      map.texts("requestModels", &models, omitEmpty: true)
      map("templateSelectionExpression", &templateSelection)
      map("twoWay", &isTwoWay)
      map("echo", &isEcho)
      map("requestParameters", &parameters, omitEmpty: true)
      map("responseTemplateSelectionExpressions", &responseTemplateSelections, omitEmpty: true)
    }
  }

  /// The definition has the routes in the form of a REST API, so all but their authorization is taken from the document.
  static func draft(of upload: UploadedDocument, id: String) -> V2APIRecord {
    var draft: V2APIRecord = V2Draft.draft(of: upload.definition, id: id)
    draft.keySelection = upload.root[at: WebSocketDefinition.documentKey][text: "apiKeySelectionExpression"] ?? draft.keySelection
    if upload.definition.apiKeySource == .authorizer, !draft.keySelection.contains("usageIdentifierKey") {
      draft.keySelection = "$context.authorizer.usageIdentifierKey"
    }
    var routes: [RouteRecord] = []
    var integrations: [V2IntegrationRecord] = []
    for var route in draft.routes.all {
      guard let operation = upload.root["paths"]?["/" + route.key]?["x-amazon-apigateway-any-method"] else { continue }
      let own = RouteExtension(json: operation[at: WebSocketDefinition.documentKey])
      route.modelSelection = own.modelSelection
      route.models = own.models
      for parameter in own.parameters {
        route.parameters[parameter.name] = .init(isRequired: parameter.value.boolValue ?? parameter.value.isTrue("required"))
      }
      if own.isEcho == true { route.isEcho = true }
      if own.isTwoWay {
        route.responseSelection = "$default"
        route.responses[route.id] = .init(id: route.id, key: "$default")
      }
      if let given = operation["x-amazon-apigateway-integration"], let imported = draft.integration(of: route) {
        integrations.append(integration(imported, given, own))
      } else {
        route.target = nil
      }
      routes.append(route)
    }
    draft.routes = PartTable(routes) { $0.id }
    draft.integrations = PartTable(integrations) { $0.id }
    draft.authorizers.updateAll { authorizer in
      authorizer.identitySources = authorizer.identitySources.map { $0.replacing("method.request.", with: "route.request.") }
      if authorizer.rest?.kind == .request { authorizer.ttlSeconds = nil }
    }
    for var model in ControlPlaneView(upload.definition, apiID: id).models().map(ModelRecord.init(json:)) {
      swap(&model.id, &model.v2ID)
      draft.models[model.v2ID ?? ""] = model
    }
    return draft
  }

  private static func integration(_ imported: V2IntegrationRecord, _ json: JSONValue, _ own: RouteExtension) -> V2IntegrationRecord {
    // A document names these members as a REST API's record does.
    let given = IntegrationRecord(json: json)
    var record: V2IntegrationRecord = imported
    record.parameters = given.parameters
    if given.templates.isEmpty { record.templates = [:] }
    record.templateSelection = own.templateSelection
    if json["timeoutInMillis"] == nil { record.timeoutMilliseconds = 29_000 }
    record.passthrough = given.passthrough?.uppercased() ?? "WHEN_NO_MATCH"
    record.contentHandling = given.contentHandling
    for (index, member) in json[at: "responses"].members.enumerated() {
      var response = V2IntegrationRecord.Response(json: member.value.picking(["responseTemplates", "responseParameters"]))
      response.id = imported.id + String(index)
      response.key = member.name
      response.contentHandling = ResponseRecord(json: member.value).contentHandling
      response.templateSelection = own.responseTemplateSelections[member.name]
      record.responses[response.id] = response
    }
    return record
  }
}
