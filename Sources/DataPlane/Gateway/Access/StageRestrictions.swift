// The restrictions on a whole stage or plain API, compiled, and the checks that they add to each route.
import APIModel
import Auth
import Runtime

public struct StageRestrictions: Sendable {
  /// Which listeners serve the API.
  public enum Exposure: Sendable {
    case everywhere
    case privateListeners
    /// Private listeners, or all listeners of a node that has no private one. For private documents without a policy.
    case privateListenersIfAny
  }

  public var exposure: Exposure = .everywhere
  public var trustStore: String?
  public var security: EndpointSecurity = EndpointSecurity()
  public var webACL: WebACLAttachment?
  var addresses: AddressFilter?
  var policy: PolicyDocument?

  public var hasPolicy: Bool { policy != nil }
  public var policyWarnings: [String] { policy?.warnings ?? [] }

  public init() {}

  /// - Parameter document: the resource policy of the API's document.
  public init(_ settings: AccessSettings, document: JSONValue? = .none, identity: StageIdentity) throws(PolicyError) {
    (addresses, trustStore, webACL) = (settings.addresses, settings.trustStore, settings.webACL)
    if let json = settings.policy.map(JSONValue.string) ?? document {
      policy = try PolicyDocument(json: json, kind: .resource, name: "the resource policy", apiARN: identity.apiARN)
    }
    if settings.isPrivate { exposure = .privateListeners }
  }

  /// How a route identifies its callers.
  public enum Authentication: Sendable {
    case none
    case iam
    /// By a Lambda authorizer, whose own check applies the resource policy.
    case policy
    /// By a token or an HTTP authorizer.
    case token
    /// The request matches no route.
    case unmatched
  }

  /// Adds this stage's checks to those of a route's authorizer.
  public func apply(to rules: inout AccessRules, _ authentication: Authentication, routeAddresses: AddressFilter? = nil) {
    let filters: [AddressFilter] = [addresses, routeAddresses].compactMap { $0 }
    if exposure != .everywhere || trustStore != nil || !filters.isEmpty {
      rules.policies.append(ConnectionCheck.Plan(exposure: exposure, trustStore: trustStore, filters: filters))
    }
    if authentication == .iam { return rules.authorizers.append(SignatureCheck.Plan()) }
    guard policy != nil else { return }
    rules.policies.append(ResourcePolicyCheck.Plan(authentication == .none ? .withoutAuthorizer : .beforeAuthorizer))
    if authentication == .token { rules.authorizers.append(ResourcePolicyCheck.Plan(.afterToken)) }
  }
}

extension StageIdentity {
  fileprivate var partition: String { region.hasPrefix("cn-") ? "aws-cn" : region.hasPrefix("us-gov-") ? "aws-us-gov" : "aws" }

  public var apiARN: String { "arn:\(partition):execute-api:\(region):\(accountID):\(apiID)" }
}

extension StagePlan {
  /// What policies name to allow or deny the stage's function URL. Nil for any other stage.
  public var functionURLARN: String? {
    functionURL.map { "arn:\(identity.partition):lambda:\(identity.region):\(identity.accountID):function:\($0.qualifiedName)" }
  }
}
