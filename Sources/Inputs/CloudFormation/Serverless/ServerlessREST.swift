// Translates the `http` events of a `serverless.yml` into a REST API.
import Runtime

final class ServerlessREST {
  private typealias Section = ServerlessKeys.Section
  private static let gatewayKeys: Section = Section(
    """
    restApiId restApiRootResourceId restApiResources websocketApiId apiKeys apiKeySourceType usagePlan resourcePolicy binaryMediaTypes
    minimumCompressionSize description disableDefaultEndpoint metrics request shouldStartNameWithService stage timeoutInMillis
    """)
  private static let eventKeys: Section = Section(
    """
    method path authorizer private cors integration async request response operationId connectionType connectionId timeoutInMillis
    documentation
    """)
  private static let requestKeys: Section = Section("parameters schemas schema template passThrough contentHandling uri method")
  private static let authorizerKeys: Section = Section(
    "name arn type authorizerId scopes claims identitySource identityValidationExpression resultTtlInSeconds managedExternally",
    isClosed: true)

  private let service: ServerlessService
  private let gateway: Node
  private let api: Node
  /// References by path.
  private var resources: [String: Node] = [:]
  /// The logical ids of the methods, by `METHOD path`.
  private var routes: [String: String] = [:]
  private var preflights: OrderedMap<ServerlessCORS> = OrderedMap()
  /// By logical id: the function or user pool.
  private var authorizers: [String: JSONValue] = [:]

  init(service: ServerlessService) {
    (self.service, gateway) = (service, service.provider["apiGateway"])
    api = gateway["restApiId"].or(["Ref": "ApiGatewayRestApi"])
  }

  func add(_ events: [ServerlessService.Event]) {
    guard !events.isEmpty else { return }
    let stage: Node = gateway["stage"].or(Node(service.stage, at: service.provider["stage"].origin))
    let doubts: [String] =
      service.keys.check(gateway, as: ServerlessREST.gatewayKeys) + ServerlessUsagePlans(service: service, api: api, stage: stage).add()
    if gateway["restApiId"].isNull {
      addAPI(doubts: doubts)
    } else if case let policy = gateway["resourcePolicy"].or(service.provider["resourcePolicy"]), !policy.isNull {
      service.expansion.warn(at: policy.origin, "`resourcePolicy` has no effect with `restApiId`; set it where the API is created")
    }
    for event in withoutRepeats(events) where !service.expansion.isRefused { addMethod(event, doubts: doubts) }
    for (path, cors) in preflights.entries where routes["OPTIONS " + path] == nil {
      var properties: Node = cors.preflightMethod
      (properties["RestApiId"], properties["ResourceId"]) = (api, resource(path, at: cors.source))
      service.add(
        service.unusedID("ApiGatewayMethod\(ServerlessNames.path(path))Options"), "ApiGateway::Method", at: cors.source, properties)
    }
    let logs: Node = service.provider["logs"]["restApi"]
    var description: Node = ["MetricsEnabled": gateway["metrics"]]
    description["AccessLogSetting"]["Format"] = logs["format"]
    if !ProtectionSigns.isOff(logs), logs["executionLogging"].flag != false {
      (description["LoggingLevel"], description["DataTraceEnabled"]) = (logs["level"].or("INFO"), logs["fullExecutionData"])
    }
    service.add(
      "ApiGatewayDeployment0", "ApiGateway::Deployment", at: stage, ["RestApiId": api, "StageName": stage, "StageDescription": description])
  }

  /// Of events with equal settings, the framework keeps the last. Those that differ stay an error, since one may protect the route.
  private func withoutRepeats(_ events: [ServerlessService.Event]) -> [ServerlessService.Event] {
    var seen: Set<String> = []
    var kept: [ServerlessService.Event] = []
    for event in events.reversed() {
      if seen.insert(event.settings.json.text()).inserted || !event.doubts.isEmpty || !event.settings.unresolved.isEmpty {
        kept.append(event)
      } else {
        let message: String = "a later event has the same route and replaces this one of \(Shown.text(event.function)); remove one"
        service.expansion.warn(at: event.settings.origin, message)
      }
    }
    return kept.reversed()
  }

