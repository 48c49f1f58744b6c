// Owns what a stage makes of a request on its way in: checked, mapped, rendered, and ready for the backend; or answered at once. Each rule
// stands where it is implemented (docs/reference/openapi.md); this is their order (API Gateway developer guide, "Set up a
// method for a REST API").
import AWSWire
import Runtime
import VTL

/// What becomes of a request.
public enum StageStep {
  /// To the backend of the operation's integration.
  case send(BackendRequest)
  case answer(StageAnswer)
}

/// A response, to a client or of a backend. Framing and Date are added by who sends it.
public struct StageAnswer: Equatable {
  public var status: Int
  public var fields: [MessageField]
  public var body: ArraySlice<UInt8>

  public init(status: Int, fields: [MessageField], body: ArraySlice<UInt8>) {
    self.status = status
    self.fields = fields
    self.body = body
  }
}

extension Invocation {
  /// Everything that needs no I/O: the checks, `mapRequest`, and the response of a mock.
  public func begin() -> StageStep {
    if let refusal = checkTarget() ?? preflightResponse ?? decodeRequestBody() ?? validateRequest() { return .answer(refusal) }
    let step = mapRequest()
    guard operation?.integration?.kind == .mock, case .send(let request) = step else { return step }
    guard let response = request.mockResponse else { return .answer(failed(.mockWithoutStatus)) }
    return .answer(answer(status: response.status, fields: [], body: []))
  }

  /// Makes the request for the integration out of one that has passed the checks.
  func mapRequest() -> StageStep {
    let step = socket.map { $0.mapping(for: self, carriedOut) } ?? carriedOut()
    // Its memory serves the next request while the processor still has it at hand.
    document = nil
    if let trace, case .send(let request) = step { trace.sends(request, function: operation?.integration?.function?.reference.name) }
    if let execution, case .send(let request) = step, operation?.integration?.kind != .mock { execution.sends(request) }
    return step
  }

  private func carriedOut() -> StageStep {
    guard let operation, let integration = operation.integration else { return .answer(failed(GatewayError(.missingAuthenticationToken))) }
    if let reason = operation.summary.unavailableReason {
      return .answer(operation.summary.hidesReason ? failed(integrationFailed(GatewayError(.default5XX), reason)) : unavailable(reason))
    }
    do throws(GatewayError) {
      switch stage.kind {
      case .rest: return try restRequest(integration)
      case .http: return try integration.isMapped ? restRequest(integration) : httpRequest(integration)
      }
    } catch { return .answer(failed(error)) }
  }

  /// - Returns: the response to a path or a query that mappings cannot take; nil if there is nothing against them.
  func checkTarget() -> StageAnswer? {
    if text.hasDotSegment { return failed(GatewayError(.default4XX, status: 400)) }
    // Mappings would see no query at all.
    if text.query.count > QueryText.parametersMax && QueryText.parameters(text.query, splitsAtSemicolons: stage.kind == .rest) == nil {
      return failed(GatewayError(.default4XX, status: 414))
    }
    return nil
  }

  /// - Returns: the response to a body that cannot be decompressed, else nil.
  func decodeRequestBody() -> StageAnswer? {
    execution?.begins(body)
    guard let operation, operation.summary.unavailableReason == nil else { return nil }
    do throws(GatewayError) { try decodeBody() } catch { return failed(error) }
    return nil
  }

  /// - Returns: the response to a request that the operation's validator rejects, else nil.
  func validateRequest() -> StageAnswer? {
    // The route, and so the model, was chosen by one of the values, and the backend may act on another.
    if socket?.message?.hasRepeatedNames == true { return failed(GatewayError(.badRequestBody)) }
    guard let validator = operation?.validator else { return nil }
    do throws(GatewayError) { try validate(validator) } catch { return failed(error) }
    return nil
  }

