// Builds the HTTP request of Lambda's `Invoke` and `InvokeWithResponseStream`.
import Runtime

enum InvokeRequest {
  /// Lambda's limit for a synchronous call. The lower limit for `Event` calls is left to the service.
  static let payloadBytesMax: Int = 6 << 20
  /// Lambda's longest timeout, plus time for a cold start and the transfer.
  private static let timeout: Duration = .seconds(960)

  static func make(
    _ call: FunctionRequest, to function: FunctionReference, credentials: AWSCredentials, settings: AWSSettings, at now: WallTime
  ) throws(AWSFailure) -> ServiceRequest {
    let region: String = function.region ?? settings.region
    let endpoint: ServiceEndpoint = try settings.endpoint(of: "lambda", region: region)
    var target: FunctionReference = function
    if call.qualifier != nil { target.qualifier = nil }
    let name: String = AWSText.uriEncoded(target.description)
    let path: String =
      call.mode == .streamed ? "/2021-11-15/functions/\(name)/response-streaming-invocations" : "/2015-03-31/functions/\(name)/invocations"
    var request = ServiceRequest(endpoint: endpoint, method: "POST", path: endpoint.path(path), body: call.payload, timeout: timeout)
    if let qualifier = call.qualifier { request.query = "Qualifier=\(AWSText.uriEncoded(qualifier))" }
    request.fields = [("Content-Type", "application/json"), ("X-Amz-Invocation-Type", call.mode == .event ? "Event" : "RequestResponse")]
    if let tenant = call.tenantID, TenantID.isValid(tenant) { request.fields.append((TenantID.header, tenant)) }
    if let context = call.clientContext { request.fields.append(("X-Amz-Client-Context", context)) }
    request.sign(with: credentials, region: region, service: "lambda", at: now)
    // Proxies may change the trace id, so it is not signed. It can come from a client, so an unusable one is dropped.
    if let trace = call.traceID, ServiceRequest.isFieldValue(trace) { request.fields.append(("X-Amzn-Trace-Id", trace)) }
    return request
  }
}
