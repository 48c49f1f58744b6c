// Turns an error into the response that its API's clients expect: a REST API's, an HTTP API's or a plain route's.
import Proxy
import Runtime

extension Invocation {
  /// The response to an error. Every error of a request that has a context goes through here.
  public func failed(_ error: GatewayError) -> StageAnswer {
    self.error = error
    let response: GatewayAnswer
    switch stage.kind {
    case .rest: response = stage.responses.answer(error, accept: accept, self)
    case .http where stage.isFunctionURL: response = FunctionURLResponses.answer(to: error)
    case .http: response = stage.responses.declares(error.type) ? declaredAnswer(error) : HTTPAPIError(error).answer
    }
    let added = error.headers.filter { header in !response.fields.contains { $0.isNamed(header.name) } }
    let safe = added.map { MessageField(name: $0.name, value: FieldText.safe($0.value)[...]) }
    return named(StageAnswer(status: response.status, fields: response.fields + safe, body: response.body[...]))
  }

  /// The response of a route that a tolerant stage cannot serve. Gateway responses do not apply, so that the reason is always visible.
  func unavailable(_ reason: String) -> StageAnswer {
    (error, messageRead) = (GatewayError(.default5XX, message: reason, status: 501), reason)
    let body = JSONValue.object([JSONMember("message", .string(reason))]).serialized()
    return named(StageAnswer(status: 501, fields: [MessageField("Content-Type", "application/json")], body: body[...]))
  }

  /// An HTTP API's error by a gateway response of its document, which AWS knows for REST APIs only.
  private func declaredAnswer(_ error: GatewayError) -> GatewayAnswer {
    let own = HTTPAPIError(error)
    return stage.responses.answer(
      GatewayError(error.type, message: own.rawValue, validationErrors: error.validationErrors, status: own.status), accept: accept, self)
  }
}

extension GatewayError {
  /// What the engine's fault is called at an API's edge.
  init(_ fault: Fault) {
    switch fault {
    case .bodyTooLarge: self.init(.requestTooLarge)
    case .headTimeout, .bodyTimeout: self.init(.default4XX, message: "Request Timeout", status: 408)
    case .malformed, .targetTooLong, .fieldsTooLarge, .version, .coding, .expectation, .connectRefused, .misdirected:
      self.init(.default4XX, status: fault.status.code)
    case .onlyIfCached: self.init(.default5XX, message: "Gateway Timeout", status: 504)
    case .routeNotFound: self.init(.missingAuthenticationToken)
    case .throttled: self.init(GatewayResponseType.throttled)
    case .quotaExceeded: self.init(GatewayResponseType.quotaExceeded)
    case .keyRefused: self.init(.invalidAPIKey)
    case .connectTimeout, .firstByteTimeout, .idleTimeout, .requestTimeout, .pendingTimeout: self.init(.integrationTimeout)
    // What sheds load is this gateway, which API Gateway never does.
    case .overloaded, .retriesExhausted: self.init(.default5XX, message: "Service Unavailable", status: 503)
    case .upstreamUnreachable, .upstreamReset, .upstreamMalformed, .upstreamHeadTooLarge, .noHealthyEndpoint, .circuitOpen:
      self.init(.integrationFailure, message: "Network error communicating with endpoint")
    case .draining, .internalError, .invalidBackend: self.init(.default5XX, status: 500)
    }
  }
}

extension HTTPAPIError {
  /// What an HTTP API says where a REST API would give this error.
  init(_ error: GatewayError) {
    switch error.isForbidden ? .accessDenied : error.type {
    case .missingAuthenticationToken, .resourceNotFound: self = .notFound
    case .requestTooLarge: self = .requestTooLarge
    case .throttled, .quotaExceeded: self = .tooManyRequests
    case .unauthorized: self = .unauthorized
    case .accessDenied, .expiredToken, .invalidAPIKey, .invalidSignature, .wafFiltered: self = .forbidden
    case .badRequestBody, .badRequestParameters, .unsupportedMediaType, .default4XX: self = .badRequest
    // Recorded: 503 with nothing but the request's id, whatever kept the backend from answering.
    case .integrationFailure, .integrationTimeout: self = .serviceUnavailable
    case .default5XX where error.status == 503: self = .serviceUnavailable
    case .default5XX where error.status == 504: self = .gatewayTimeout
    case .apiConfigurationError, .authorizerConfigurationError, .authorizerFailure, .default5XX: self = .internalServerError
    }
  }
}
