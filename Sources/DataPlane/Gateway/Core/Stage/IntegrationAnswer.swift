// Owns what a stage makes of a backend's response on its way out, and its answers to errors (API Gateway developer guide, "Set up an
// integration response", "Gateway responses for REST APIs").
import Runtime
import VTL

/// What becomes of a backend's response whose head has come.
public enum ResponseStep {
  /// The body passes as it comes, under this status and these fields.
  case pass(status: Int, fields: [MessageField])
  /// As `pass`, and the body goes through a compressor.
  case compress(ContentCoding, status: Int, fields: [MessageField])
  /// The body is needed as a whole; `Invocation.answer(status:fields:body:)` goes on with it.
  case collect
}

extension Invocation {
  /// - Parameters:
  ///   - status: the backend's.
  ///   - fields: the backend's, those of framing and connection included.
  public func responding(status: Int, fields: [MessageField]) -> ResponseStep {
    execution?.receives(StageAnswer(status: status, fields: fields, body: []))
    trace?.receives(status: status, fields, [])
    let step = passing(status: status, fields: fields)
    guard stage.compressionBytesMin != nil, case .pass(let status, let own) = step else { return step }
    let length = fields.value("Content-Length").flatMap(ASCII.integer)
    guard let coding = coding(status, own, bytes: length) else { return step }
    return .compress(coding, status: status, fields: coding.applied(to: own))
  }

  /// How many bytes of a body of unknown length must have come before it is compressed; nil where nothing is to wait.
  func bytesBeforeCoding(_ fields: [MessageField]) -> Int? {
    let isEvents = fields.value("Content-Type")?.starts(with: "text/event-stream".utf8) ?? false
    if isEvents || operation?.integration?.isStreamed ?? false || fields.value("Content-Length") != nil { return nil }
    return stage.compressionBytesMin.map { max($0, 1) }
  }

  /// Whether anything looks at the header fields of the backend's response.
  var readsBackendFields: Bool {
    stage.kind == .http || operation?.integration?.readsFields ?? true || !stage.binaryTypes.isEmpty || execution != nil
      || stage.accessLog?.readsBackendFields ?? false
  }

  private func coding(_ status: Int, _ fields: [MessageField], bytes: Int?) -> ContentCoding? {
    // What a HEAD is told has no body to be coded.
    if stage.compressionBytesMin == nil || ASCII.equals(text.method, "HEAD") { return nil }
    return ContentCoding.choose(
      accepted: field("Accept-Encoding"), status: status, fields, bytes: bytes, bytesMin: stage.compressionBytesMin)
  }

  private func passing(status: Int, fields: [MessageField]) -> ResponseStep {
    guard let integration = operation?.integration, !integration.callsFunction else { return .collect }
    switch (stage.kind, integration.kind) {
    case (.rest, .httpProxy):
      var renamed: [MessageField] = []
      renamed.reserveCapacity(fields.count + 4)
      for field in fields {
        if let field = IntegrationHeaders.response(field, .httpProxy, remaps: stage.remapsHeaders) { renamed.append(field) }
      }
      // API Gateway developer guide, "Set up a proxy integration with a proxy resource".
      let isTyped = status == 204 || status == 304 || renamed.contains { $0.isNamed(Invocation.typeField) }
      if !isTyped { renamed.append(MessageField(name: Invocation.typeField, value: TemplateTable.defaultType)) }
      name(&renamed, .httpProxy)
      return .pass(status: status, fields: renamed)
    case (.rest, _):
      return streamedObject(integration, status: status, fields: fields).map { .pass(status: $0.status, fields: $0.fields) } ?? .collect
    case (.http, _) where integration.mapsResponses: return .collect
    case (.http, _):
      let changes = integration.responseChanges.first { $0.status == status }?.changes
      if changes?.needsBody ?? false { return .collect }
      guard var changed = try? change(status, fields, [], changes) else { return .collect }
      name(&changed.fields, integration.kind)
      return .pass(status: changed.status, fields: changed.fields)
    }
  }

