// Turns the document of a WebSocket API, as the template engine writes it, into the record that the management calls edit.
import APIModel
import Runtime

enum WebSocketDraft {
  /// The definition has the routes in the form of a REST API, so all but their authorization is taken from the document.
  static func draft(of upload: UploadedDocument, id: String) -> JSONValue {
    var draft: JSONValue = V2Draft.draft(of: upload.definition, id: id)
      .merging(upload.root[at: WebSocketDefinition.documentKey].picking(["apiKeySelectionExpression"]))
    if upload.definition.apiKeySource == .authorizer, !draft.string("apiKeySelectionExpression").contains("usageIdentifierKey") {
      draft[text: "apiKeySelectionExpression"] = "$context.authorizer.usageIdentifierKey"
    }
    var (routes, integrations): ([JSONMember], [JSONMember]) = ([], [])
    for member in draft[at: "_routes"].members {
      guard let operation = upload.root["paths"]?["/" + member.value.string("routeKey")]?["x-amazon-apigateway-any-method"] else {
        continue
      }
      let own: JSONValue = operation[at: WebSocketDefinition.documentKey]
      var route: JSONValue = member.value.omitting(["target"]).merging(own.picking(["modelSelectionExpression", "requestModels"]))
      for parameter in own[at: "requestParameters"].members {
        route[at: "requestParameters"][at: parameter.name] = ["required": parameter.value["required"] ?? parameter.value]
      }
      if own.isTrue("echo") { route[at: "_echo"] = true }
      if own.isTrue("twoWay") {
        route[text: "routeResponseSelectionExpression"] = "$default"
        route[at: "_routeresponses"][at: member.name] = ["routeResponseId": .string(member.name), "routeResponseKey": "$default"]
      }
      let integrationID: String = String(member.value.string("target").dropFirst("integrations/".count))
      if let given = operation["x-amazon-apigateway-integration"] {
        route[at: "target"] = member.value[at: "target"]
        integrations.append(JSONMember(integrationID, integration(draft[at: "_integrations"][at: integrationID], given, own)))
      }
      routes.append(JSONMember(member.name, route))
    }
    let authorizers: [JSONMember] = draft[at: "_authorizers"].members.map { member in
      let sources: [String] = member.value[at: "identitySource"].strings.map { $0.replacing("method.request.", with: "route.request.") }
      let isCached: Bool = member.value[at: "_rest"][text: "type"] != "REQUEST"
      return JSONMember(
        member.name,
        member.value.omitting(isCached ? [] : ["authorizerResultTtlInSeconds"]).merging(["identitySource": JSONValue(strings: sources)]))
    }
    for model in ControlPlaneView(upload.definition, apiID: id).models() {
      draft[at: "_models"][at: model.string("id")] = JSONValue.object([JSONMember("modelId", model[at: "id"])]).merging(
        model.omitting(["id"]))
    }
    return draft.merging(["_routes": .object(routes), "_integrations": .object(integrations), "_authorizers": .object(authorizers)])
  }

  private static func integration(_ imported: JSONValue, _ given: JSONValue, _ own: JSONValue) -> JSONValue {
    var record: JSONValue = imported.omitting(
      ["requestParameters"] + (given[at: "requestTemplates"].members.isEmpty ? ["requestTemplates"] : [])
    )
    .merging(given.picking(["requestParameters"])).merging(own.picking(["templateSelectionExpression"]))
    record[at: "timeoutInMillis"] = given["timeoutInMillis"] == nil ? 29_000 : imported[at: "timeoutInMillis"]
    record[text: "passthroughBehavior"] = given[text: "passthroughBehavior"]?.uppercased() ?? "WHEN_NO_MATCH"
    record[text: "contentHandlingStrategy"] = given[text: "contentHandling"]
    for (index, member) in given[at: "responses"].members.enumerated() {
      let id: String = imported.string("integrationId") + String(index)
      var response: JSONValue = ["integrationResponseId": .string(id), "integrationResponseKey": .string(member.name)]
      response[text: "contentHandlingStrategy"] = member.value[text: "contentHandling"]
      response[text: "templateSelectionExpression"] = own[at: "responseTemplateSelectionExpressions"][text: member.name]
      record[at: "_integrationresponses"][at: id] = response.merging(member.value.picking(["responseTemplates", "responseParameters"]))
    }
    return record
  }
}
