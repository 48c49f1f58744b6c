// Owns the values of `$context` for a request to a stage (API Gateway developer guide, "Variables for data transformations for REST APIs",
// "Logging variables for HTTP APIs"), and the identifiers by which a gateway names a request.
import APIModel
import Proxy
import Runtime
import VTL

extension RequestOrigin {
  static let requestIDBytes: Int = 36
  static let extendedIDBytes: Int = 16
  static let traceIDBytes: Int = 40

  /// The names of the request, which share one text.
  var identifiers: RequestIdentifiers {
    let text = withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 92) { text in
      RequestOrigin.putRequestID(id, text.extracting(0..<36))
      RequestOrigin.putExtendedID(of: id, text.extracting(36..<52))
      RequestOrigin.putTraceID(trace, of: id, at: time, text.extracting(52..<92))
      return Array(UnsafeBufferPointer(text))
    }
    let extended = isNamedByEngine ? text[..<36].filter { $0 != UInt8(ascii: "-") }[...] : text[36..<52]
    return RequestIdentifiers(request: text[..<36], extended: extended, trace: text[52...])
  }

  static func isUUID(_ text: ArraySlice<UInt8>) -> Bool {
    text.count == 36
      && text.enumerated().allSatisfy { place, byte in
        [8, 13, 18, 23].contains(place) ? byte == UInt8(ascii: "-") : "0123456789abcdef".utf8.contains(ASCII.lowercased(byte))
      }
  }

  /// X-Amzn-Trace-Id of a request that is traced here: what the backend records belongs to this span.
  static func traced(_ root: ArraySlice<UInt8>, in span: UInt64) -> ArraySlice<UInt8> {
    var rest = Array(";Parent=0000000000000000;Sampled=1".utf8)
    rest.withUnsafeMutableBufferPointer { put(span, 16, $0, 8) }
    return root + rest
  }

  /// `$context.requestId`: the request's id as a UUID.
  static func putRequestID(_ id: (UInt64, UInt64), _ text: UnsafeMutableBufferPointer<UInt8>) {
    text.initialize(repeating: UInt8(ascii: "-"))
    RequestOrigin.put(id.0 >> 32, 8, text, 0)
    RequestOrigin.put(id.0 >> 16, 4, text, 9)
    RequestOrigin.put(id.0, 4, text, 14)
    RequestOrigin.put(id.1 >> 48, 4, text, 19)
    RequestOrigin.put(id.1, 12, text, 24)
  }

  /// `$context.extendedRequestId`: 15 digits of Base64 and an equals sign, as the service has them.
  /// - Parameter text: of 16 bytes.
  public static func putExtendedID(of id: (UInt64, UInt64), _ text: UnsafeMutableBufferPointer<UInt8>) {
    var (word, rest) = (id.0 ^ (id.1 << 17 | id.1 >> 47), id.1)
    for place in 0..<15 {
      text[place] = Base64Text.alphabet[Int(word & 63)]
      word = word >> 6 | rest << 58
      rest >>= 6
    }
    text[15] = UInt8(ascii: "=")
  }

  /// X-Amzn-Trace-Id (AWS X-Ray developer guide, "Tracing header"): the time in seconds, and 96 bits. A trace that others know by its 128
  /// bits is named by these.
  static func putTraceID(_ trace: (UInt64, UInt64), of id: (UInt64, UInt64), at time: WallTime, _ text: UnsafeMutableBufferPointer<UInt8>) {
    text.initialize(repeating: UInt8(ascii: "-"))
    text.baseAddress!.update(from: StaticString("Root=1").utf8Start, count: 6)
    RequestOrigin.put(trace == id ? time.secondsSinceEpoch : trace.0 >> 32, 8, text, 7)
    RequestOrigin.put(trace.0, 8, text, 16)
    RequestOrigin.put(trace.1, 16, text, 24)
  }

  /// The last hexadecimal digits of a number.
  // SAFETY: the callers above have room for what they ask for.
  @inline(__always)
  private static func put(_ value: UInt64, _ digits: Int, _ text: UnsafeMutableBufferPointer<UInt8>, _ start: Int) {
    for digit in 0..<digits {
      let nibble = value &>> UInt64(truncatingIfNeeded: 4 &* (digits &- 1 &- digit)) & 15
      text[start &+ digit] = StaticString("0123456789abcdef").utf8Start[Int(nibble)]
    }
  }
}