  /// The answer to the client out of a response that is there, whether its body would have passed or not.
  public func answer(toWhole response: StageAnswer) -> StageAnswer {
    execution?.receives(response)
    return switch passing(status: response.status, fields: response.fields) {
    case .pass(let status, let fields): compressed(StageAnswer(status: status, fields: fields, body: response.body))
    case .compress, .collect: answer(status: response.status, fields: response.fields, body: response.body)
    }
  }

  /// The answer to the client out of a whole response; `body` without transfer codings.
  public func answer(status: Int, fields: [MessageField], body: ArraySlice<UInt8>) -> StageAnswer {
    execution?.receives(StageAnswer(status: status, fields: fields, body: body))
    trace?.receives(status: status, fields, body)
    guard let integration = operation?.integration else { return failed(GatewayError(.default5XX, status: 500)) }
    do throws(GatewayError) {
      var answer: StageAnswer
      switch stage.kind {
      case _ where integration.callsFunction: answer = try functionAnswer(integration, fields, body)
      case .rest: answer = try restAnswer(integration, status, fields, body)
      case .http where integration.mapsResponses:
        answer = try restAnswer(integration, status, fields, body)
        applyCORS(to: &answer.fields)
      case .http:
        let changes = integration.responseChanges.first { $0.status == status }?.changes
        answer = try change(status, fields, body, changes)
      }
      // A client would go on waiting for the response (RFC 9110 section 15.2).
      if answer.status < 200 { throw GatewayError.invalidMappedStatus }
      name(&answer.fields, integration.kind)
      return compressed(answer)
    } catch { return failed(error) }
  }

  /// A whole answer in the coding that the client likes, if it pays.
  private func compressed(_ answer: StageAnswer) -> StageAnswer {
    guard let coding = coding(answer.status, answer.fields, bytes: answer.body.count), let compressor = Compressor(coding) else {
      return answer
    }
    let body = answer.body.withUnsafeBytes { compressor.finish($0) }
    return StageAnswer(status: answer.status, fields: coding.applied(to: answer.fields), body: body[...])
  }

  // MARK: REST APIs

  private func restAnswer(
    _ integration: IntegrationPlan, _ status: Int, _ fields: [MessageField], _ body: ArraySlice<UInt8>
  ) throws(GatewayError) -> StageAnswer {
    socket?.responseStatus = status
    guard let index = integration.selector?.select(status: status) else { throw .unmatchedResponse(status: status) }
    let response = integration.responses[index]
    if !body.isEmpty, let codings = fields.value("Content-Encoding") {
      return try encodedAnswer(integration, response, fields, body, codings)
    }
    if response.isPlain && stage.binaryTypes.isEmpty && integration.kind != .mock, case .none = overrides.response {
      var own: [MessageField] = []
      own.reserveCapacity(4)
      own.append(MessageField(name: Invocation.typeField, value: TemplateTable.defaultType))
      return StageAnswer(status: response.status, fields: own, body: UTF8Repair.repaired(body))
    }
    return try mappedAnswer(integration, response, fields, body)
  }

  /// Decompresses a backend's body for mappings, templates and the client, which does not get the backend's Content-Encoding.
  private func encodedAnswer(
    _ integration: IntegrationPlan, _ response: IntegrationResponsePlan, _ fields: [MessageField], _ body: ArraySlice<UInt8>,
    _ codings: ArraySlice<UInt8>
  ) throws(GatewayError) -> StageAnswer {
    // If the response maps that header and has no template, the client decompresses the body.
    if response.parameters.sets(header: "Content-Encoding"), response.templates.choice(accept: accept) == .passthrough {
      var answer = try mappedAnswer(integration, response, fields, [])
      answer.body = body
      return answer
    }
    guard let decoded = try? Decompressor.decoded(body, codings: codings, bytesMax: Invocation.decodedBytesMax) else {
      // A body that is text was never compressed, whatever the header says.
      if UTF8Repair.isValid(body) { return try mappedAnswer(integration, response, fields, body) }
      throw integrationFailed(GatewayError(.default5XX, status: 502), "the backend's response cannot be decompressed")
    }
    var answer = try mappedAnswer(integration, response, fields, decoded)
    answer.fields.removeAll { $0.isNamed("Content-Encoding") }
    return answer
  }

