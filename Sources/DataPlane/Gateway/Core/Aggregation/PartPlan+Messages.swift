// Makes the request of an aggregate's part, and reads its response.
import AWSWire
import Runtime
import VTL

/// The JSON that a part contributes.
struct PartResult {
  let json: ArraySlice<UInt8>
  /// Nil if it has not been parsed, as after a cache hit.
  var document: JSONDocument?
  /// False if the backend has forbidden shared caches to store its response.
  var isCacheable: Bool = true
}

extension PartPlan {
  static let responseBytesMax: Int = 10 << 20
  private static let accept: MessageField = MessageField("Accept", "application/json")
  private static let null: ArraySlice<UInt8> = Array("null".utf8)[...]

  /// A header whose value is missing is left out. No header of the client is passed on unless a placeholder names it.
  func request(_ values: PlaceholderValues) throws(PartFailure) -> BackendRequest {
    var fields: [MessageField] = []
    for (name, value) in headers {
      if let text = value.plain(values) { fields.append(MessageField(name: name, value: FieldText.safe(text[...])[...])) }
    }
    if fields.value("Accept") == nil { fields.append(PartPlan.accept) }
    var content: [UInt8] = []
    if let body {
      let isForm: Bool = fields.value("Content-Type")?.starts(with: ServiceMessage.formType) ?? false
      content = try isForm ? body.form(values) : body.json(values)
      if fields.value("Content-Type") == nil { fields.append(MessageField(name: Invocation.typeField, value: TemplateTable.defaultType)) }
    }
    var parameters: [MessageField] = []
    for (name, value) in query {
      if let text = try value.parameter(values) { parameters.append(MessageField(name: name, value: text[...])) }
    }
    var message = ServiceMessage(method: method, path: try path.path(values), fields: fields, body: content[...])
    switch backend {
    case .upstream:
      message.query = QueryText.write(parameters)
      return message.request(host: values.invocation.text.host)
    case .function(let plan):
      var call = FunctionRequest(
        payload: body == nil ? ProxyEvent(values.invocation, plan, changes: []).serialized() : content, mode: .buffered)
      call.tenantID = fields.value("X-Amz-Tenant-Id").map { String(decoding: $0, as: UTF8.self) }
      call.qualifier = plan.reference.qualifier
      call.traceID = String(decoding: values.invocation.identifiers.trace, as: UTF8.self)
      return BackendRequest(head: [], body: call.payload[...], function: call)
    case .service(let plan, let action):
      message.path = ServiceLocation.encoded(message.path[...], isS3: plan.service.isS3)
      do throws(ServiceRequestError) { try message.encode(for: plan, action: action, parameters: parameters, values: []) } catch {
        throw .unavailable
      }
      return message.request(host: plan.authority[...])
    }
  }

  func result(_ response: StageAnswer) throws(PartFailure) -> PartResult {
    var response: StageAnswer = response
    if case .function = backend {
      if InvokeResponse.isFunctionError(response.fields) { throw .unavailable }
      if sendsEvent { response = try PartPlan.proxyResponse(response.body) }
    }
    guard (200..<300).contains(response.status) else { throw .status(response.status) }
    var body: ArraySlice<UInt8> = response.body
    if !body.isEmpty, let codings = response.fields.value("Content-Encoding") {
      guard let decoded = try? Decompressor.decoded(body, codings: codings, bytesMax: PartPlan.responseBytesMax) else { throw .notJSON }
      body = decoded
    }
    let json: ArraySlice<UInt8> = body.isEmpty ? PartPlan.null : ASCII.trimmed(body)
    guard let document = try? JSONDocument(strict: Array(json)) else { throw .notJSON }
    let isCacheable: Bool = !response.fields.contains(where: PartPlan.forbidsCaching)
    guard let select else { return PartResult(json: json, document: document, isCacheable: isCacheable) }
    guard let selected = try? select.read(document) else { throw .notJSON }
    return PartResult(json: selected.json[...], isCacheable: isCacheable)
  }

  private static func proxyResponse(_ payload: ArraySlice<UInt8>) throws(PartFailure) -> StageAnswer {
    guard let result = try? ProxyResult(payload, .version2),
      let body = result.isBase64Encoded ? Base64Text.decode(result.body)?[...] : result.body
    else { throw .notJSON }
    return StageAnswer(status: result.status, fields: result.headers, body: body)
  }

  private static func forbidsCaching(_ field: MessageField) -> Bool {
    field.isNamed("Set-Cookie")
      || field.isNamed("Cache-Control")
        && field.value.split(separator: UInt8(ascii: ",")).contains { directive in
          let name: ArraySlice<UInt8> = ASCII.trimmed(directive).prefix { $0 != UInt8(ascii: "=") }.map(ASCII.lowercased)[...]
          return ASCII.equals(name, "private") || ASCII.equals(name, "no-store")
        }
  }
}
