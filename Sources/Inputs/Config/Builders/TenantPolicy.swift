// Reads an authorizer, limits and cache settings that were written by someone other than the node's operator.
import APIModel
import Auth
import Runtime

/// The sections have the keys and rules of `tidegate.yaml`, except for those that use the node's files, environment or functions.
public struct TenantPolicy: Hashable, Sendable {
  public var authorizer: AuthorizerSettings?
  /// Empty unless the authorizer says where its issuers' keys come from, or whom to trust for them.
  public var issuers: [IssuerSettings] = []
  public var throttles: [Throttle]
  /// The limits of each API key.
  public var plan: UsagePlan?
  public var cache: HTTPCacheSettings?

  /// Lists what is allowed, so that a key that is added to the configuration is not offered to tenants by accident.
  private static let authorizerKeys: [String] = [
    "type", "identity", "issuer", "issuers", "user_pools", "audience", "algorithms", "claims", "leeway", "url", "client_id",
    "client_secret", "context_headers", "pass_cookies", "cache_by", "ttl", "timeout",
  ]
  /// The URL of a JWK Set, or the set itself.
  private static let keySources: [String] = ["jwks_uri", "jwks"]
  private static let authorizerTypes: [String] = ["jwt", "cognito", "introspection", "http"]

  private static let table: SectionTable = SectionTable(
    name: "policy", doc: "",
    keys: ["authorizers", "issuers", "throttle", "usage_plans", "api_keys", "apis", "stacks", "functions"].compactMap {
      ConfigurationTable.root.key($0)
    } + [.optional("cache", .section(ConfigurationTable.routeCache), "")])

  /// - Parameters:
  ///   - sections: an object with `authorizer`, `throttle`, `cache`, and `api_keys` with the `throttle` and `quota` of a usage plan.
  ///   - name: the name of the authorizer and of the plan.
  ///   - trustPEM: certificate authorities for the authorizer's endpoint or issuers.
  /// - Throws: the first error, with its path in `sections`.
  public init(_ sections: JSONValue, name: String, trustPEM: String?) throws(ConfigurationFault) {
    var document: JSONValue = sections.picking(["throttle", "cache"])
    if let given = sections["authorizer"] {
      guard TenantPolicy.authorizerTypes.contains(given[text: "type"] ?? "") else {
        throw TenantPolicy.fault("authorizer.type", "must be " + ConfigurationChecker.listed(TenantPolicy.authorizerTypes))
      }
      if let other = given.omitting(TenantPolicy.authorizerKeys + TenantPolicy.keySources).members.first {
        throw TenantPolicy.fault(ConfigurationChecker.join("authorizer", other.name), "is not available in a policy")
      }
      document[at: "authorizers"] = ["policy": given.omitting(TenantPolicy.keySources)]
    }
    if let given = sections["api_keys"] { document[at: "usage_plans"] = ["policy": given.setting("apis", ["policy"])] }

    var checker: ConfigurationChecker = ConfigurationChecker(file: "", environment: [:], checkFiles: false)
    guard let tree = try? YAMLTree.compose(document.literalConfigurationText.utf8),
      let root = checker.check(tree, .section(TenantPolicy.table), at: "").section
    else { throw TenantPolicy.fault("", "is too large, or contains control characters") }
    let rules: ConfigurationRules = ConfigurationRules(root: root)
    rules.authorizers(&checker)
    rules.throttles(&checker)
    rules.keys(&checker)
    // The plan is not bound to an API of the configuration, and an issuer with a key source need not be a URL.
    let source: JSONValue = sections[at: "authorizer"].picking(TenantPolicy.keySources)
    let issuers: [String] = sections[at: "authorizer"][at: "issuers"].strings + [sections[at: "authorizer"][text: "issuer"] ?? ""]
    let urlErrors: [String] = source.members.isEmpty ? [] : issuers.compactMap(KeyLocation.refusal)
    if let first = checker.faults.first(where: { $0.path != "usage_plans.policy.apis[0]" && !urlErrors.contains($0.reason) }) {
      let path: String = first.path.replacing("authorizers.policy", with: "authorizer").replacing("usage_plans.policy", with: "api_keys")
      throw TenantPolicy.fault(path, first.reason)
    }

    let builder: ConfigurationBuilder = ConfigurationBuilder(file: "", processors: 1)
    authorizer = builder.authorizers(root).authorizers["policy"]
    authorizer?.name = name
    throttles = builder.throttles(root) ?? []
    plan = root["usage_plans"]?.map?.first.map { builder.usagePlan(name, $0.value.mustBeSection) }
    cache = root.section("cache").map(builder.routeCache)
    try addKeySource(source, trustPEM: trustPEM)
  }

  private mutating func addKeySource(_ source: JSONValue, trustPEM: String?) throws(ConfigurationFault) {
    if source.members.count > 1 { throw TenantPolicy.fault("authorizer.jwks", "cannot be combined with `jwks_uri`") }
    if let reason = source[text: "jwks_uri"].flatMap(KeyLocation.refusal) { throw TenantPolicy.fault("authorizer.jwks_uri", reason) }
    if let text = source[text: "jwks"], KeySet(json: Array(text.utf8))?.keys.isEmpty != false {
      throw TenantPolicy.fault("authorizer.jwks", "is not a JWK Set with a public key for a supported algorithm")
    }
    switch authorizer?.kind {
    case .jwt(let jwt)? where trustPEM != nil || !source.members.isEmpty:
      issuers = jwt.issuers.map { issuer in
        var settings: IssuerSettings = IssuerSettings(prefix: issuer.url)
        (settings.keySetURL, settings.keySet, settings.trustPEM) = (source[text: "jwks_uri"], source[text: "jwks"], trustPEM)
        return settings
      }
    case .introspection(var settings)?:
      settings.endpoint.trustPEM = trustPEM
      authorizer?.kind = .introspection(settings)
    case .forward(var settings)?:
      settings.endpoint.trustPEM = trustPEM
      authorizer?.kind = .forward(settings)
    default: break
    }
    if issuers.isEmpty, let given = source.members.first {
      throw TenantPolicy.fault("authorizer.\(given.name)", "applies only to the types `jwt` and `cognito`")
    }
  }

  private static func fault(_ path: String, _ reason: String) -> ConfigurationFault {
    ConfigurationFault(file: "", line: 0, column: 0, path: path, reason: reason, suggestion: nil)
  }
}
