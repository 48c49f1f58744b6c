// The WebSocket side of a request's context: `$context` values, the choice of templates and models, and AWS's function events.
import APIModel
import AWSWire
import Runtime
import VTL

/// A handshake, a message or the end of a connection. Confined to its worker's thread.
final class SocketEvent {
  enum Kind {
    case connect
    case message(OutboundMessage)
    case disconnect(code: UInt16, reason: String)

    var name: String {
      switch self {
      case .connect: "CONNECT"
      case .message: "MESSAGE"
      case .disconnect: "DISCONNECT"
      }
    }
  }

  let kind: Kind
  let connection: ConnectionID
  let connectedAtMilliseconds: UInt64
  /// Nil if no route matches the message.
  let route: WebSocketPlan.Route?
  /// Where functions on this node reach the API's `@connections` over HTTPS.
  let callbackHost: String?
  /// The message as JSON, if it is that.
  var message: JSONDocument?
  /// The status of an HTTP backend or a mock, before response mapping.
  var responseStatus: Int?
  /// Whether a function's result says that its body is binary.
  private(set) var hasBinaryResult: Bool = false
  /// Whether `$context` is being read for a function on this node.
  private var isForLocalFunction: Bool = false

  init(_ kind: Kind, connection: ConnectionID, connectedAtMilliseconds: UInt64, route: WebSocketPlan.Route?, callbackHost: String?) {
    (self.kind, self.connection, self.connectedAtMilliseconds) = (kind, connection, connectedAtMilliseconds)
    (self.route, self.callbackHost) = (route, callbackHost)
  }

  /// Nil for keys that mean the same as in a REST API.
  func context(_ key: ContextKey, of invocation: Invocation) -> ContextValue? {
    switch key {
    case .connectionId: .text(connection.text[...])
    case .connectedAt: .integer(Int64(connectedAtMilliseconds))
    case .eventType: .text(kind.name)
    case .messageId: if case .message = kind { .text(invocation.identifiers.extended) } else { .absent }
    case .requestId: .text(invocation.identifiers.extended)
    case .routeKey: invocation.operation.map { .text($0.name) } ?? .absent
    // With its port, because backends build the address of `@connections` from it.
    case .domainName: (isForLocalFunction ? callbackHost : nil).map { .text($0) } ?? .text(invocation.text.host)
    case .httpMethod, .path, .resourceId, .resourcePath: .absent
    default: nil
    }
  }

  /// Runs the request mapping, during which a function on this node sees its own endpoint as the domain name.
  func mapping<Result>(for invocation: Invocation, _ map: () -> Result) -> Result {
    isForLocalFunction = invocation.operation?.integration?.function?.invoker.map { !($0 is RemoteFunction) } ?? false
    defer { isForLocalFunction = false }
    return map()
  }

  // MARK: Templates and models

  private func scope(_ invocation: Invocation, response: StageAnswer? = nil) -> SelectionScope {
    SelectionScope(stage: invocation.stage, message: message, invocation: invocation, response: response)
  }

  /// The media type under which the route's validator has the chosen model.
  func modelType(_ invocation: Invocation) -> ArraySlice<UInt8> {
    Array(WebSocketDefinition.modelType(route?.models.choose(scope(invocation)) ?? -1).utf8)[...]
  }

  func requestTemplate(_ integration: IntegrationPlan, _ invocation: Invocation) -> TemplateChoice {
    if let index = route?.requestTemplates.choose(scope(invocation)) { return .template(index) }
    let passes: Bool =
      integration.passthrough == .whenNoMatch || integration.passthrough == .whenNoTemplates && integration.rendered.isEmpty
    return passes ? .passthrough : .unsupportedMediaType
  }

  func responseTemplate(
    _ response: IntegrationResponsePlan, _ fields: [MessageField], _ body: ArraySlice<UInt8>, _ invocation: Invocation
  ) -> TemplateChoice {
    guard let index = invocation.operation?.integration?.responses.firstIndex(where: { $0 === response }) else { return .passthrough }
    let answer = StageAnswer(status: status(of: invocation) ?? 200, fields: fields, body: body)
    return route?.responseTemplates[index].choose(scope(invocation, response: answer)).map { .template($0) } ?? .passthrough
  }

  /// The integration's own status. Nil if it has not responded.
  func status(of invocation: Invocation) -> Int? { invocation.functionOutcome?.status ?? responseStatus ?? invocation.backendStatus }

  // MARK: Functions

