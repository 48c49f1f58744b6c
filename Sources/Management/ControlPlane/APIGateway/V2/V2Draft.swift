// Turns the definition of an HTTP or WebSocket API into the record that the management calls edit.
import APIModel
import Runtime

/// What AWS has only for REST APIs is stored in a member `_rest` of the API, route, integration or authorizer, in a REST API's form.
enum V2Draft {
  /// Ids are derived from the API's id and from names, so that another import of the same document gives the same ones.
  static func draft(of definition: APIDefinition, id: String) -> JSONValue {
    func partID(_ kind: String, _ name: String) -> String {
      String(String(StableHash.hash("\(kind)\n\(id)\n\(name)"), radix: 36).suffix(7))
    }
    var draft: JSONValue = [
      "apiId": .string(id), "name": .string(definition.name), "protocolType": definition.webSocket != nil ? "WEBSOCKET" : "HTTP",
      "routeSelectionExpression": .string(definition.webSocket?.routeSelection.text ?? V2APIOperations.httpRouteSelection),
    ]
    draft = draft.merging(V2APIOperations.defaults).merging(["disableExecuteApiEndpoint": .bool(definition.endpoint.disablesOwnHost)])
    draft[text: "description"] = definition.description
    draft[text: "version"] = definition.version
    draft[at: "tags"] = JSONValue(texts: definition.tags).unlessEmpty
    draft[at: "corsConfiguration"] = definition.cors.map(cors) ?? JSONValue.null
    // AWS's calls turn CORS off with a configuration that has no origins. In a document it allows no origin.
    if definition.cors?.allowOrigins.isEmpty == true { draft[at: "_corsWithoutOrigins"] = true }
    let (rest, view): (JSONValue, ControlPlaneView) = (RestDraft.draft(of: definition, id: id), ControlPlaneView(definition, apiID: id))
    draft[at: "_rest"] = settings(rest, of: definition)
    var (routes, integrations): ([JSONMember], [JSONMember]) = ([], [])
    for entry in definition.routes {
      let (operation, routeID): (APIDefinition.Operation, String) = (entry.operation, partID("route", entry.key.text))
      var route: JSONValue = [
        "routeId": .string(routeID), "routeKey": .string(entry.key.text), "apiKeyRequired": .bool(operation.apiKeyRequired),
        "authorizationType": .string(operation.authorization.kind.rawValue),
      ]
      route[text: "operationName"] = operation.name
      route[text: "authorizerId"] = operation.authorization.authorizer.map { partID("authorizer", $0) }
      route[at: "authorizationScopes"] = JSONValue(strings: operation.authorization.scopes).unlessEmpty
      let method: JSONValue = restMethod(operation, view)
      if definition.webSocket == nil, needsDeclarations(operation) {
        route[at: "_rest"] = method.picking(["requestParameters", "requestModels", "requestValidatorId"]).unlessEmpty
      }
      if let backend = operation.integration {
        let integrationID: String = partID("integration", entry.key.text)
        route[text: "target"] = "integrations/\(integrationID)"
        var extra: JSONValue = method[at: "methodIntegration"].picking(
          ["cacheKeyParameters", "responseTransferMode", "integrationTarget"]
            + (definition.webSocket == nil ? ["integrationResponses"] : []))
        extra[text: "cacheNamespace"] = backend.cacheNamespace
        let record: JSONValue = integration(backend, id: integrationID)
        integrations.append(JSONMember(integrationID, record.merging(["_rest": extra.droppingEmpty(["cacheKeyParameters"]).unlessEmpty])))
      }
      routes.append(JSONMember(routeID, route))
    }
    let authorizers: [JSONMember] = zip(definition.authorizers, rest[at: "_authorizers"].members).map { entry, stored in
      let authorizerID: String = partID("authorizer", entry.name)
      return JSONMember(authorizerID, authorizer(entry.value, name: entry.name, id: authorizerID).merging(["_rest": stored.value]))
    }
    return draft.merging(["_routes": .object(routes), "_integrations": .object(integrations), "_authorizers": .object(authorizers)])
  }

  /// The settings of a WebSocket API's definition include some that the importer has made up, and makes up again.
  private static func settings(_ rest: JSONValue, of definition: APIDefinition) -> JSONValue {
    var names: [String] = ["policy", "minimumCompressionSize", "endpointConfiguration", "_gatewayResponses"]
    if definition.webSocket == nil {
      names += ["apiKeySource", "binaryMediaTypes"] + (definition.requestValidators.isEmpty ? [] : ["_validators", "_models"])
    }
    return rest.picking(names)
  }

