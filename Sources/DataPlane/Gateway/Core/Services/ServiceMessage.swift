// Turns a mapped request into a call in its service's protocol: JSON, query or REST.
import AWSWire
import Runtime
import VTL

/// An unsigned request to an AWS service. The parts of aggregates use it for upstreams, too.
struct ServiceMessage {
  var method: ArraySlice<UInt8>
  var path: [UInt8]
  /// Encoded and sorted, as the signature needs it.
  var query: [UInt8] = []
  var fields: [MessageField]
  var body: ArraySlice<UInt8>
  var translation: QueryTranslation?

  static let post: ArraySlice<UInt8> = Array("POST".utf8)[...]
  private static let targetField: ArraySlice<UInt8> = Array("X-Amz-Target".utf8)[...]
  static let formType: ArraySlice<UInt8> = Array("application/x-www-form-urlencoded".utf8)[...]
  private static let emptyObject: ArraySlice<UInt8> = Array("{}".utf8)[...]

  /// Where the definition supplies an action's parameters, the client's body must neither replace them nor add more.
  /// - Parameter mapped: the names of the query parameters in the definition.
  mutating func dropBody(for plan: ServicePlan, action: ArraySlice<UInt8>?, mapped: [ArraySlice<UInt8>]) {
    guard !plan.service.isS3, fields.value("X-Amz-Target") == nil,
      plan.service.queryVersion != nil || action != nil && plan.service.json != nil
    else { return }
    if mapped.contains(where: { !ASCII.equals($0, "Action") && !ASCII.equals($0, "Version") }) { body = [] }
  }

  /// Chooses the protocol from what the integration has mapped, and rewrites the message for it.
  ///
  /// - Parameters:
  ///   - parameters: the decoded query parameters.
  ///   - values: what references have printed, if a template made the body. Nil if the body is the client's.
  mutating func encode(
    for plan: ServicePlan, action: ArraySlice<UInt8>?, parameters: [MessageField], values: [PrintedValue]?
  ) throws(ServiceRequestError) {
    let service: ServiceDescription = plan.service
    if service.isS3 { return query = ServiceMessage.canonical(parameters) }
    let first: UInt8? = body.first { !ASCII.isBlank($0) }
    let isJSON: Bool = first == UInt8(ascii: "{") || first == UInt8(ascii: "[")
    let isForm: Bool = !isJSON && (fields.value("Content-Type")?.starts(with: ServiceMessage.formType) ?? false)
    if fields.value("X-Amz-Target") != nil { return try encodeJSON(service, action: nil, values: values) }
    let namesAction: Bool = action != nil || parameters.value("Action") != nil
    if let version = service.queryVersion, namesAction || isForm || values != nil && !isJSON && first != nil,
      !(isJSON && service.json != nil && action != nil && parameters.isEmpty)
    {
      // Where the definition supplies parameters, the client's body must not supply more.
      if isJSON || values == nil && !(isForm && parameters.isEmpty) { body = [] }
      try encodeForm(action: action, version: version, parameters: parameters, values: values)
      if !plan.isAWS, fields.value("Accept")?.starts(with: "application/json".utf8) ?? false { translation = .fromXML }
    } else if let action, service.json != nil, parameters.isEmpty || first != nil && (values != nil || service.name != "ssm") {
      try encodeJSON(service, action: action, values: values)
    } else if let action, service.json != nil {
      try encodeParameters(plan, action: action, parameters: parameters)
    } else {
      if let values, isJSON || isForm { body = try isJSON ? escapedJSON(values) : ValueEscaping.form(Array(body), values: values)[...] }
      query = ServiceMessage.canonical((action.map { [MessageField(name: Array("Action".utf8)[...], value: $0)] } ?? []) + parameters)
      // A GET would be repeated after a lost connection, and an action need not be idempotent.
      if namesAction { method = ServiceMessage.post }
    }
  }

