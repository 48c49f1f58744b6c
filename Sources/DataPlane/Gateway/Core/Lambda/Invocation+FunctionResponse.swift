// Maps a function's result to the response for the client.
import Runtime

/// What is known about a function's own response, as opposed to the response of Lambda's Invoke API that carries it.
struct FunctionOutcome {
  /// The `statusCode` of a proxy result. For a non-proxy integration, 200, or 500 if the function failed.
  let status: Int
  let headers: [MessageField]
}

extension Invocation {
  /// The response for a whole result, given as `StageAnswer.init(_: FunctionResult)` makes it.
  func functionAnswer(
    _ integration: IntegrationPlan, _ fields: [MessageField], _ payload: ArraySlice<UInt8>
  ) throws(GatewayError) -> StageAnswer {
    guard let plan = integration.function else { throw GatewayError(.default5XX, status: 500) }
    let errorMessage = InvokeResponse.isFunctionError(fields) ? InvokeResponse.errorMessage(in: payload) : nil
    if let errorMessage { integrationError = "the function failed: \(errorMessage.prefix(Invocation.errorCharactersMax))" }
    if plan.format == .custom && (stage.kind == .rest || integration.mapsResponses) {
      return try customAnswer(integration, fields, payload, errorMessage: errorMessage)
    }
    if errorMessage != nil { throw GatewayError(.default5XX, status: 502) }
    if plan.format == .custom { return try change(200, fields.filter { $0.isNamed("content-type") }, payload, nil) }
    if let socket { return try socket.answer(toResult: payload, self) }
    let result: ProxyResult
    do throws(MalformedResult) { result = try ProxyResult(payload, plan.format, isURL: stage.isFunctionURL) } catch {
      throw malformed(error, status: 502)
    }
    var body = result.body
    if result.isBase64Encoded && (plan.format != .rest || stage.binaryTypes.contains(accept)) {
      guard let decoded = Base64Text.decode(body) else {
        throw integrationFailed(GatewayError(.apiConfigurationError), "isBase64Encoded is true, but the body is not valid Base64")
      }
      body = decoded[...]
    }
    return try proxyAnswer(integration, result, body: body, hasBody: !body.isEmpty)
  }

  /// The status and headers for the metadata at the start of a streamed result.
  ///
  /// - Returns: also the length of the payload, if the function has declared it.
  func streamHead(metadata: ArraySlice<UInt8>) throws(GatewayError) -> (head: StageAnswer, length: Int?) {
    guard let integration = operation?.integration, let plan = integration.function else { throw GatewayError(.default5XX, status: 500) }
    let result: ProxyResult
    do throws(MalformedResult) {
      result = try ProxyResult(metadata.isEmpty ? Array("{}".utf8)[...] : metadata, plan.format, isPrelude: true)
    } catch { throw malformed(error, status: 500) }
    var head = try proxyAnswer(integration, result, body: [], hasBody: true)
    name(&head.fields, integration.kind)
    return (head, result.headers.value("content-length").flatMap(ASCII.integer).flatMap { $0 >= 0 ? $0 : nil })
  }

  func malformed(_ error: MalformedResult, status: Int) -> GatewayError {
    integrationFailed(GatewayError(.default5XX, status: status), "Malformed Lambda proxy response: \(error.reason)")
  }

  private static let errorCharactersMax: Int = 500
  private static let plainText: ArraySlice<UInt8> = Array("text/plain; charset=utf-8".utf8)[...]

  private func proxyAnswer(
    _ integration: IntegrationPlan, _ result: ProxyResult, body: ArraySlice<UInt8>, hasBody: Bool
  ) throws(GatewayError) -> StageAnswer {
    functionOutcome = FunctionOutcome(status: result.status, headers: result.headers)
    // The log masks secrets by header name, which it cannot do inside the raw result.
    execution?.receives(StageAnswer(status: result.status, fields: result.headers, body: body))
    var fields: [MessageField] = []
    fields.reserveCapacity(result.headers.count + 4)
    for header in result.headers where !AnswerFields.isIdentifier(header, in: stage) {
      if stage.kind == .http {
        fields.append(header)
      } else if let field = IntegrationHeaders.response(header, .serviceProxy, remaps: stage.remapsHeaders) {
        if !FieldName.isOfConnection(field.name) { fields.append(field) }
      }
    }
    if fields.place(of: "content-type") == nil && (stage.kind == .rest || hasBody) {
      let isJSON: Bool = stage.kind == .rest || stage.isFunctionURL
      fields.append(MessageField(name: Invocation.typeField, value: isJSON ? TemplateTable.defaultType : Invocation.plainText))
    }
    if stage.kind == .rest { return StageAnswer(status: result.status, fields: fields, body: body) }
    return try change(result.status, fields, body, integration.responseChanges.first { $0.status == result.status }?.changes)
  }

  /// Selection patterns match the error message, which is empty if the function succeeded (API Gateway developer guide, "Handle Lambda
  /// errors in API Gateway").
  private func customAnswer(
    _ integration: IntegrationPlan, _ fields: [MessageField], _ payload: ArraySlice<UInt8>, errorMessage: String?
  ) throws(GatewayError) -> StageAnswer {
    let matched = integration.selector?.select(functionError: Array((errorMessage ?? "").utf8)[...])
    guard let index = matched ?? (errorMessage == nil ? integration.selector?.selectForSuccess() : nil) else {
      throw integrationFailed(GatewayError(.apiConfigurationError), "no integration response matches the result, and there is no default")
    }
    functionOutcome = FunctionOutcome(status: errorMessage == nil ? 200 : 500, headers: [])
    var answer = try mappedAnswer(integration, integration.responses[index], fields, payload)
    applyCORS(to: &answer.fields)
    return answer
  }

  /// `$context.integration.status`: the function's own status behind a proxy integration, otherwise the backend's.
  var integrationStatus: Int? {
    operation?.integration?.kind == .serviceProxy && backendStatus != nil ? functionOutcome?.status : backendStatus
  }
}