  private func addAPI(doubts: [String]) {
    let provider: Node = service.provider
    let name: [String] =
      gateway["shouldStartNameWithService"].flag == true ? [service.name, service.stage] : [service.stage, service.name]
    let statements: Node = gateway["resourcePolicy"].or(provider["resourcePolicy"])
    let types: Node = service.plugins.has("apigw-binary") ? service.root["custom"]["apigwBinary"]["types"] : .null
    var properties: Node = [
      "Name": provider["apiName"].or(Node(name.joined(separator: "-"))), "Description": gateway["description"],
      "BinaryMediaTypes": Node(gateway["binaryMediaTypes"].items + types.items),
      "MinimumCompressionSize": gateway["minimumCompressionSize"],
      "ApiKeySourceType": gateway["apiKeySourceType"].uppercased, "DisableExecuteApiEndpoint": gateway["disableDefaultEndpoint"],
      "EndpointConfiguration": ["Types": [provider["endpointType"].uppercased.or("EDGE")], "VpcEndpointIds": provider["vpcEndpointIds"]],
    ]
    if !statements.items.isEmpty { properties["Policy"] = ["Version": "2012-10-17", "Statement": statements] }
    service.add("ApiGatewayRestApi", "ApiGateway::RestApi", at: provider, doubts: doubts + statements.unresolved, properties)
  }

  private func resource(_ path: String, at source: Node) -> Node {
    var (parent, way): (Node, String) = (gateway["restApiRootResourceId"].or(["Fn::GetAtt": ["ApiGatewayRestApi", "RootResourceId"]]), "")
    for part in path.split(separator: "/").prefix(Limits.pathDepth + 1) {
      way += "/" + part
      let properties: Node = ["RestApiId": api, "ParentId": parent, "PathPart": Node(String(part))]
      parent =
        resources[way]
        ?? service.add(service.unusedID("ApiGatewayResource" + ServerlessNames.path(way)), "ApiGateway::Resource", at: source, properties)
      resources[way] = parent
    }
    return parent
  }

  private func addMethod(_ event: ServerlessService.Event, doubts shared: [String]) {
    var http: Node = event.settings.asRoute
    var event: ServerlessService.Event = event
    if event.stateMachine != nil, http["method"].text != "*", http["method"].knownText.flatMap(APIDocument.member(forMethod:)) == nil {
      // Only this path is blocked, not the whole API.
      let mistake: String = service.expansion.mistake(at: http.origin, "an `http` event needs a `method`; write one such as POST")
      event.doubts += http["method"].unresolved.isEmpty ? [mistake] : http["method"].unresolved
      http["method"] = "ANY"
    }
    guard let verb = http["method"].knownText?.uppercased(), let written = http["path"].text, http["path"].unresolved.isEmpty else {
      return service.reject(event.settings, "an `http` event needs a `method` and a `path`, indented below it or written as `GET orders`")
    }
    let (method, path): (String, String) = (verb == "*" ? "ANY" : verb, written.split(separator: "/").joined(separator: "/"))
    if let first = routes["\(method) \(path)"] {
      let message: String = "\(Shown.text("\(method) /\(path)")) is defined twice; remove one"
      guard event.stateMachine != nil else { return service.reject(http, message) }
      service.add(first, "ApiGateway::Method", at: http, doubts: event.doubts + [service.expansion.mistake(at: http.origin, message)], [:])
      return
    }
    let eventKeys: Section = event.stateMachine == nil ? ServerlessREST.eventKeys : ServerlessStateMachines.eventKeys
    var doubts: [String] =
      shared + event.doubts + service.keys.check(http, as: eventKeys)
      + service.keys.check(http["request"], as: ServerlessREST.requestKeys)
      + service.keys.check(http["request"]["parameters"], as: Section("querystrings headers paths"))
    if !http["cors"].isNull, http["cors"].flag != false {
      if http["cors"].flag == nil { doubts += service.keys.check(http["cors"], as: ServerlessCORS.keys) }
      preflights.set(path, ServerlessCORS(http["cors"], method: method, after: preflights[path]))
    }
    let id: String = service.unusedID("ApiGatewayMethod" + ServerlessNames.path(path) + ServerlessNames.path(method))
    routes["\(method) \(path)"] = id
    let integration: ServerlessIntegration = ServerlessIntegration(service: service, event: event, http: http)
    var properties: Node = [
      "RestApiId": api, "ResourceId": resource(path, at: http), "HttpMethod": Node(method, at: http.origin),
      "ApiKeyRequired": http["private"],
      "OperationName": http["operationId"], "Integration": integration.properties, "MethodResponses": integration.methodResponses,
      "RequestParameters": Node(
        members: integration.parameters.map { ("method." + $0.name, $0.value.isMap ? $0.value["required"].or("true") : $0.value) }),
    ]
    let route: String = Shown.text("\(method) \(http["path"].text ?? "")")
    doubts += http["request"]["parameters"].unresolved + addValidation(http["request"], to: &properties, id: id, route: route)
    doubts += addAuthorizer(http["authorizer"], to: &properties)
    service.add(id, "ApiGateway::Method", at: http, doubts: doubts, properties)
  }