  private static let decodedBytesMax: Int = 16 << 20

  func mappedAnswer(
    _ integration: IntegrationPlan, _ response: IntegrationResponsePlan, _ fields: [MessageField], _ body: ArraySlice<UInt8>
  ) throws(GatewayError) -> StageAnswer {
    var scope = AnsweredInvocation(request: self, fields: fields, body: body)
    var mapped: MappedParameters
    do throws(MappingFailure) { mapped = try response.parameters.apply(scope) } catch { throw GatewayError(error, inRequest: false) }
    var type: ArraySlice<UInt8>?
    var rendered: ArraySlice<UInt8>
    let choice = socket?.responseTemplate(response, fields, body, self) ?? response.templates.choice(accept: accept)
    var template: Template?
    if case .template(let index) = choice {
      (template, type) = (response.rendered[index], FieldText.safe(response.mediaTypes[index][...])[...])
    }
    if integration.kind == .mock {
      rendered = []
    } else {
      let backendType = fields.value("Content-Type")
      let conversion = ContentConversion.response(
        isBinary: stage.binaryTypes.contains(backendType), acceptsBinary: stage.binaryTypes.contains(accept), response.contentHandling)
      // A function can return Base64 only as a JSON string.
      let isQuoted = integration.kind == .service && conversion == .decodeBase64 && body.first == 0x22 && body.last == 0x22
      guard let converted = conversion.apply(to: isQuoted ? body.dropFirst().dropLast() : body, beforeTemplate: template != nil) else {
        throw .failedConversion(conversion, of: "response")
      }
      rendered = converted
    }
    if let template {
      scope.body = rendered
      rendered = try render(template, scope)[...]
    }
    do throws(MappingFailure) {
      for header in overrides.responseHeaders {
        try mapped.override(header: bytes(header.name), with: header.values.map(bytes), .methodResponse)
      }
    } catch { throw GatewayError(error, inRequest: false) }
    var result: [MessageField] = []
    result.reserveCapacity(mapped.headers.count + 5)
    for header in mapped.headers {
      if let field = IntegrationHeaders.response(header, integration.kind, remaps: stage.remapsHeaders) { result.append(field) }
    }
    if !result.contains(where: { $0.isNamed(Invocation.typeField) }) {
      result.append(MessageField(name: Invocation.typeField, value: type ?? TemplateTable.defaultType))
    }
    // What is no status of a final response does not override one.
    let overridden = overrides.responseStatus.flatMap { (200...599).contains($0) ? $0 : nil }
    return StageAnswer(status: overridden ?? response.status, fields: result, body: rendered)
  }

  static let typeField = Array("Content-Type".utf8)[...]

  // MARK: HTTP APIs

  func change(
    _ status: Int, _ fields: [MessageField], _ body: ArraySlice<UInt8>, _ changes: ChangeMap?
  ) throws(GatewayError) -> StageAnswer {
    var kept = fields.filter { !FieldName.isOfConnection($0.name) }
    applyCORS(to: &kept)
    guard let changes else { return StageAnswer(status: status, fields: kept, body: body) }
    let scope = AnsweredInvocation(request: self, fields: fields, body: body)
    let made: [MessageChange]
    do throws(MappingFailure) { made = try changes.apply(scope) } catch { throw GatewayError(error, inRequest: false) }
    var changed = status
    for case .overwriteStatus(let status) in made { changed = status }
    if changed < 200 { throw .invalidMappedStatus }
    return StageAnswer(status: changed, fields: made.headers(kept), body: body)
  }

  // MARK: what every response has

  func named(_ answer: StageAnswer) -> StageAnswer {
    var answer = answer
    applyCORS(to: &answer.fields)
    name(&answer.fields, nil)
    return answer
  }

  func name(_ fields: inout [MessageField], _ kind: IntegrationKind?) {
    if origin.isNamedByEngine { return }
    fields = AnswerFields.adding(identifiers, kind, to: consume fields, in: stage)
  }
}
