// Describes a request to the policy engine: its method ARN and its condition keys.
import APIModel
import Auth
import Proxy
import Runtime

/// The part of that description which all requests to a stage share.
struct ResourceScope: Sendable {
  private typealias Bytes = UnsafeBufferPointer<UInt8>

  let resourcePolicy: PolicyDocument?
  let services: AccessServices
  /// The ARN up to the slash after the stage.
  private let prefix: [UInt8]
  /// In a WebSocket API only the handshake is authorized, and its ARN has a route key in place of a method and a path.
  private let connectARN: String?
  /// A function URL is authorized as a whole, by its function.
  private let functionURL: (arn: String, authType: String?)?

  init(_ site: RouteSite) { self.init(site.stage, services: site.services.access) }

  init(_ stage: StagePlan, services: AccessServices = AccessServices()) {
    (resourcePolicy, self.services) = (stage.restrictions.policy, services)
    prefix = Array("\(stage.identity.apiARN)/\(stage.identity.stage)/".utf8)
    functionURL = stage.functionURLARN.map { ($0, stage.functionURL?.authType) }
    connectARN = stage.webSocket == nil ? nil : String(decoding: prefix, as: UTF8.self) + WebSocketDefinition.connectKey
  }

  /// `arn:aws:execute-api:REGION:ACCOUNT:API/STAGE/METHOD/PATH`, with the path as it was sent.
  func arn(_ request: RoutedRequest) -> String { arn(method: request.method.typedBytes, path: request.path.typedBytes) }

  /// Evaluates the caller's policies together with the resource policy.
  func decide(
    _ request: RoutedRequest, action: String = PolicyRequest.invoke, caller: AccessDecision.Caller, identity: IAMIdentity? = nil
  ) -> AccessDecision {
    var readsHeaders: Bool = resourcePolicy?.readsHeaders == true || identity?.principal.readsHeaders == true
    if case .authorizer(let policy?) = caller, policy.readsHeaders { readsHeaders = true }
    let asked: PolicyRequest = PolicyRequest(
      action: action, resource: "", caller: identity, context: services.context(request.view, readsHeaders: readsHeaders))
    return decide(asked, method: request.method.typedBytes, path: request.path.typedBytes, caller: caller)
  }

  /// The same for `tidegate explain`.
  func decide(_ invocation: Invocation, caller: AccessDecision.Caller) -> AccessDecision {
    let origin: RequestOrigin = invocation.origin
    func header(_ name: String) -> String? {
      invocation.fields.last { $0.isNamed(Array(name.utf8)[...]) }.map { String(decoding: $0.value, as: UTF8.self) }
    }
    var context: PolicyContext = PolicyContext(now: origin.time)
    (context.sourceIP, context.isSecure) = (SocketAddress(host: origin.client, port: 0), origin.isSecure)
    (context.vpcEndpoint, context.vpc) = (origin.explained?.endpoint?.id, origin.explained?.endpoint?.vpc)
    (context.userAgent, context.referer) = (header("user-agent"), header("referer"))
    var asked: PolicyRequest = PolicyRequest(action: PolicyRequest.invoke, resource: "", context: context)
    if case .iam = caller { asked.caller = origin.explained?.identity }
    return invocation.text.method.withUnsafeBufferPointer { method in
      invocation.path.withUnsafeBufferPointer { decide(asked, method: method, path: $0, caller: caller) }
    }
  }