  /// What the client has compressed is read where somebody looks into it, and where the API compresses (API Gateway developer guide,
  /// "Payload compression for REST APIs").
  private func decodeBody() throws(GatewayError) {
    let isMapped = operation?.integration.map { stage.kind == .rest ? !$0.kind.isProxy : $0.isMapped } ?? false
    let isLookedInto = isMapped || operation?.validator != nil
    guard stage.decodesRequests || isLookedInto, !body.isEmpty, let codings = field("Content-Encoding") else { return }
    do throws(Decompressor.Fault) {
      body = try Decompressor.decoded(body, codings: codings, bytesMax: stage.payloadBytesMax)
      isDecoded = true
    } catch {
      switch error {
      case .unknownCoding, .malformed: throw GatewayError(.unsupportedMediaType)
      case .tooLarge: throw GatewayError(.requestTooLarge)
      }
    }
  }

  private func validate(_ validator: RequestValidator) throws(GatewayError) {
    var fault = validator.parameterFault { parameter in
      let value =
        switch parameter.place {
        case .path: self.parameter(parameter.bytes, in: .path)
        case .querystring: self.parameter(parameter.bytes, in: .querystring)
        case .header: field(parameter.bytes)
        }
      return value.map { String(decoding: $0, as: UTF8.self) }
    }
    // The backend may go by another type than the one that chooses the model.
    if fault == nil && socket == nil && validator.hasModels
      && text.fields.contains(where: { $0.isNamed("content-type") && $0.value != contentType })
    {
      fault = .unreadableBody
    }
    if fault == nil {
      let contentType = socket?.modelType(self) ?? contentType
      document = validator.validDocument(contentType: contentType, body: body)
      if document != nil { return }
      let type = contentType.map { String(decoding: $0, as: UTF8.self) }
      fault = body.withUnsafeBytes { validator.bodyFault(contentType: type, body: $0) }
    }
    guard let fault else { return }
    let type = GatewayResponseType(rawValue: fault.responseType) ?? .badRequestBody
    throw GatewayError(type, message: fault.message, validationErrors: fault.validationError)
  }

  // MARK: REST APIs

  private func restRequest(_ integration: IntegrationPlan) throws(GatewayError) -> StageStep {
    var mapped = try parameters(integration)
    var values: [PrintedValue]?
    let body = try restBody(integration, &mapped, &values)
    if let service = integration.service {
      return .send(try serviceRequest(integration, service, mapped: mapped, body: body, values: values))
    }
    if integration.kind == .mock { return .send(BackendRequest(head: [], body: body)) }
    if integration.kind.isService { return .send(try functionRequest(integration, body: body, mapped: mapped)) }
    guard let uri = integration.uri, let target = integration.target else { throw GatewayError(.default5XX, status: 500) }
    let isBodyless = text.isRetrieval || ASCII.equals(text.method, "OPTIONS")
    var gateway = stage.gateway
    gateway.traceID = identifiers.trace
    var sent = BackendFields.request(
      integration.kind, client: withoutSignature(text.fields), mapped: mapped.headers, hasBody: !isBodyless, gateway)
    if integration.kind == .httpProxy { addForwarded(to: &sent) }
    // W3C trace context §3.4, §3.5: who takes part passes both on, also of a trace that is not sampled.
    if origin.isTracing, !integration.kind.isProxy, sent.value("traceparent") == nil {
      sent += text.fields.filter { $0.isNamed("traceparent") || $0.isNamed("tracestate") }
    }
    // §4.2. The engine sees to that too, but not behind another node, which has begun the trace anew.
    if origin.isTracing, sent.value("tracestate") != nil, !isInClientsTrace { sent.removeAll { $0.isNamed("tracestate") } }
    // A body that passes as the client coded it has to say so.
    if integration.kind == .httpProxy, !isDecoded, body.count + streamedBodyBytes > 0, let codings = field(ContentCoding.encodingField) {
      sent.append(MessageField(name: ContentCoding.encodingField, value: codings))
    }
    let mappedHost = mapped.headers.value("Host")
    if mappedHost != nil { sent.removeAll { $0.isNamed("Host") } }
    let host = mappedHost ?? target.authority[...]
    let location = uri.render(path: mapped.path) { stage.variable($0) }
    if !mapped.path.isEmpty { try refuseDotSegments(in: location[target.originCount...]) }
    let query = QueryText.request(integration.kind, client: integration.kind.isProxy ? self.query : [], mapped: mapped.query)
    return .send(
      BackendRequest(
        head: head(integration, target: location[target.originCount...], query: QueryText.write(query), host, sent, bodyBytes: body.count),
        body: body))
  }

