// Maps a client's request to the call of a function.
import AWSWire
import Runtime
import VTL

extension Invocation {
  /// - Parameters:
  ///   - body: the request's body, after any mapping template.
  ///   - mapped: the result of a REST API's parameter mapping. Proxy integrations take only the tenant id from it, as at AWS.
  ///   - changes: the result of an HTTP API's parameter mapping.
  func functionRequest(
    _ integration: IntegrationPlan, body: ArraySlice<UInt8>, mapped: MappedParameters = MappedParameters(), changes: [MessageChange] = []
  ) throws(GatewayError) -> BackendRequest {
    guard let plan = integration.function else {
      throw integrationFailed(GatewayError(.default5XX, status: 500), "the stage variables do not give a valid function name")
    }
    // A REST API sends the integration's method to Lambda, which accepts only POST.
    if stage.kind == .rest && !ASCII.equals(integration.method?[...] ?? text.method, "POST") {
      throw integrationFailed(GatewayError(.integrationFailure, status: 500), "the httpMethod of a Lambda integration must be POST")
    }
    let payload =
      plan.format == .custom ? try customEvent(body) : socket?.functionEvent(self) ?? ProxyEvent(self, plan, changes: changes).serialized()
    var call = FunctionRequest(payload: payload, mode: plan.mode)
    call.qualifier = plan.reference.qualifier
    call.traceID = String(decoding: identifiers.trace, as: UTF8.self)
    if stage.isFunctionURL { call.requestID = String(decoding: identifiers.request, as: UTF8.self) }
    call.tenantID = mapped.headers.value("X-Amz-Tenant-Id").map { String(decoding: $0, as: UTF8.self) }
    if plan.format == .custom { try apply(mapped, to: &call, plan) }
    return BackendRequest(head: [], body: payload[...], function: call)
  }

  /// Records why the integration failed, for `$context.integration.error` and the execution log.
  func integrationFailed(_ error: GatewayError, _ reason: String) -> GatewayError {
    integrationError = reason
    return error
  }

  /// Lambda reads an empty payload as an empty object, and refuses one that is not JSON.
  private func customEvent(_ body: ArraySlice<UInt8>) throws(GatewayError) -> [UInt8] {
    if ASCII.trimmed(body).isEmpty { return Array("{}".utf8) }
    let payload = Array(body)
    do throws(JSONDocumentError) { _ = try JSONDocument(strict: payload, limits: ProxyResult.jsonLimits) } catch {
      let message = "Could not parse request body into json: \(error)"
      throw integrationFailed(GatewayError(.default4XX, message: message, status: 400), message)
    }
    return payload
  }

  /// Applies the mapped parameters that Lambda's Invoke API knows.
  private func apply(_ mapped: MappedParameters, to call: inout FunctionRequest, _ plan: FunctionPlan) throws(GatewayError) {
    if let type = mapped.headers.value("X-Amz-Invocation-Type"), !type.isEmpty {
      guard ASCII.equals(type, "Event") || ASCII.equals(type, "RequestResponse") else {
        throw integrationFailed(GatewayError(.apiConfigurationError), "X-Amz-Invocation-Type must be Event or RequestResponse")
      }
      call.mode = ASCII.equals(type, "Event") ? .event : .buffered
    }
    call.clientContext = mapped.headers.value("X-Amz-Client-Context").map { String(decoding: $0, as: UTF8.self) }
    guard let value = mapped.query.value("Qualifier"), !value.isEmpty else { return }
    guard let qualifier = FunctionReference("\(plan.reference.name):\(String(decoding: value, as: UTF8.self))")?.qualifier,
      qualifier.utf8.count == value.count
    else { throw integrationFailed(GatewayError(.apiConfigurationError), "the mapped Qualifier is not a valid version or alias") }
    call.qualifier = qualifier
  }
}