  /// A backend may read `/%61dmin`, `//admin` and `/admin;x` as `/admin`, and HEAD as GET, so a denial covers those too.
  private func decide(_ asked: PolicyRequest, method: Bytes, path: Bytes, caller: AccessDecision.Caller) -> AccessDecision {
    if let functionURL {
      var request: PolicyRequest = asked
      (request.action, request.resource, request.context.functionURLAuthType) = (FunctionURL.action, functionURL.arn, functionURL.authType)
      return AccessDecision(request, caller: caller, resourcePolicy: resourcePolicy)
    }
    func evaluate(_ method: Bytes, _ path: Bytes) -> AccessDecision {
      var request: PolicyRequest = asked
      request.resource = arn(method: method, path: path)
      return AccessDecision(request, caller: caller, resourcePolicy: resourcePolicy)
    }
    var decision: AccessDecision = evaluate(method, path)
    guard !decision.isExplicitDeny, let start = method.baseAddress else { return decision }
    let upper: Bytes = PathReadings.uppercased(method: ByteView(start, method.count)).typedBytes
    let (isHead, isByExclusion): (Bool, Bool) = (upper.elementsEqual("HEAD".utf8), decision.isAllowedByExclusion)
    guard isHead || upper.baseAddress != start || PathReadings.mayDiffer(path) else { return decision }
    let outcome: PathReadings.Outcome = PathReadings.search(path) { reading, hasParent in
      func refuses(_ method: Bytes, needsAllow: Bool) -> Bool {
        let other: AccessDecision = evaluate(method, reading)
        guard other.isExplicitDeny || needsAllow && !other.isAllowed else { return false }
        decision = other
        return true
      }
      // `/public/../admin` must not profit from a grant of `/public/*`, nor `/%61dmin` from a grant of all but `/admin`.
      return refuses(upper, needsAllow: hasParent || isByExclusion)
        || isHead && refuses(ByteView("GET").typedBytes, needsAllow: isByExclusion)
    }
    guard outcome == .tooMany else { return decision }
    var request: PolicyRequest = asked
    request.resource = arn(method: method, path: path)
    return AccessDecision(request, caller: caller, resourcePolicy: ResourceScope.denyingAll)
  }

  private static let denyingAll: PolicyDocument = {
    let statement: JSONValue = ["Effect": "Deny", "Principal": "*", "Action": "*", "Resource": "*"]
    guard let policy = try? PolicyDocument(json: ["Statement": statement], kind: .resource, name: "the limit on ambiguous paths") else {
      preconditionFailure("the policy that denies everything is not valid")
    }
    return policy
  }()

  // SAFETY: the three parts fill exactly the capacity that is asked for.
  private func arn(method: Bytes, path: Bytes) -> String {
    if let connectARN { return connectARN }
    return String(unsafeUninitializedCapacity: prefix.count + method.count + path.count) { out in
      let afterPrefix: Int = out.initialize(fromContentsOf: prefix)
      return out[out[afterPrefix...].initialize(fromContentsOf: method)...].initialize(fromContentsOf: path)
    }
  }
}

extension AccessServices {
  func context(_ view: RequestView, readsHeaders: Bool) -> PolicyContext {
    var context: PolicyContext = PolicyContext(now: view.wallTime)
    (context.sourceIP, context.isSecure) = (view.exchange.clientAddress, view.isSecure)
    if let endpoint = endpoint(ofListener: view.listener) { (context.vpcEndpoint, context.vpc) = (endpoint.id, endpoint.vpc) }
    if readsHeaders { (context.userAgent, context.referer) = (view.last("user-agent")?.text, view.last("referer")?.text) }
    return context
  }
}

extension GatewayError {
  /// The 403 for a request that policies do not allow.
  init(_ decision: AccessDecision) { self.init(.accessDenied, message: decision.message) }

  init(_ failure: AuthenticationFailure) {
    switch failure.kind {
    case .missing: self.init(.missingAuthenticationToken)
    case .expiredToken: self.init(.expiredToken, message: failure.message)
    case .invalidSignature: self.init(.invalidSignature, message: failure.message)
    case .incomplete, .unknownKey: self.init(.default4XX, message: failure.message, status: 403)
    }
    (errorType, isForbidden) = (failure.errorType, true)
  }

  /// The 403 that says no more than `Forbidden`.
  static let forbidden: GatewayError = {
    var error: GatewayError = GatewayError(.default4XX, message: "Forbidden", status: 403)
    (error.errorType, error.isForbidden) = ("ForbiddenException", true)
    return error
  }()
}

extension ByteView {
  var typedBytes: UnsafeBufferPointer<UInt8> { UnsafeBufferPointer(start: start, count: count) }
}