  /// What a mapping has put into a path must not lead out of it, as little as the client's own path may.
  private func refuseDotSegments(in target: ArraySlice<UInt8>) throws(GatewayError) {
    let path = target.prefix { $0 != UInt8(ascii: "?") }
    if path.withUnsafeBufferPointer(PercentEncoding.hasDotSegment) { throw GatewayError(.default4XX, status: 400) }
  }

  private func parameters(_ integration: IntegrationPlan) throws(GatewayError) -> MappedParameters {
    do throws(MappingFailure) { return try integration.parameters.apply(self) } catch { throw GatewayError(error, inRequest: true) }
  }

  /// The body for the backend, behind conversion and template; overrides go into `mapped`.
  /// - Parameter values: receives what a template has printed into a service's body.
  private func restBody(
    _ integration: IntegrationPlan, _ mapped: inout MappedParameters, _ values: inout [PrintedValue]?
  ) throws(GatewayError) -> ArraySlice<UInt8> {
    if integration.kind.isProxy { return body }
    let choice =
      socket?.requestTemplate(integration, self) ?? integration.templates.choice(contentType: contentType, integration.passthrough)
    if choice == .unsupportedMediaType { throw GatewayError(.unsupportedMediaType) }
    var template: Template?
    if case .template(let index) = choice { template = integration.rendered[index] }
    if integration.kind != .mock {
      let conversion = ContentConversion.request(isBinary: stage.binaryTypes.contains(contentType), integration.contentHandling)
      // What a validator has read as JSON is text already.
      if document == nil || conversion != .text {
        guard let converted = conversion.apply(to: body, beforeTemplate: template != nil) else {
          throw .failedConversion(conversion, of: "request")
        }
        body = converted
      }
      switch conversion {
      case .asIs, .text: break
      case .encodeBase64, .decodeBase64: document = nil
      }
    }
    guard let template else { return body }
    let result = try rendering(template, self, marksValues: integration.service != nil)
    let rendered = result.bytes
    values = result.values
    guard case .some = overrides.request else { return rendered[...] }
    do throws(MappingFailure) {
      for header in overrides.requestHeaders {
        try mapped.override(header: bytes(header.name), with: header.values.map(bytes), .integrationRequest(integration.kind))
      }
    } catch { throw GatewayError(error, inRequest: true) }
    for parameter in overrides.requestQuerystring { mapped.override(query: bytes(parameter.name), with: parameter.values.map(bytes)) }
    for parameter in overrides.requestPath { mapped.override(path: bytes(parameter.name), with: bytes(parameter.values.last ?? "")) }
    return rendered[...]
  }

  func render(_ template: Template, _ scope: some TemplateScope) throws(GatewayError) -> [UInt8] {
    try rendering(template, scope, marksValues: false).bytes
  }

  private func rendering(_ template: Template, _ scope: some TemplateScope, marksValues: Bool) throws(GatewayError) -> RenderedTemplate {
    do throws(RenderError) {
      let result = try template.render(with: scope, marksValues: marksValues)
      overrides = result.overrides
      return result
    } catch {
      templateFault = "\(scope is AnsweredInvocation ? "response" : "request"): \(error)"
      if error.kind == .unprocessableBody && !(scope is AnsweredInvocation) {
        throw GatewayError(.default4XX, message: "Could not process payload: \(error.reason)", status: 400)
      }
      throw .templateFailed(error, inRequest: !(scope is AnsweredInvocation))
    }
  }