  private static func restMethod(_ given: APIDefinition.Operation, _ view: ControlPlaneView) -> JSONValue {
    var operation: APIDefinition.Operation = given
    operation.responses = [:]
    if operation.requestValidator == nil { operation.requestModels = [:] }
    return RestDraft.method(.init(method: .any, operation: operation), of: .init(segments: [], parent: nil), view)
  }

  /// Whether a validator, a mapping or a cache key may refer to the operation's parameters and models.
  private static func needsDeclarations(_ operation: APIDefinition.Operation) -> Bool {
    operation.requestValidator != nil || operation.integration.map { !$0.kind.isProxy || !$0.cacheKeyParameters.isEmpty } == true
  }

  static func cors(_ cors: APIDefinition.CORS) -> JSONValue {
    var record: JSONValue = [
      "allowOrigins": JSONValue(strings: cors.allowOrigins), "allowMethods": JSONValue(strings: cors.allowMethods),
      "allowHeaders": JSONValue(strings: cors.allowHeaders), "exposeHeaders": JSONValue(strings: cors.exposeHeaders),
    ]
    if let flag = cors.allowCredentials { record[at: "allowCredentials"] = .bool(flag) }
    if let seconds = cors.maxAgeSeconds { record[at: "maxAge"] = JSONValue(seconds) }
    return record.droppingEmpty(record.members.map(\.name))
  }

  private static func integration(_ integration: APIDefinition.Integration, id: String) -> JSONValue {
    var record: JSONValue = [
      "integrationId": .string(id), "integrationType": .string(integration.kind.rawValue.uppercased()), "connectionType": "INTERNET",
      "timeoutInMillis": JSONValue(integration.timeoutMilliseconds ?? APIDefinition.defaultTimeoutMilliseconds(.http)),
      "requestParameters": JSONValue(texts: integration.requestParameters),
      "requestTemplates": JSONValue(texts: integration.requestTemplates),
      "responseParameters": .object(integration.responseParameters.map { JSONMember($0.name, JSONValue(texts: $0.value)) }),
    ]
    let texts: KeyValuePairs<String, String?> = [
      "integrationUri": integration.uri, "integrationMethod": integration.httpMethod, "integrationSubtype": integration.subtype,
      "credentialsArn": integration.credentials, "payloadFormatVersion": integration.effectivePayloadFormat,
    ]
    for (name, text) in texts { record[text: name] = text }
    record[at: "tlsConfig"][text: "serverNameToVerify"] = integration.tls?.serverNameToVerify
    if integration.tls?.skipsVerification == true { record[at: "tlsConfig"][at: "insecureSkipVerification"] = true }
    if integration.passthrough != .whenNoMatch { record[text: "passthroughBehavior"] = integration.passthrough.rawValue.uppercased() }
    record[text: "contentHandlingStrategy"] = integration.contentHandling?.rawValue
    if case .vpcLink(let link) = integration.connection {
      record = record.merging(["connectionType": "VPC_LINK", "connectionId": .string(link)])
    }
    return record.droppingEmpty(record.members.map(\.name))
  }

  private static func authorizer(_ authorizer: APIDefinition.Authorizer, name: String, id: String) -> JSONValue {
    var record: JSONValue = [
      "authorizerId": .string(id), "name": .string(name), "authorizerType": authorizer.kind == .jwt ? "JWT" : "REQUEST",
      "identitySource": JSONValue(strings: authorizer.identitySources),
    ]
    record[text: "authorizerUri"] = authorizer.uri
    record[text: "authorizerCredentialsArn"] = authorizer.credentials
    record[text: "authorizerPayloadFormatVersion"] = authorizer.payloadFormatVersion
    if let flag = authorizer.enablesSimpleResponses { record[at: "enableSimpleResponses"] = .bool(flag) }
    if let seconds = authorizer.resultTTLSeconds { record[at: "authorizerResultTtlInSeconds"] = JSONValue(seconds) }
    if let issuer = authorizer.issuer {
      record[at: "jwtConfiguration"] = ["issuer": .string(issuer), "audience": JSONValue(strings: authorizer.audience)]
    }
    return record
  }
}
