// One Lambda call of a function that runs as a role at AWS. Without the relay, `Invoke` would reach the copy that was left at AWS.
import APIModel
import AWSWire
import Catalog
import Config
import ControlPlane
import Foundation
import Functions
import Proxy
import Runtime

/// Runs a function of the caller's own stack here, and passes every other call on to Lambda with the caller's role.
struct InvokeRelay {
  static let stranger: ControlError = ControlError(
    403, "AccessDeniedException",
    "This endpoint takes only the token and the credentials of a function's role. Give a client with other keys its own endpoint.")
  private static let forwardedFields: Set<String> = ["x-amz-invocation-type", "x-amz-client-context", "x-amz-log-type", "content-type"]
  private static let timeout: Duration = .seconds(910)

  let aws: FunctionAWS
  let request: LocalRequest
  let reply: LocalReply

  func start() {
    do {
      let (subject, served): (RoleSubject, FunctionAWS.Settings) = (try caller(), try aws.current())
      let identity: CredentialProvider = try aws.sessions.provider(for: subject)
      let home: ExecuteAPISettings = served.configuration.executeAPI
      let region: String = ClaimedCredential(authorization: request.field("authorization"))?.region ?? home.region
      guard let target, (target.region ?? region) == home.region, (target.account ?? home.account) == home.account,
        let function = aws.sibling(of: subject, named: target.name), let registry = served.registry
      else { return forward(with: try served.directory.caller(of: "lambda", region: region, as: identity)) }
      // The functions of files have no versions, so every qualifier means the current code.
      let qualifier: String? = subject.deployer == nil ? nil : target.qualifier
      guard function.version(qualifier ?? CatalogFunction.latest) != nil else {
        throw ControlError(404, "ResourceNotFoundException", "Function not found: \(target)")
      }
      if request.field("x-amz-log-type") == "Tail", !aws.hasWarnedOfLogTail.withLock({ exchange(&$0, with: true) }) {
        served.warn("\(subject.function) invokes \(target.name) with LogType Tail, which has no effect; responses have no LogResult")
      }
      try invoke(registry.handle(FunctionID(target.name, from: subject.id.origin), qualifier: qualifier), qualifier: qualifier)
    } catch { reply.send((error as? ControlError ?? ControlError(403, "AccessDeniedException", "\(error)")).lambdaResponse) }
  }

  private func caller() throws -> RoleSubject {
    let signed: SignedRequest = SignedRequest(
      method: request.method, path: request.path, query: request.query, fields: request.fields, body: request.body)
    let issued: IssuedSessions = aws.sessions.issued
    let keyID: String? = try? SignatureV4().verify(signed, for: "lambda", at: SystemTime().wall()) { issued[$0]?.credentials.secret }
    guard let keyID, let session = issued[keyID] else { throw InvokeRelay.stranger }
    return session.subject
  }

  /// Nil unless the call invokes a function.
  private var target: FunctionReference? {
    func decoded(_ text: Substring) -> String { String(text).removingPercentEncoding ?? "" }
    let path: [Substring] = request.path.split(separator: "/")
    guard request.method == "POST", path.count == 4, path[1] == "functions", path[3].hasSuffix("invocations") || path[3] == "invoke-async",
      var reference = FunctionReference(decoded(path[2]))
    else { return nil }
    for pair in request.query.split(separator: "&") where pair.hasPrefix("Qualifier=") {
      reference.qualifier = decoded(pair.trimmingPrefix("Qualifier="))
    }
    return reference
  }

  private func invoke(_ function: FunctionHandle, qualifier: String?) throws {
    guard request.path.hasSuffix("/invocations") else {
      throw ControlError(400, "InvalidParameterValueException", "A function on this node can be called only with Invoke.")
    }
    let type: String? = request.field("x-amz-invocation-type")
    if type == "DryRun" { return reply.send(LocalResponse(status: 204)) }
    var call: FunctionRequest = FunctionRequest(
      payload: try LambdaService.payload(request.body), mode: type == "Event" ? .event : .buffered)
    (call.qualifier, call.clientContext, call.traceID) = (
      qualifier, request.field("x-amz-client-context"), request.field("x-amzn-trace-id")
    )
    call.tenantID = request.field("x-amz-tenant-id")
    // As on Lambda, the function runs on if its caller stops waiting.
    function.invoke(call) { [respond = reply.sender] event in
      do throws(ControlError) {
        respond(try LambdaService.response(to: event, version: CatalogFunction.latest, hidesReason: true))
      } catch { respond(error.lambdaResponse) }
    }
  }

  private func forward(with lambda: ServiceCaller) {
    let call: ServiceCaller.Request = ServiceCaller.Request(
      method: request.method, path: request.path, query: request.query,
      fields: request.fields.filter { InvokeRelay.forwardedFields.contains($0.name.lowercased()) }, body: request.body,
      timeout: InvokeRelay.timeout)
    lambda.send(call) { [respond = reply.sender] outcome in
      switch outcome {
      case .success(let response):
        let fields: [(name: String, value: String)] = response.fields.filter { $0.name.hasPrefix("x-amz") || $0.name == "content-type" }
        respond(LocalResponse(status: response.status, fields: fields, body: response.body))
      case .failure(let failure):
        let error: ControlError? = failure.response.map { ControlError($0.status, $0.code, $0.message) }
        respond((error ?? ControlError(502, "ServiceException", failure.description)).lambdaResponse)
      }
    }
  }
}

extension ControlError {
  var lambdaResponse: LocalResponse { response(ServiceName.lambda.errorStyle, requestID: ControlCall.randomUUID()) }
}
