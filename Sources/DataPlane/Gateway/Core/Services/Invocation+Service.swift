// Maps a client's request to the call of an AWS service, and decides which S3 objects are streamed.
import AWSWire
import Runtime
import VTL

extension Invocation {
  /// AWS's gateway fails a larger object. Below this size a body that is not declared binary is read as text, as it is there.
  static let textObjectBytesMax: Int = 10 << 20
  /// The most that S3 takes in one PUT.
  static let uploadBytesMax: Int = 5 << 30
  /// A smaller upload is read first, so that its signature covers the body.
  private static let streamedUploadBytesMin: Int = 1 << 20

  /// - Parameters:
  ///   - body: after any template.
  ///   - values: what the template's references have printed. Nil if no template was rendered.
  func serviceRequest(
    _ integration: IntegrationPlan, _ plan: ServicePlan, mapped: MappedParameters, body: ArraySlice<UInt8>, values: [PrintedValue]?
  ) throws(GatewayError) -> BackendRequest {
    // A client that avoids the template by its Content-Type would write the whole call, with any table or queue.
    if values == nil, !body.isEmpty, !plan.service.isS3,
      integration.templates.choice(contentType: contentType, .whenNoTemplates) == .unsupportedMediaType
    {
      throw integrationFailed(GatewayError(.unsupportedMediaType), "no request template matches the Content-Type")
    }
    guard case .uri(let location) = plan.operation else { return try subtypeRequest(plan) }
    var gateway: GatewayIdentity = stage.gateway
    gateway.traceID = identifiers.trace
    var sent: [MessageField] = BackendFields.request(
      .service, client: text.fields, mapped: mapped.headers, hasBody: !text.isRetrieval, gateway)
    if !mapped.headers.isEmpty { sent.removeAll(where: Invocation.isSetBySigner) }
    do throws(ServiceRequestError) {
      let action: ArraySlice<UInt8>? = try location.action(mapped)
      var message = ServiceMessage(
        method: integration.method?[...] ?? text.method, path: try location.path(mapped), fields: sent, body: body)
      if values == nil, !body.isEmpty {
        message.dropBody(for: plan, action: action, mapped: location.queryNames + integration.parameters.queryNames)
      }
      try message.encode(for: plan, action: action, parameters: location.query(mapped), values: values)
      var request: BackendRequest = message.request(host: plan.authority[...], streamedBytes: upload?.length)
      request.upload = upload
      return request
    } catch { throw badRequest(error) }
  }

  func subtypeRequest(_ plan: ServicePlan) throws(GatewayError) -> BackendRequest {
    guard case .subtype(let mapping) = plan.operation else { throw GatewayError(.apiConfigurationError) }
    let call: IntegrationSubtype.Call
    do throws(ServiceRequestError) { call = try mapping.call(self, compiledRegion: plan.region) } catch { throw badRequest(error) }
    var sent: [MessageField] = [MessageField(name: Invocation.traceField, value: identifiers.trace)]
    if let type = call.contentType { sent.append(MessageField("Content-Type", type)) }
    if let target = call.target { sent.append(MessageField("X-Amz-Target", target)) }
    let path: [UInt8] = Array((plan.endpoint.pathPrefix + call.path).utf8)
    return ServiceMessage(method: bytes(call.method), path: path, query: Array(call.query.utf8), fields: sent, body: call.body[...])
      .request(host: plan.authority[...])
  }

  private func badRequest(_ error: ServiceRequestError) -> GatewayError {
    integrationFailed(GatewayError(.default4XX, status: 400), error.reason)
  }

  private static func isSetBySigner(_ field: MessageField) -> Bool {
    field.isNamed("Host") || field.isNamed("X-Amz-Date") || field.isNamed("X-Amz-Security-Token") || field.isNamed("X-Amz-Content-SHA256")
  }

  // MARK: streaming

  /// Whether a request body of this length goes to S3 as it arrives, which requires that nothing reads or converts it.
  func streamsUpload(bytes: Int) -> Bool {
    guard bytes >= Invocation.streamedUploadBytesMin, bytes <= Invocation.uploadBytesMax, let operation,
      let integration = operation.integration, integration.service?.service.isS3 ?? false
    else { return false }
    guard ASCII.equals(integration.method?[...] ?? text.method, "PUT"), !integration.parameters.needsBody, field("Content-Encoding") == nil,
      operation.validator?.hasModels != true,
      integration.templates.choice(contentType: contentType, integration.passthrough) == .passthrough
    else { return false }
    let conversion: ContentConversion = .request(isBinary: stage.binaryTypes.contains(contentType), integration.contentHandling)
    return conversion == .asIs || conversion == .text && bytes > min(Invocation.textObjectBytesMax, stage.payloadBytesMax)
  }

  /// The head under which an S3 object goes to the client as it arrives. Nil if something needs the whole body.
  func streamedObject(_ integration: IntegrationPlan, status: Int, fields: [MessageField]) -> StageAnswer? {
    guard integration.service?.service.isS3 ?? false, upload == nil, let index = integration.selector?.select(status: status) else {
      return nil
    }
    let response: IntegrationResponsePlan = integration.responses[index]
    guard !response.parameters.needsBody, response.templates.choice(accept: accept) == .passthrough else { return nil }
    let conversion: ContentConversion = .response(
      isBinary: stage.binaryTypes.contains(fields.value("Content-Type")), acceptsBinary: stage.binaryTypes.contains(accept),
      response.contentHandling)
    let isLarge: Bool = fields.value("Content-Length").flatMap(ASCII.integer) ?? 0 > Invocation.textObjectBytesMax
    // Base64 that only a missing Accept header would cause is given up for a large object, too.
    guard conversion == .asIs || integration.isStreamed || isLarge && (conversion == .text || response.contentHandling == nil) else {
      return nil
    }
    let coding: ArraySlice<UInt8>? = fields.value("Content-Encoding")
    guard coding == nil || isLarge || integration.isStreamed, var answer = try? mappedAnswer(integration, response, fields, []) else {
      return nil
    }
    if let coding, answer.fields.value("Content-Encoding") == nil {
      answer.fields.append(MessageField(name: bytes("Content-Encoding"), value: coding))
    }
    name(&answer.fields, integration.kind)
    return answer
  }
}
