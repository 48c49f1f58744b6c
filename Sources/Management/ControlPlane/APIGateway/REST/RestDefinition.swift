// Turns the record of a REST API into the definition that is deployed, exported or tested.
import APIModel
import Runtime

struct RestDefinition {
  private let draft: JSONValue
  /// The upstream that each VPC link stands for, by the link's id.
  private let upstreams: [String: String]
  /// Validators need no name and may share one, but a definition knows them by name.
  private let validatorNames: [String: String]

  init(_ draft: JSONValue, upstreams: [String: String] = [:]) {
    self.draft = draft
    self.upstreams = upstreams
    var taken: Set<String> = [""]
    let names: [(String, String)] = draft[at: "_validators"].members.map { member in
      (member.name, taken.insert(member.value.string("name")).inserted ? member.value.string("name") : member.name)
    }
    validatorNames = Dictionary(names) { first, _ in first }
  }

  static func part(_ text: some StringProtocol) -> APIDefinition.PathPart {
    guard text.hasPrefix("{"), text.hasSuffix("}") else { return .literal(String(text)) }
    return text.hasSuffix("+}") ? .greedy(String(text.dropFirst().dropLast(2))) : .parameter(String(text.dropFirst().dropLast()))
  }

  /// With all models and authorizers, whether or not a method uses them.
  var whole: APIDefinition { definition(keepsUnused: true) }

  /// What AWS deploys.
  var used: APIDefinition { definition(keepsUnused: false) }

  private func definition(keepsUnused: Bool) -> APIDefinition {
    var definition = APIDefinition(kind: .rest, name: draft.string("name"))
    (definition.description, definition.version) = (draft[text: "description"], draft[text: "version"])
    definition.endpoint.disablesOwnHost = draft.isTrue("disableExecuteApiEndpoint")
    definition.cors = draft["_cors"].map(V2Definition.cors)
    addSettings(to: &definition)
    definition.resources = resources()
    let operations: [APIDefinition.Operation] = definition.resources.flatMap { $0.methods.map(\.operation) }
    let models: [JSONValue] = draft[at: "_models"].members.map(\.value)
    let named: [String] = operations.flatMap { $0.requestModels.map(\.value) + $0.responses.flatMap { $0.value.models.map(\.value) } }
    definition.models = ModelSchemas.reachable(from: named + (keepsUnused ? models.map { $0.string("name") } : []), in: models)
    let authorizers: Set<String> = Set(operations.compactMap(\.authorization.authorizer))
    for record in draft[at: "_authorizers"].members.map(\.value) where keepsUnused || authorizers.contains(record.string("name")) {
      definition.authorizers[record.string("name")] = RestDefinition.authorizer(record)
    }
    return definition
  }

  /// The settings that AWS has for REST APIs only, and that a document can give to any API.
  func addSettings(to definition: inout APIDefinition) {
    definition.apiKeySource = .init(rawValue: draft.string("apiKeySource")) ?? .header
    definition.binaryMediaTypes = draft[at: "binaryMediaTypes"].strings
    definition.minimumCompressionSize = draft.integer("minimumCompressionSize")
    // A text that is not JSON stays text, so that the deployment is refused.
    definition.policy = draft[text: "policy"].map { (try? JSONValue.parse($0)) ?? JSONValue.string($0) }
    if draft[at: "endpointConfiguration"][at: "types"].strings == ["REGIONAL"] { definition.endpoint.scopes = [.regional] }
    if draft[at: "endpointConfiguration"][at: "types"].strings.contains("PRIVATE") {
      definition.endpoint.scopes = [.private]
      definition.endpoint.vpcEndpointIDs = draft[at: "endpointConfiguration"][at: "vpcEndpointIds"].strings
    }
    for member in draft[at: "_validators"].members {
      definition.requestValidators[validatorNames[member.name] ?? member.name] = .init(
        validatesBody: member.value.isTrue("validateRequestBody"), validatesParameters: member.value.isTrue("validateRequestParameters"))
    }
    for member in draft[at: "_gatewayResponses"].members {
      var response = APIDefinition.GatewayResponse()
      response.statusCode = Int(member.value.string("statusCode"))
      (response.parameters, response.templates) = (
        member.value[at: "responseParameters"].texts, member.value[at: "responseTemplates"].texts
      )
      definition.gatewayResponses[member.name] = response
    }
  }