  func bytes(_ text: String) -> ArraySlice<UInt8> { Array(text.utf8)[...] }

  // MARK: HTTP APIs

  private func httpRequest(_ integration: IntegrationPlan) throws(GatewayError) -> StageStep {
    if let service = integration.service { return .send(try subtypeRequest(service)) }
    let changes: [MessageChange]
    do throws(MappingFailure) { changes = try integration.changes.apply(self) } catch { throw GatewayError(error, inRequest: true) }
    if integration.kind == .mock { return .send(BackendRequest(head: [], body: Invocation.mockSuccess)) }
    if integration.kind.isService { return .send(try functionRequest(integration, body: body, changes: changes)) }
    guard let target = integration.target else { throw GatewayError(.default5XX, status: 500) }
    var sent = changes.headers(
      withoutSignature(fields).filter { field in
        !FieldName.isOfConnection(field.name) && !field.isNamed(Invocation.hostField)
          && !(isDecoded && field.isNamed(ContentCoding.encodingField)) && !field.isNamed(Invocation.traceField)
          && !Invocation.isForwarding(field) && !field.isNamed("Expect")
      })
    // The client's own is gone, so that this one is a mapping's.
    let mappedHost = sent.value("Host")
    if mappedHost != nil { sent.removeAll { $0.isNamed("Host") } }
    sent.append(MessageField(name: Invocation.traceField, value: identifiers.trace))
    sent.append(MessageField(name: Invocation.forwardedField, value: forwardedElement))
    var location = text.path
    if let uri = integration.uri {
      let rendered = uri.render(path: encodedPathParameters) { stage.variable($0) }
      location = rendered[target.originCount...]
      // API Gateway developer guide, "Working with the $default route": the backend gets the request's path.
      if operation?.resourcePath.isEmpty ?? false, location.count <= 1 { location = path }
    }
    var query = text.query
    for change in changes {
      switch change {
      case .overwritePath(let path):
        location = path[...]
        try refuseDotSegments(in: location)
      // A query that no mapping touches goes as it came.
      case .appendQuery, .overwriteQuery, .removeQuery: query = QueryText.write(changes.query(self.query))[...]
      case .appendHeader, .overwriteHeader, .removeHeader, .overwriteStatus: break
      }
    }
    let host = mappedHost ?? target.authority[...]
    return .send(
      BackendRequest(head: head(integration, target: location, query: Array(query), host, sent, bodyBytes: body.count), body: body))
  }