  /// The event of a proxy integration.
  func functionEvent(_ invocation: Invocation) -> [UInt8] {
    var json = EventWriter(capacity: 1_024 + 2 * invocation.text.head.count + invocation.body.count * 4 / 3)
    json.raw("{")
    writeContext(invocation, to: &json)
    if case .message(let message) = kind {
      if !invocation.stage.variables.isEmpty { json.map(#","stageVariables":"#, invocation.stage.variableGroups, .last) }
      json.string(#","body":"#, message.isBinary ? Base64Text.encode(invocation.body)[...] : invocation.body)
      json.raw(message.isBinary ? #","isBase64Encoded":true}"# : #","isBase64Encoded":false}"#)
      return json.bytes
    }
    writeRequest(invocation, omitsEmptyMaps: true, to: &json)
    json.raw(#","isBase64Encoded":false}"#)
    return json.bytes
  }

  /// The event of a Lambda authorizer.
  func authorizerEvent(_ invocation: Invocation, methodARN: String) -> [UInt8] {
    var json = EventWriter(capacity: 1_024 + 2 * invocation.text.head.count)
    json.string(#"{"type":"REQUEST","methodArn":"#, text: methodARN)
    json.raw(",")
    writeContext(invocation, to: &json)
    writeRequest(invocation, omitsEmptyMaps: false, to: &json)
    json.raw("}")
    return json.bytes
  }

  private func writeRequest(_ invocation: Invocation, omitsEmptyMaps: Bool, to json: inout EventWriter) {
    func write(_ name: StaticString, _ groups: FieldGroups, _ repetition: EventWriter.Repetition) {
      guard groups.isEmpty else { return json.map(name, groups, repetition) }
      if !omitsEmptyMaps { json.serialized(name, Array("{}".utf8)) }
    }
    let headers = FieldGroups(ProxyRequest(invocation, .rest, changes: []).headers, ignoringCase: true)
    let query = FieldGroups(invocation.query)
    write(#","headers":"#, headers, .last)
    write(#","multiValueHeaders":"#, headers, .list)
    write(#","queryStringParameters":"#, query, .last)
    write(#","multiValueQueryStringParameters":"#, query, .list)
    write(#","stageVariables":"#, invocation.stage.variableGroups, .last)
  }

  private func writeContext(_ invocation: Invocation, to json: inout EventWriter) {
    json.value(#""requestContext":{"routeKey":"#, invocation.context(.routeKey))
    if let identity = invocation.principal.identity {
      if let event = identity.eventV1 {
        json.serialized(#","authorizer":"#, event)
      } else if case .members = identity.authorizer {
        json.value(#","authorizer":"#, identity.authorizer)
      }
    }
    if case .message = kind { json.value(#","messageId":"#, invocation.context(.messageId)) }
    if case .disconnect(let code, let reason) = kind {
      json.number(#","disconnectStatusCode":"#, UInt64(code))
      json.string(#","disconnectReason":"#, text: reason)
    }
    json.string(#","messageDirection":"IN","eventType":"#, text: kind.name)
    for key in SocketEvent.contextKeys {
      json.string(",", text: key.rawValue)
      json.value(":", invocation.context(key))
    }
    json.string(#","identity":{"sourceIp":"#, text: invocation.origin.client)
    for key in SocketEvent.identityKeys {
      let value: ContextValue = invocation.context(key)
      if case .absent = value { continue }
      json.string(",", text: String(key.rawValue.dropFirst("identity.".count)))
      json.value(":", value)
    }
    json.raw("}}")
  }

  private static let contextKeys: [ContextKey] = [
    .extendedRequestId, .requestTime, .stage, .connectedAt, .requestTimeEpoch, .requestId, .domainName, .connectionId, .apiId,
  ]
  private static let identityKeys: [ContextKey] = [
    .identityUserAgent, .identityApiKey, .identityApiKeyId, .identityAccessKey, .identityAccountId, .identityCaller, .identityUser,
    .identityUserArn, .identityPrincipalOrgId, .identityClientCert,
  ]

  /// Reads the result of a proxy integration. It needs no `statusCode`, and is ignored where nobody would see it.
  func answer(toResult payload: ArraySlice<UInt8>, _ invocation: Invocation) throws(GatewayError) -> StageAnswer {
    let result: ProxyResult
    do throws(MalformedResult) {
      if let complete = try? ProxyResult(payload, .version1) { result = complete } else { result = try ProxyResult(payload, .rest) }
    } catch {
      if case .connect = kind { throw invocation.malformed(error, status: 502) }
      if route?.isTwoWay == true && !ASCII.equals(ASCII.trimmed(payload), "null") { throw invocation.malformed(error, status: 502) }
      invocation.functionOutcome = FunctionOutcome(status: 200, headers: [])
      return StageAnswer(status: 200, fields: [], body: [])
    }
    guard let body = result.isBase64Encoded ? Base64Text.decode(result.body)?[...] : result.body else {
      throw invocation.malformed(MalformedResult("isBase64Encoded is true, but the body is not valid Base64"), status: 502)
    }
    hasBinaryResult = result.isBase64Encoded
    invocation.functionOutcome = FunctionOutcome(status: result.status, headers: result.headers)
    return StageAnswer(status: result.status, fields: result.headers.filter { !FieldName.isOfConnection($0.name) }, body: body)
  }

  // MARK: Errors

  /// AWS's error frame, with its uneven spacing.
  func errorFrame(_ error: GatewayError, _ invocation: Invocation) -> [UInt8] {
    let message: String =
      switch error.type {
      case .missingAuthenticationToken: "Forbidden"
      case .badRequestBody: "Bad request body"
      case .throttled, .quotaExceeded: "Too Many Requests"
      case .integrationTimeout: "Endpoint request timed out"
      // The reason why a development server cannot serve the route.
      default: (error.status == 501 ? error.message : nil) ?? "Internal server error"
      }
    var json = EventWriter(capacity: 192)
    json.string(#"{"message": "#, text: message)
    json.string(#", "connectionId":"#, connection.text[...])
    if error.type == .badRequestBody { json.string(#", "messageId":"#, invocation.identifiers.extended) }
    json.string(#", "requestId":"#, invocation.identifiers.extended)
    json.raw("}")
    return json.bytes
  }
}
