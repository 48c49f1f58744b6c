// Builds the plans of an API of plain routes. They give its requests a `$context`, for logs, authorizers and header rules.
import APIModel
import AWSWire
import Runtime

extension StagePlan {
  /// The only stage of an API of plain routes.
  ///
  /// - Parameter operations: one for each entry of the routes.
  convenience init(
    plainRoutes routes: RouteTable, operations: [OperationPlan], identity: StageIdentity, restrictions: StageRestrictions,
    accessLog: String?, payloadBytesMax: Int
  ) {
    guard let responses = try? GatewayResponses([]) else { preconditionFailure("the default gateway responses do not compile") }
    var unmatchedAccess: AccessRules = AccessRules()
    restrictions.apply(to: &unmatchedAccess, .unmatched)
    self.init(
      kind: .http, identity: identity, variables: [:], operations: operations, routes: routes, backends: [], responses: responses,
      binaryTypes: BinaryMediaTypes([]), cors: nil, remapsHeaders: true, payloadBytesMax: payloadBytesMax, compressionBytesMin: nil,
      isCanary: nil, accessLog: accessLog.flatMap { try? AccessLogFormat($0, .http) }, execution: nil, unmatchedAccess: unmatchedAccess,
      restrictions: restrictions)
  }
}

extension OperationPlan {
  /// One entry of a plain route.
  ///
  /// - Parameter function: nil unless the entry calls a function.
  convenience init(plainRoute key: RouteKey, function: IntegrationPlan?, admission: AdmissionRules, access: AccessRules) {
    self.init(
      name: key.text, summary: RouteSummary(name: key.text, integration: "", unavailableReason: nil),
      resourcePath: key.isDefault ? "" : String(key.text.drop { $0 != "/" }), resourceID: "", validator: nil, integration: function,
      admission: admission,
      isDetailed: nil, execution: nil, caching: nil, backendCaching: nil, access: access)
  }
}

extension IntegrationPlan {
  /// Calls a function with payload format 2.0, as an HTTP API does.
  ///
  /// - Parameter name: the function's name or ARN.
  convenience init(function name: String, timeoutNanoseconds: UInt64?, _ functions: FunctionResolver) throws(FunctionLookupError) {
    guard let reference = FunctionURI(name)?.reference else {
      throw FunctionLookupError("\"\(Shown.text(name))\" is not a valid function; write a function's name or its ARN")
    }
    let function: FunctionPlan = FunctionPlan(
      reference: reference, invoker: try functions.resolve(reference).get(), format: .version2, mode: .buffered, operationName: nil)
    guard let parameters = try? ParameterMap([], .integrationRequest(.serviceProxy), selectors: BodyPaths()),
      let changes = try? ChangeMap([], .request, selectors: BodyPaths())
    else { preconditionFailure("an empty mapping does not compile") }
    let timeout: UInt64 = timeoutNanoseconds ?? UInt64(APIDefinition.defaultTimeoutMilliseconds(.http)) * 1_000_000
    self.init(
      kind: .serviceProxy, isMapped: false, method: "POST", uri: nil, target: nil, function: function, timeout: max(timeout, 1_000_000),
      isStreamed: false, parameters: parameters, changes: changes, templates: TemplateTable([]), rendered: [], passthrough: .whenNoMatch,
      contentHandling: nil, selector: nil, responses: [], responseChanges: [])
  }
}