  private static let mockSuccess: ArraySlice<UInt8> = Array(#"{"statusCode":200}"#.utf8)[...]

  // MARK: the head

  static let hostField = Array("Host".utf8)[...]
  private static let forwardedField = Array("Forwarded".utf8)[...]
  private static let forwardedFor = Array("X-Forwarded-For".utf8)[...]
  private static let forwardedPort = Array("X-Forwarded-Port".utf8)[...]
  private static let forwardedProtocol = Array("X-Forwarded-Proto".utf8)[...]
  private static let secureScheme = Array("https".utf8)[...]
  private static let plainScheme = Array("http".utf8)[...]

  /// What a REST API says of the client; one that speaks for somebody else is named behind that.
  func addForwarded(to sent: inout [MessageField]) {
    let earlier = sent.last { $0.isNamed(Invocation.forwardedFor) }?.value
    let client = earlier.map { Array($0) + Array(", \(origin.client)".utf8) } ?? Array(origin.client.utf8)
    sent.removeAll(where: Invocation.isForwarding)
    sent.append(MessageField(name: Invocation.forwardedFor, value: client[...]))
    var port = TextBuffer(capacity: DecimalText.bytesMax)
    port.append(decimal: UInt64(origin.port))
    sent.append(MessageField(name: Invocation.forwardedPort, value: port.bytes[...]))
    sent.append(MessageField(name: Invocation.forwardedProtocol, value: origin.isSecure ? Invocation.secureScheme : Invocation.plainScheme))
  }

  private static func isForwarding(_ field: MessageField) -> Bool {
    field.isNamed(forwardedFor) || field.isNamed(forwardedPort) || field.isNamed(forwardedProtocol)
  }

  /// HTTP APIs say it by RFC 7239, also what the client has said in `X-Forwarded-For` (API Gateway developer guide, "Important notes").
  private var forwardedElement: ArraySlice<UInt8> {
    func element(_ address: String) -> String { address.utf8.contains(UInt8(ascii: ":")) ? "for=\"[\(address)]\"" : "for=\(address)" }
    var earlier = ""
    for field in text.fields where field.isNamed(Invocation.forwardedFor) {
      for address in field.value.split(separator: UInt8(ascii: ",")).map(ASCII.trimmed) {
        earlier += element(Invocation.looksLikeAddress(address) ? String(decoding: address, as: UTF8.self) : "unknown") + ", "
      }
    }
    let host = String(decoding: text.host, as: UTF8.self)
    return Array("\(earlier)\(element(origin.client));host=\"\(host)\";proto=\(origin.isSecure ? "https" : "http")".utf8)[...]
  }

  /// The headers of an IAM signature, which is for the gateway alone (API Gateway developer guide, "Important notes").
  static let signatureFields: [ArraySlice<UInt8>] = ["Authorization", "X-Amz-Security-Token"].map { Array($0.utf8)[...] }

  private func withoutSignature(_ fields: [MessageField]) -> [MessageField] {
    operation?.verifiesSignature ?? false ? fields.filter { field in !Invocation.signatureFields.contains(where: field.isNamed) } : fields
  }

  static func looksLikeAddress(_ text: some Collection<UInt8>) -> Bool {
    !text.isEmpty && text.allSatisfy { PercentEncoding.digit($0) != nil || $0 == UInt8(ascii: ".") || $0 == UInt8(ascii: ":") }
  }

  private func head(
    _ integration: IntegrationPlan, target: ArraySlice<UInt8>, query: [UInt8], _ host: ArraySlice<UInt8>, _ fields: [MessageField],
    bodyBytes: Int
  ) -> [UInt8] {
    var head = TextBuffer()
    let method = integration.method.map { $0[...] } ?? text.method
    head.append(method)
    head.append(0x20)
    if target.first != UInt8(ascii: "/") { head.append(UInt8(ascii: "/")) }
    var hasQuery = false
    // What would end the line or the target cannot come from a client; a mapping may bring it.
    for byte in target {
      if byte == UInt8(ascii: "#") { break }
      if byte == UInt8(ascii: "?") { hasQuery = true }
      if byte > 0x20 && byte < 0x7F {
        head.append(byte)
      } else {
        var encoded: [UInt8] = []
        PercentEncoding.append(byte, to: &encoded, isSafe: false)
        head.append(encoded)
      }
    }
    if !query.isEmpty {
      head.append(hasQuery ? UInt8(ascii: "&") : UInt8(ascii: "?"))
      head.append(query)
    }
    head.append(" HTTP/1.1\r\nHost: ")
    head.append(host)
    head.append("\r\n")
    head.append(lines: fields)
    let bodyBytes = bodyBytes + streamedBodyBytes
    if bodyBytes > 0 || !(ASCII.equals(method, "GET") || ASCII.equals(method, "HEAD")) {
      head.append("Content-Length: ")
      head.append(decimal: UInt64(bodyBytes))
      head.append("\r\n")
    }
    head.append("\r\n")
    return head.bytes
  }
}

extension Invocation {
  /// Whether the request's trace is the one that the client's `traceparent` names.
  fileprivate var isInClientsTrace: Bool {
    field("traceparent").flatMap { UInt64(String(decoding: $0.dropFirst(19).prefix(16), as: UTF8.self), radix: 16) } == origin.trace.1
  }
}