  private func resources() -> [APIDefinition.Resource] {
    let records: [(parts: [Substring], record: JSONValue)] = draft[at: "_resources"].members
      .map { ($0.value.string("path").split(separator: "/"), $0.value) }.sorted { $0.0.lexicographicallyPrecedes($1.0) }
    let indices: [String: Int] = Dictionary(records.enumerated().map { ($1.record.string("id"), $0) }) { first, _ in first }
    return records.map { parts, record in
      var resource = APIDefinition.Resource(segments: parts.map { RestDefinition.part($0) }, parent: indices[record.string("parentId")])
      resource.methods = RouteMethod.allCases.compactMap { verb in
        record["resourceMethods"]?[verb.text].map {
          APIDefinition.Method(method: verb, operation: operation($0, resourceID: record.string("id")))
        }
      }
      return resource
    }
  }

  func operation(_ method: JSONValue, resourceID: String) -> APIDefinition.Operation {
    var operation = APIDefinition.Operation()
    operation.name = method[text: "operationName"]
    operation.apiKeyRequired = method.isTrue("apiKeyRequired")
    operation.authorization = RestDefinition.authorization(of: method, in: draft)
    operation.requestValidator = method[text: "requestValidatorId"].map { validatorNames[$0] ?? $0 }
    operation.requestModels = method[at: "requestModels"].texts
    for member in method[at: "requestParameters"].members {
      guard let (location, name) = RestDefinition.parameter(member.name) else { continue }
      // The forms for one value and for many name the same parameter.
      if let index = operation.requestParameters.firstIndex(where: { $0.location == location && $0.name == name }) {
        if member.value == true { operation.requestParameters[index].isRequired = true }
        continue
      }
      operation.requestParameters.append(.init(location, name, isRequired: member.value == true))
    }
    for member in method[at: "methodResponses"].members {
      var response = APIDefinition.MethodResponse()
      response.models = member.value[at: "responseModels"].texts
      for header in member.value[at: "responseParameters"].members {
        if case .methodResponseHeader(let name)? = MappingTarget(header.name) { response.headers[name] = header.value == true }
      }
      operation.responses[member.name] = response
    }
    operation.integration = method["methodIntegration"].map { integration($0, resourceID: resourceID) }
    return operation
  }

  /// A document may declare a name that no mapping expression can spell.
  private static func parameter(_ key: String) -> (APIDefinition.RequestParameter.Location, String)? {
    if case .methodRequest(let location, let name, _)? = MappingSource(key) { return (location, name) }
    let parts: [Substring] = key.split(separator: ".", maxSplits: 3, omittingEmptySubsequences: false)
    guard parts.count == 4, let location = APIDefinition.RequestParameter.Location(rawValue: String(parts[2])) else { return nil }
    return (location, String(parts[3]))
  }

  /// For a method or a route. An unknown authorizer keeps its id as its name, so that the deployment is refused.
  static func authorization(of record: JSONValue, in draft: JSONValue) -> APIDefinition.Authorization {
    var authorization = APIDefinition.Authorization()
    authorization.kind = .init(rawValue: record[text: "authorizationType"] ?? "NONE") ?? .custom
    guard authorization.kind != .none, authorization.kind != .iam else { return authorization }
    let id: String = record.string("authorizerId")
    authorization.authorizer = draft["_authorizers"]?[id]?[text: "name"] ?? id
    authorization.scopes = record[at: "authorizationScopes"].strings
    return authorization
  }

  private func integration(_ record: JSONValue, resourceID: String) -> APIDefinition.Integration {
    var integration: APIDefinition.Integration = RestDefinition.integration(record, type: record.string("type"), upstreams: upstreams)
    (integration.uri, integration.httpMethod) = (record[text: "uri"], record[text: "httpMethod"])
    (integration.credentials, integration.subtype) = (record[text: "credentials"], record[text: "integrationSubtype"])
    integration.contentHandling = .init(rawValue: record.string("contentHandling"))
    RestDefinition.addSettings(record, to: &integration)
    if integration.cacheNamespace == resourceID { integration.cacheNamespace = nil }
    if integration.timeoutMilliseconds == APIDefinition.defaultTimeoutMilliseconds(.rest) { integration.timeoutMilliseconds = nil }
    return integration
  }

