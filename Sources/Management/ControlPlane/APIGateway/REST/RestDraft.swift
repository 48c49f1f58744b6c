// Turns the definition of a REST API into the record that the management calls edit.
import APIModel
import Runtime

enum RestDraft {
  /// Ids are derived from the API's id and from names, so that another import of the same document gives the same ones.
  static func draft(of definition: APIDefinition, id: String) -> JSONValue {
    let view = ControlPlaneView(definition, apiID: id)
    func table(_ parts: [JSONValue], by key: String) -> JSONValue { .object(parts.map { JSONMember($0.string(key), $0) }) }
    let resources: [JSONValue] = zip(definition.resources, view.resources()).map { resource, record in
      let methods: [JSONMember] = resource.methods.map { JSONMember($0.method.text, method($0, of: resource, view)) }
      return record.merging(["resourceMethods": JSONValue.object(methods).unlessEmpty])
    }
    let validators: [JSONValue] = definition.requestValidators.map { entry in
      [
        "id": .string(view.validatorID(entry.name)), "name": .string(entry.name), "validateRequestBody": .bool(entry.value.validatesBody),
        "validateRequestParameters": .bool(entry.value.validatesParameters),
      ]
    }
    let responses: [JSONValue] = definition.gatewayResponses.map { entry in
      var input: JSONValue = [
        "responseParameters": JSONValue(texts: entry.value.parameters), "responseTemplates": JSONValue(texts: entry.value.templates),
      ]
      input[text: "statusCode"] = entry.value.statusCode.map { String($0) }
      return GatewayResponseOperations.record(input, type: entry.name)
    }
    let authorizers: [JSONValue] = zip(view.authorizers(), definition.authorizers).map { $0.merging(tokenRules(of: $1.value)) }
    var draft: JSONValue = view.restAPI().merging([
      "_resources": table(resources, by: "id"), "_models": table(view.models(), by: "name"), "_validators": table(validators, by: "id"),
      "_authorizers": table(authorizers, by: "id"), "_gatewayResponses": table(responses, by: "responseType"),
      "_cors": definition.cors.map(V2Draft.cors) ?? JSONValue.null,
      "_documentation": DocumentationOperations.table(from: definition.documentation, seed: id),
    ])
    if draft[at: "endpointConfiguration"][at: "types"].strings.contains("PRIVATE") {
      draft[at: "endpointConfiguration"][at: "types"] = ["PRIVATE"]
      draft[at: "endpointConfiguration"][at: "ipAddressType"] = "dualstack"
    }
    return draft
  }

  /// The members of an authorizer that AWS's record of a REST API's authorizer has no place for.
  private static func tokenRules(of authorizer: APIDefinition.Authorizer) -> JSONValue {
    let issuers: [JSONValue] = authorizer.issuers.map { issuer in
      let claims: [JSONValue] = issuer.claims.map { rule in
        [
          "claimName": .string(rule.name), "expectedValues": JSONValue(strings: rule.values), "required": .bool(rule.isRequired),
          "format": rule.isSingleString ? "SINGLE_STRING" : JSONValue.null,
        ]
      }
      return ["issuer": .string(issuer.url), "audiences": JSONValue(strings: issuer.audiences), "additionalClaims": .array(claims)]
    }
    var jwt: JSONValue = [
      "audience": JSONValue(strings: authorizer.audience), "issuers": .array(issuers),
      "defaultAlgorithms": JSONValue(strings: authorizer.algorithms),
    ]
    jwt[text: "issuer"] = authorizer.issuer
    var record: JSONValue = ["jwtConfiguration": jwt.droppingEmpty(["audience", "issuers", "defaultAlgorithms"]).unlessEmpty]
    record[text: "authorizerPayloadFormatVersion"] = authorizer.payloadFormatVersion
    if let flag = authorizer.enablesSimpleResponses { record[at: "enableSimpleResponses"] = .bool(flag) }
    return record
  }

  static func method(_ method: APIDefinition.Method, of resource: APIDefinition.Resource, _ view: ControlPlaneView) -> JSONValue {
    var record: JSONValue = view.method(method, of: resource)
    guard let integration = method.operation.integration else { return record }
    record[at: "methodIntegration"][text: "responseTransferMode"] = integration.transferMode?.rawValue
    record[at: "methodIntegration"][text: "integrationTarget"] = integration.target
    record[at: "methodIntegration"][text: "integrationSubtype"] = integration.subtype
    // AWS has one response for each status, the last. A document may have more, and those get a number after the status.
    let last: [String: Int] = Dictionary(integration.responses.enumerated().map { ($1.statusCode, $0) }) { $1 }
    let responses: [JSONMember] = integration.responses.enumerated().map { index, response in
      JSONMember(response.statusCode + (last[response.statusCode] == index ? "" : "-\(index + 1)"), view.integrationResponse(response))
    }
    record[at: "methodIntegration"][at: "integrationResponses"] = JSONValue.object(responses).unlessEmpty
    return record
  }

  /// `PutRestApi` in merge mode, for the tables: what `added` has replaces what `draft` has under the same name or path, and keeps its id.
  static func mergingTables(of added: JSONValue, into draft: JSONValue) throws -> JSONValue {
    var merged: JSONValue = draft.merging(added.picking(["_cors"]))
    for table in ["_models", "_gatewayResponses"] { merged[at: table] = draft[at: table].merging(added[at: table]) }
    merged[at: "_documentation"] = DocumentationOperations.merged(draft[at: "_documentation"], added[at: "_documentation"])
    var ids: [JSONValue: JSONValue] = [:]
    for (table, name) in [("_validators", "name"), ("_authorizers", "name"), ("_resources", "path")] {
      let known: [JSONValue: JSONValue] = Dictionary(draft[at: table].members.map { ($0.value[at: name], $0.value) }) { first, _ in first }
      for member in added[at: table].members {
        let existing: JSONValue? = known[member.value[at: name]]
        let id: String = existing?.string("id") ?? (draft[table]?[member.name] == nil ? member.name : ControlCall.randomID(6))
        ids[.string(member.name)] = .string(id)
        var part: JSONValue = renaming(member.value, ids)
        if table == "_resources" {
          if existing == nil { _ = try ResourceOperations.path(for: part, in: merged) }
          let methods: [JSONMember] = part[at: "resourceMethods"].members.map { JSONMember($0.name, renaming($0.value, ids)) }
          part[at: "resourceMethods"] = (existing?["resourceMethods"] ?? [:]).merging(.object(methods)).unlessEmpty
        }
        merged[at: table][at: id] = part
      }
    }
    return merged
  }

  private static func renaming(_ part: JSONValue, _ ids: [JSONValue: JSONValue]) -> JSONValue {
    .object(
      part.members.map { member in
        if member.name == "methodIntegration" { return JSONMember(member.name, renaming(member.value, ids)) }
        let isID: Bool = ["id", "parentId", "authorizerId", "requestValidatorId", "cacheNamespace"].contains(member.name)
        return JSONMember(member.name, isID ? ids[member.value] ?? member.value : member.value)
      })
  }
}