  private mutating func encodeJSON(
    _ service: ServiceDescription, action: ArraySlice<UInt8>?, values: [PrintedValue]?
  ) throws(ServiceRequestError) {
    method = ServiceMessage.post
    if let values { body = try escapedJSON(values) }
    if body.allSatisfy(ASCII.isBlank) { body = ServiceMessage.emptyObject }
    guard let json = service.json else { return }
    if let action { fields.append(MessageField(name: ServiceMessage.targetField, value: (json.targetPrefix.utf8 + [0x2E] + action)[...])) }
    setContentType(Array(json.contentType.utf8)[...])
  }

  private func escapedJSON(_ values: [PrintedValue]) throws(ServiceRequestError) -> ArraySlice<UInt8> {
    guard let escaped = ValueEscaping.json(Array(body), values: values) else {
      throw ServiceRequestError("the request template has printed a value outside a JSON string that is not one JSON value")
    }
    return escaped[...]
  }

  private mutating func encodeForm(
    action: ArraySlice<UInt8>?, version: String, parameters: [MessageField], values: [PrintedValue]?
  ) throws(ServiceRequestError) {
    if let values, !body.isEmpty { body = ValueEscaping.form(Array(body), values: values).drop(while: ASCII.isBlank) }
    let names: [ArraySlice<UInt8>] = body.split(separator: UInt8(ascii: "&")).map { PercentEncoding.decoded($0.prefix { $0 != 0x3D }) }
    func isGiven(_ name: StaticString) -> Bool { parameters.value(name) != nil || names.contains { ASCII.equals($0, name) } }
    var own: [MessageField] = []
    if let action {
      if values == nil, names.contains(where: { ASCII.equals($0, "Action") }) { throw ServiceRequestError("the body names an action") }
      if !isGiven("Action") { own.append(MessageField(name: Array("Action".utf8)[...], value: action)) }
    }
    if !isGiven("Version") { own.append(MessageField("Version", version)) }
    let written: [UInt8] = QueryText.write(own + parameters)
    body = (written + (written.isEmpty || body.isEmpty ? [] : [UInt8(ascii: "&")]) + body)[...]
    method = ServiceMessage.post
    setContentType(ServiceMessage.formType)
  }

  /// An action of a JSON service whose parameters are mapped to the query string.
  private mutating func encodeParameters(
    _ plan: ServicePlan, action: ArraySlice<UInt8>, parameters: [MessageField]
  ) throws(ServiceRequestError) {
    func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
    body = QueryTranslation.request(parameters.map { (text($0.name), text($0.value)) })[...]
    translation = .fromJSON(action: text(action))
    try encodeJSON(plan.service, action: action, values: nil)
  }

  mutating func setContentType(_ type: ArraySlice<UInt8>) {
    fields.removeAll { $0.isNamed("Content-Type") }
    fields.append(MessageField(name: Invocation.typeField, value: type))
  }

  private static func canonical(_ parameters: [MessageField]) -> [UInt8] {
    if parameters.isEmpty { return [] }
    let pairs: [(String, String)] = parameters.map { (PercentEncoding.encoded($0.name), PercentEncoding.encoded($0.value)) }
    return Array(pairs.sorted { $0 < $1 }.map { "\($0)=\($1)" }.joined(separator: "&").utf8)
  }

  /// - Parameter streamedBytes: the length of a body that is not in `body`.
  func request(host: ArraySlice<UInt8>, streamedBytes: Int? = nil) -> BackendRequest {
    let isRetrieval: Bool = ASCII.equals(method, "GET") || ASCII.equals(method, "HEAD")
    var head: TextBuffer = TextBuffer()
    head.append(method)
    head.append(0x20)
    head.append(path)
    if !query.isEmpty { head.append(UInt8(ascii: "?")) }
    head.append(query)
    head.append(" HTTP/1.1\r\nHost: ")
    head.append(host)
    head.append("\r\n")
    head.append(lines: fields)
    if !isRetrieval {
      head.append("Content-Length: ")
      head.append(decimal: UInt64(streamedBytes ?? body.count))
      head.append("\r\n")
    }
    head.append("\r\n")
    var request: BackendRequest = BackendRequest(head: head.bytes, body: isRetrieval ? [] : body)
    request.translation = translation
    return request
  }
}