  /// The members that only the integrations of REST APIs have at AWS.
  static func addSettings(_ record: JSONValue, to integration: inout APIDefinition.Integration) {
    integration.target = record[text: "integrationTarget"]
    integration.transferMode = .init(rawValue: record.string("responseTransferMode"))
    integration.cacheKeyParameters = record[at: "cacheKeyParameters"].strings
    integration.cacheNamespace = record[text: "cacheNamespace"]
    var patterns: Set<String> = []
    // A document has one response for each pattern, and only the first could ever be selected.
    for stored in record[at: "integrationResponses"].members.map(\.value) where patterns.insert(stored.string("selectionPattern")).inserted
    {
      let pattern: String? = stored[at: "selectionPattern"].unlessEmpty.stringValue
      var response = APIDefinition.IntegrationResponse(selectionPattern: pattern, statusCode: stored.string("statusCode"))
      (response.parameters, response.templates) = (stored[at: "responseParameters"].texts, stored[at: "responseTemplates"].texts)
      response.contentHandling = .init(rawValue: stored.string("contentHandling"))
      integration.responses.append(response)
    }
  }

  /// The members that both versions of the API name alike.
  static func integration(_ record: JSONValue, type: String, upstreams: [String: String]) -> APIDefinition.Integration {
    var integration = APIDefinition.Integration(kind: .init(rawValue: type.lowercased()) ?? .mock)
    if record[text: "connectionType"] == "VPC_LINK" {
      integration.connection = .vpcLink(upstreams[record.string("connectionId")] ?? record.string("connectionId"))
    }
    integration.requestParameters = record[at: "requestParameters"].texts
    integration.requestTemplates = record[at: "requestTemplates"].texts
    integration.passthrough = .init(rawValue: record.string("passthroughBehavior").lowercased()) ?? .whenNoMatch
    integration.timeoutMilliseconds = record.integer("timeoutInMillis")
    if let tls = record["tlsConfig"] {
      integration.tls = .init()
      integration.tls?.skipsVerification = tls.isTrue("insecureSkipVerification")
      integration.tls?.serverNameToVerify = tls[at: "serverNameToVerify"].unlessEmpty.stringValue
    }
    return integration
  }

  static func authorizer(_ record: JSONValue) -> APIDefinition.Authorizer {
    var authorizer = APIDefinition.Authorizer(kind: .init(rawValue: record.string("type").lowercased()) ?? .token)
    (authorizer.authType, authorizer.uri) = (record[text: "authType"], record[text: "authorizerUri"])
    authorizer.credentials = record[text: "authorizerCredentials"]
    authorizer.identitySources = record.string("identitySource").split { $0 == "," || $0 == " " }.map(String.init)
    authorizer.identityValidationExpression = record[text: "identityValidationExpression"]
    authorizer.resultTTLSeconds = record.integer("authorizerResultTtlInSeconds")
    authorizer.providerARNs = record[at: "providerARNs"].strings
    authorizer.payloadFormatVersion = record[text: "authorizerPayloadFormatVersion"]
    authorizer.enablesSimpleResponses = record["enableSimpleResponses"]?.boolValue
    let jwt: JSONValue = record[at: "jwtConfiguration"]
    (authorizer.issuer, authorizer.audience) = (jwt[text: "issuer"], jwt[at: "audience"].strings)
    authorizer.algorithms = jwt[at: "defaultAlgorithms"].strings
    authorizer.issuers = jwt[at: "issuers"].elements.map { issuer in
      let claims: [ClaimRule] = issuer[at: "additionalClaims"].elements.map {
        ClaimRule(
          name: $0.string("claimName"), values: $0[at: "expectedValues"].strings, isRequired: $0.isTrue("required"),
          isSingleString: $0[text: "format"] != nil)
      }
      return TokenIssuer(url: issuer.string("issuer"), audiences: issuer[at: "audiences"].strings, claims: claims)
    }
    return authorizer
  }
}