extension Invocation {
  /// The host that the request is for, without its port.
  var domainName: ArraySlice<UInt8> {
    let host = text.host
    if host.first == UInt8(ascii: "[") { return host.firstIndex(of: UInt8(ascii: "]")).map { host[...$0] } ?? host }
    return host.prefix { $0 != UInt8(ascii: ":") }
  }

  public func context(_ key: ContextKey) -> ContextValue { socket?.context(key, of: self) ?? requestContext(key) }

  private func requestContext(_ key: ContextKey) -> ContextValue {
    switch key {
    case .path: .text(text.path)
    case .accountId: .text(stage.identity.accountID)
    case .apiId: .text(stage.apiID[...])
    case .domainName: .text(domainName)
    case .domainPrefix: .text(domainName.prefix { $0 != UInt8(ascii: ".") })
    case .deploymentId: .text(stage.identity.deploymentID)
    case .extendedRequestId: .text(identifiers.extended)
    case .httpMethod: .text(text.method)
    case .identitySourceIp: .text(origin.client)
    case .identityUserAgent: field("User-Agent").map { .text($0) } ?? .absent
    case .identityApiKey: stage.kind == .rest ? apiKey.map { .text($0) } ?? .absent : .absent
    case .isCanaryRequest: stage.isCanary.map { .bool($0) } ?? .absent
    case .protocolVersion: .text("HTTP/1.1")
    // Of HTTP APIs the two are one.
    case .requestId: .text(stage.kind == .rest ? identifiers.request : identifiers.extended)
    case .requestTime: .text(origin.time.commonLog)
    case .requestTimeEpoch: .integer(Int64(origin.time.nanoseconds / 1_000_000))
    case .resourceId: stage.kind == .rest ? operation.map { .text($0.resourceID[...]) } ?? .absent : .absent
    case .resourcePath: stage.kind == .rest ? operation.map { .text($0.resourcePath[...]) } ?? .absent : .absent
    case .routeKey: stage.kind == .http ? operation.map { .text($0.name) } ?? .absent : .absent
    case .stage: .text(stage.stageName[...])
    case .awsEndpointRequestId:
      operation?.integration?.kind == .service ? backendField(Invocation.endpointIDs).map { .text($0) } ?? .absent : .absent
    case .authorizer, .identityAccessKey, .identityAccountId, .identityApiKeyId, .identityCaller, .identityClientCert,
      .identityCognitoAuthenticationProvider, .identityCognitoAuthenticationType, .identityCognitoIdentityId,
      .identityCognitoIdentityPoolId, .identityPrincipalOrgId, .identityUser, .identityUserArn, .identityVpcId, .identityVpceId:
      principal.context(key)
    case .wafResponseCode, .webaclArn: origin.firewall?.value(of: key) ?? .absent
    // Of WebSocket messages and errors, which no request has here.
    case .connectedAt, .connectionId, .errorMessage, .errorMessageString, .errorResponseType, .errorValidationErrorString, .eventType,
      .messageId:
      .absent
    }
  }

  /// The value of the request's API key, from where the API takes it.
  var apiKey: ArraySlice<UInt8>? {
    operation?.access.takesKeyFromAuthorizer ?? false ? principal.identity?.usageKey?[...] : field("X-API-Key")
  }

  /// The value as a parameter mapping takes it.
  public func context(_ variable: ContextVariable) -> ArraySlice<UInt8>? {
    if let reason = error?.authorizerError, variable.name == "authorizer.error" || variable.name == "authorize.error" {
      return ArraySlice(reason.utf8)
    }
    return variable.key.map { text(of: $0) } ?? origin.firewall?.text(named: variable.name) ?? principal.context(nested: variable.name).text
  }

  /// The same of one that templates know.
  func text(of key: ContextKey) -> ArraySlice<UInt8>? { context(key).text }
}
