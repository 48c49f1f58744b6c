// The event of a Lambda proxy integration in payload formats 1.0 and 2.0 (API Gateway developer guide, "Input format of a Lambda function
// for proxy integration" and "Payload format version"; details follow events recorded from AWS).
import Runtime
import VTL
import VTL

/// Builds the event for one request.
struct ProxyEvent {
  private let invocation: Invocation
  private let plan: FunctionPlan
  private let request: ProxyRequest

  /// - Parameter changes: the result of an HTTP API's parameter mapping.
  init(_ invocation: Invocation, _ plan: FunctionPlan, changes: [MessageChange]) {
    self.invocation = invocation
    self.plan = plan
    request = ProxyRequest(invocation, plan.format, changes: changes)
  }

  /// The event as JSON.
  func serialized() -> [UInt8] {
    var json = EventWriter(capacity: 1536 + 3 * invocation.text.head.count + (request.body?.count ?? 0))
    if plan.format == .version2 { writeVersion2(&json) } else { writeVersion1(&json) }
    json.raw(request.isBase64Encoded ? #","isBase64Encoded":true}"# : #","isBase64Encoded":false}"#)
    return json.bytes
  }

  // MARK: format 1.0, in which absent maps are null

  private func writeVersion1(_ json: inout EventWriter) {
    let isREST = plan.format == .rest
    let headers = FieldGroups(request.headers, ignoringCase: isREST)
    let query = FieldGroups(request.query)
    json.string(isREST ? #"{"resource":"# : #"{"version":"1.0","resource":"#, resource)
    json.string(#","path":"#, isREST ? restPath : request.mappedPath ?? invocation.text.path)
    json.string(#","httpMethod":"#, invocation.text.method)
    json.map(#","headers":"#, headers, .last)
    json.map(#","multiValueHeaders":"#, headers, .list)
    json.map(#","queryStringParameters":"#, query, .last)
    json.map(#","multiValueQueryStringParameters":"#, query, .list)
    json.map(#","pathParameters":"#, FieldGroups(invocation.pathParameters), .last)
    json.map(#","stageVariables":"#, invocation.stage.variableGroups, .last)
    writeVersion1Context(&json, isREST: isREST)
    json.string(#","body":"#, request.body)
  }

  private func writeVersion1Context(_ json: inout EventWriter, isREST: Bool) {
    writeCommonContext(&json)
    json.string(#","extendedRequestId":"#, invocation.identifiers.extended)
    json.string(#","httpMethod":"#, invocation.text.method)
    json.string(#","path":"#, isREST ? invocation.text.path : stagePath)
    json.time(#","protocol":"HTTP/1.1","requestTime":"#, invocation.origin.time)
    json.number(#","requestTimeEpoch":"#, epochMilliseconds)
    json.string(#","resourcePath":"#, resource)
    if isREST {
      json.string(#","resourceId":"#, invocation.operation?.resourceID[...])
      json.string(#","deploymentId":"#, text: invocation.stage.identity.deploymentID)
      if let name = plan.operationName { json.string(#","operationName":"#, text: name) }
      if let isCanary = invocation.stage.isCanary { json.value(#","isCanaryRequest":"#, .bool(isCanary)) }
    } else {
      json.string(#","resourceId":"#, text: routeKey)
    }
    let principal = invocation.principal
    if let identity = principal.identity { writeAuthorizer(identity.eventV1, or: identity.authorizer, to: &json) }
    writeCaller(principal, to: &json)
    if !isREST { json.raw(#","cognitoAmr":null"#) }
    json.value(#","user":"#, principal.context(.identityUser))
    json.value(#","userArn":"#, principal.context(.identityUserArn))
    json.string(#","sourceIp":"#, text: invocation.origin.client)
    json.string(#","userAgent":"#, isREST ? userAgent : userAgent ?? [])
    if isREST, let key = invocation.apiKey { json.string(#","apiKey":"#, key) }
    if let name = principal.apiKeyName { json.string(#","apiKeyId":"#, text: name) }
    if principal.certificate != nil { json.value(#","clientCert":"#, invocation.context(.identityClientCert)) }
    json.raw("}}")
  }

  /// Opens `identity` and writes what a signature has established.
  private func writeCaller(_ principal: Principal, to json: inout EventWriter) {
    guard !(principal.identity?.attributes.isEmpty ?? true) else {
      json.raw(#","identity":{"accessKey":null,"accountId":null,"caller":null,"cognitoAuthenticationProvider":null"#)
      return json.raw(#","cognitoAuthenticationType":null,"cognitoIdentityId":null,"cognitoIdentityPoolId":null,"principalOrgId":null"#)
    }
    json.value(#","identity":{"accessKey":"#, principal.context(.identityAccessKey))
    json.value(#","accountId":"#, principal.context(.identityAccountId))
    json.value(#","caller":"#, principal.context(.identityCaller))
    json.value(#","cognitoAuthenticationProvider":"#, principal.context(.identityCognitoAuthenticationProvider))
    json.value(#","cognitoAuthenticationType":"#, principal.context(.identityCognitoAuthenticationType))
    json.value(#","cognitoIdentityId":"#, principal.context(.identityCognitoIdentityId))
    json.value(#","cognitoIdentityPoolId":"#, principal.context(.identityCognitoIdentityPoolId))
    json.value(#","principalOrgId":"#, principal.context(.identityPrincipalOrgId))
    if let id = principal.identity?.attributes[.identityVpcId] { json.string(#","vpcId":"#, text: id) }
    if let id = principal.identity?.attributes[.identityVpceId] { json.string(#","vpceId":"#, text: id) }
  }

  private func writeAuthorizer(_ serialized: [UInt8]?, or value: ContextValue, to json: inout EventWriter) {
    if let serialized { return json.serialized(#","authorizer":"#, serialized) }
    if case .members = value { json.value(#","authorizer":"#, value) }
  }

  // MARK: format 2.0, in which absent members are left out

  private func writeVersion2(_ json: inout EventWriter) {
    let path = stagePath
    json.string(#"{"version":"2.0","routeKey":"#, text: routeKey)
    json.string(#","rawPath":"#, isURL ? invocation.path : path)
    json.string(#","rawQueryString":"#, request.rawQuery)
    var headers = request.headers
    if headers.place(of: "cookie") != nil {
      let cookies = headers.filter { $0.isNamed("cookie") }.flatMap { $0.value.split(separator: UInt8(ascii: ";")) }
      json.strings(#","cookies":"#, cookies.map(ASCII.trimmed).filter { !$0.isEmpty })
      if !isURL { headers.removeAll { $0.isNamed("cookie") } }
    }
    json.map(#","headers":"#, FieldGroups(headers), .joined)
    if !request.query.isEmpty { json.map(#","queryStringParameters":"#, FieldGroups(request.query), .joined) }
    if !invocation.pathParameters.isEmpty { json.map(#","pathParameters":"#, FieldGroups(invocation.pathParameters), .last) }
    if !invocation.stage.variableGroups.isEmpty { json.map(#","stageVariables":"#, invocation.stage.variableGroups, .last) }
    writeCommonContext(&json)
    writeAuthorizer(invocation.principal.identity?.eventV2, or: .absent, to: &json)
    if invocation.principal.certificate != nil {
      json.value(#","authentication":{"clientCert":"#, invocation.context(.identityClientCert))
      json.raw("}")
    }
    json.string(#","http":{"method":"#, invocation.text.method)
    json.string(#","path":"#, path)
    json.string(#","protocol":"HTTP/1.1","sourceIp":"#, text: invocation.origin.client)
    json.string(#","userAgent":"#, userAgent ?? [])
    json.string(#"},"routeKey":"#, text: routeKey)
    json.time(#","time":"#, invocation.origin.time)
    json.number(#","timeEpoch":"#, epochMilliseconds)
    json.raw("}")
    if let body = request.body { json.string(#","body":"#, body) }
  }

  // MARK: values

  /// Opens `requestContext` and writes the members that all formats have.
  private func writeCommonContext(_ json: inout EventWriter) {
    let domain = invocation.domainName
    let caller: String? = isURL ? invocation.principal.identity?.attributes[.identityAccountId] ?? "anonymous" : nil
    json.string(#","requestContext":{"accountId":"#, text: caller ?? invocation.stage.identity.accountID)
    json.string(#","apiId":"#, invocation.stage.apiID[...])
    json.string(#","domainName":"#, domain)
    json.string(#","domainPrefix":"#, domain.prefix { $0 != UInt8(ascii: ".") })
    json.string(#","requestId":"#, plan.format == .rest || isURL ? invocation.identifiers.request : invocation.identifiers.extended)
    json.string(#","stage":"#, invocation.stage.stageName[...])
  }

  private var isURL: Bool { invocation.stage.isFunctionURL }
  private var routeKey: String { invocation.operation?.name ?? "" }
  private var userAgent: ArraySlice<UInt8>? { invocation.field("user-agent") }
  private var epochMilliseconds: UInt64 { UInt64(invocation.origin.time.nanoseconds / 1_000_000) }

  /// The route's path template, or `$default`.
  private var resource: ArraySlice<UInt8> {
    guard let path = invocation.operation?.resourcePath, !path.isEmpty else { return Array(routeKey.utf8)[...] }
    return path[...]
  }

  /// A REST API's path is still encoded. It has a custom domain's base path but no stage, and starts with exactly one slash.
  private var restPath: ArraySlice<UInt8> {
    var path = invocation.path
    while path.dropFirst().first == UInt8(ascii: "/") { path.removeFirst() }
    guard let base = invocation.basePath, !base.isEmpty else { return path }
    return invocation.text.path.dropFirst().elementsEqual(base) ? invocation.text.path : [UInt8(ascii: "/")] + base + path
  }

  /// An HTTP API's path is decoded. It has the stage, unless that is `$default`, but not a custom domain's base path.
  private var stagePath: ArraySlice<UInt8> {
    if let mapped = request.mappedPath { return PercentEncoding.decoded(mapped) }
    let (stage, path) = (invocation.stage.stageName[...], PercentEncoding.decoded(invocation.path))
    return ASCII.equals(stage, "$default") ? path : [UInt8(ascii: "/")] + stage + path
  }
}
