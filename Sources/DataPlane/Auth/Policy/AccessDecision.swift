// Combines a caller's policies with an API's resource policy in AWS's order (API Gateway developer guide, "How API Gateway resource
// policies affect authorization workflow").

/// Whether a request may proceed, and why.
public struct AccessDecision: Sendable {
  /// How the caller was authenticated.
  public enum Caller: Sendable {
    /// The route has no authorization.
    case anonymous
    /// By a signature. The request's `caller` has the policies.
    case iam
    /// By a Lambda authorizer, with the policy that it returned. Nil for a simple response that allowed the request.
    case authorizer(PolicyDocument?)
    /// By a JWT or a Cognito token.
    case token
  }

  public enum Outcome: Sendable, Equatable {
    /// With the statement that allowed it. Nil if no policy had to.
    case allowed(StatementReference?)
    case explicitDeny(StatementReference)
    /// No statement allows it in the policies that had to.
    case implicitDeny(identity: Bool, resource: Bool)
  }

  public let outcome: Outcome
  private let request: PolicyRequest
  /// Whether AWS words the refusal as an authorizer's.
  private let isByAuthorizer: Bool

  public init(_ request: PolicyRequest, caller: Caller, resourcePolicy: PolicyDocument?) {
    self.request = request
    var isCrossAccount: Bool = false
    var own: PolicyDecision = .implicitDeny
    switch caller {
    case .anonymous, .token, .authorizer(nil): break
    case .authorizer(let policy?): own = policy.evaluate(request)
    case .iam:
      own = AccessDecision.evaluate(request.caller?.policies ?? [], request)
      isCrossAccount = request.caller.map { !AccessDecision.isResource(request.resource, ownedBy: $0.accountID) } ?? true
    }
    let resource: PolicyDecision? = resourcePolicy?.evaluate(request, acceptsAccountGrant: isCrossAccount)
    if case .explicitDeny(let statement)? = resource {
      (outcome, isByAuthorizer) = (.explicitDeny(statement), false)
      return
    }
    if case .authorizer = caller { isByAuthorizer = true } else { isByAuthorizer = false }
    let granted: StatementReference? = if case .allow(let statement)? = resource { statement } else { nil }
    switch (caller, own) {
    case (_, .explicitDeny(let statement)): outcome = .explicitDeny(statement)
    case (.anonymous, _), (.token, _):
      outcome = resource == nil || granted != nil ? .allowed(granted) : .implicitDeny(identity: false, resource: true)
    case (.authorizer(nil), _): outcome = .allowed(granted)
    case (_, .allow(let statement)):
      outcome = isCrossAccount && granted == nil ? .implicitDeny(identity: false, resource: true) : .allowed(statement)
    case (_, .implicitDeny):
      outcome = granted != nil && !isCrossAccount ? .allowed(granted) : .implicitDeny(identity: true, resource: resource == .implicitDeny)
    }
  }

  private static func evaluate(_ policies: [PolicyDocument], _ request: PolicyRequest) -> PolicyDecision {
    var result: PolicyDecision = .implicitDeny
    for policy in policies {
      switch (policy.evaluate(request), result) {
      case (.explicitDeny(let statement), _): return .explicitDeny(statement)
      case (.allow(let statement), .implicitDeny): result = .allow(statement)
      case (.allow, _), (.implicitDeny, _): break
      }
    }
    return result
  }

  private static func isResource(_ arn: String, ownedBy account: String) -> Bool {
    var arn: String = arn
    return arn.withUTF8 { bytes in
      var rest: Slice<UnsafeBufferPointer<UInt8>> = bytes[...]
      for _ in 0..<4 { rest = rest.drop { $0 != UInt8(ascii: ":") }.dropFirst() }
      return rest.prefix { $0 != UInt8(ascii: ":") }.elementsEqual(account.utf8)
    }
  }

  public var isAllowed: Bool { if case .allowed = outcome { true } else { false } }

  /// Whether a statement with `NotResource` allowed the request.
  public var isAllowedByExclusion: Bool { if case .allowed(let statement?) = outcome { statement.negatesResources } else { false } }

  public var isExplicitDeny: Bool { if case .explicitDeny = outcome { true } else { false } }

  /// The text of AWS's 403 for a request that is not allowed. It names no statement.
  public var message: String {
    let suffix: String = isExplicitDeny ? " with an explicit deny" : ""
    if isByAuthorizer { return "User is not authorized to access this resource" + suffix }
    var resource: String = request.resource
    // AWS shows the last four digits of the account.
    if let account = request.resourceField(4), account.count > 4 {
      resource.replaceSubrange(
        account.startIndex..<account.endIndex, with: String(repeating: "*", count: account.count - 4) + account.suffix(4))
    }
    return "User: \(request.caller?.arn ?? "anonymous") is not authorized to perform: \(request.action) on resource: \(resource)" + suffix
  }

  /// The reason, for operators.
  public var explanation: String {
    switch outcome {
    case .allowed(let statement): statement.map { "allowed by \($0)" } ?? "allowed; no policy applies"
    case .explicitDeny(let statement): "denied by \(statement)"
    case .implicitDeny(let identity, let resource):
      "denied, because no statement of "
        + [identity ? (isByAuthorizer ? "the authorizer's policy" : "the caller's policies") : nil, resource ? "the resource policy" : nil]
        .compactMap { $0 }.joined(separator: " or ") + " allows \(request.action) on \(request.resource)"
    }
  }
}