  private func addValidation(_ request: Node, to method: inout Node, id: String, route: String) -> [String] {
    let schemas: Node = request["schemas"].or(request["schema"])
    if schemas["type"].knownText == "object", gateway["request"]["schemas"]["object"].isNull {
      let message: String = "the request's schema has no content type; put it under `application/json` in the event for \(route)"
      return [service.expansion.mistake(at: schemas.origin, message)]
    }
    for (type, given) in schemas.members {
      let shared: Node = gateway["request"]["schemas"][given.text ?? ""]
      let model: Node = shared.or(given)
      let name: String = shared.isNull ? id + ServerlessNames.titled(type) : "ApiGateway" + ServerlessNames.titled(given.text ?? "")
      method["RequestModels"][type] = service.add(
        name + "Model", "ApiGateway::Model", at: model,
        [
          "RestApiId": api, "ContentType": Node(type), "Schema": model["schema"].or(model),
          "Name": model["schema"].isNull ? .null : model["name"],
        ])
    }
    if !schemas.isNull || method["RequestParameters"].members.contains(where: { $0.value.flag == true }) {
      method["RequestValidatorId"] = service.add(
        "ApiGateway\(ServerlessNames.alphanumeric(service.name))RequestValidator", "ApiGateway::RequestValidator", at: request,
        ["RestApiId": api, "ValidateRequestBody": Node(flag: true), "ValidateRequestParameters": Node(flag: true)])
    }
    return schemas.isMap ? schemas.unresolved : service.keys.check(schemas, as: .empty)
  }

  private func addAuthorizer(_ given: Node, to method: inout Node) -> [String] {
    method["AuthorizationType"] = "NONE"
    guard !given.isNull, given.flag != false, given.text != "" else { return [] }
    let settings: Node = given.asAuthorizer
    let doubts: [String] = service.keys.check(settings, as: ServerlessREST.authorizerKeys) + given.unresolved
    let isPool: Bool = settings["type"].uppercased.text == "COGNITO_USER_POOLS" || settings["arn"].json.text().includes(":cognito-idp:")
    let type: Node = isPool ? "COGNITO_USER_POOLS" : settings["type"].uppercased.or("TOKEN")
    method["AuthorizationType"] = isPool || type.text == "AWS_IAM" ? type : "CUSTOM"
    guard type.text != "AWS_IAM" else { return doubts }
    (method["AuthorizerId"], method["AuthorizationScopes"]) = (settings["authorizerId"], settings["scopes"])
    guard settings["authorizerId"].isNull else { return doubts }
    let name: String = settings["name"].text ?? settings["arn"].json.text().words(allowing: "_").last ?? ""
    guard !settings["name"].or(settings["arn"]).isNull else {
      return doubts + [service.expansion.mistake(at: given.origin, "an `authorizer` needs a `name`, an `arn` or an `authorizerId`")]
    }
    let arn: Node = service.arn(ofAuthorizer: name, in: settings, at: given)
    let needsNoSource: Bool = type.text == "REQUEST" && settings["resultTtlInSeconds"].integer == 0
    var properties: Node = [
      "RestApiId": api, "Name": Node(name), "Type": type, "AuthorizerResultTtlInSeconds": settings["resultTtlInSeconds"],
      "IdentitySource": settings["identitySource"].or(needsNoSource ? .null : "method.request.header.Authorization"),
      "IdentityValidationExpression": settings["identityValidationExpression"],
    ]
    properties[isPool ? "ProviderARNs" : "AuthorizerUri"] = isPool ? Node(arn.items) : service.invocationURI(arn)
    var id: String = ServerlessNames.normalized(name) + "ApiGatewayAuthorizer"
    // Two different ARNs can end in the same name.
    if authorizers[id, default: arn.json] != arn.json { id = service.unusedID(id) }
    authorizers[id] = arn.json
    method["AuthorizerId"] = service.add(id, "ApiGateway::Authorizer", at: given, properties)
    return doubts
  }
}
