// Builds the settings of authorizers and issuers from a checked configuration.
import APIModel
import Auth

extension ConfigurationBuilder {
  public func authorizers(_ root: ConfigurationSection) -> AuthorizerCatalog {
    var catalog = AuthorizerCatalog()
    for member in root["authorizers"]?.map ?? [] { catalog.authorizers[member.key] = authorizer(member.key, member.value.mustBeSection) }
    catalog.issuers = (root["issuers"]?.map ?? []).map { member in
      let section: ConfigurationSection = member.value.mustBeSection
      var issuer = IssuerSettings(prefix: member.key)
      (issuer.address, issuer.keySetURL, issuer.trustPath) = (section.text("address"), section.text("jwks_uri"), section.text("trust"))
      (issuer.refresh, issuer.leeway) = (section.needDuration("refresh"), section.needDuration("leeway"))
      return issuer
    }
    return catalog
  }

  private func authorizer(_ name: String, _ section: ConfigurationSection) -> AuthorizerSettings {
    let type: String = section.needText("type")
    let texts: [String] = section["identity"] != nil || type == "http" ? section.texts("identity") : ["header:authorization"]
    var settings = AuthorizerSettings(name: name, kind: kind(type, section, name: name), identity: texts.compactMap(IdentitySource.init))
    settings.validation = section.text("validation")
    settings.ttl = section["ttl"]?.duration ?? .seconds(type == "lambda" ? 300 : type == "introspection" ? 30 : 0)
    if let timeout = section["timeout"]?.duration { settings.timeout = timeout }
    return settings
  }

  private func kind(_ type: String, _ section: ConfigurationSection, name: String) -> AuthorizerSettings.Kind {
    let issuers: [String] = section.text("issuer").map { [$0] } ?? section.texts("issuers")
    let claims: [ClaimRule] = (section["claims"]?.map ?? []).map { member in
      var rule: ClaimRule = ClaimRule(name: member.key, values: member.value.list?.compactMap(\.text) ?? [])
      rule.separator = section["claim_separators"]?.map?.first { $0.key == member.key }?.value.text
      return rule
    }
    let endpoint = AuthorizerSettings.Endpoint(url: section.text("url") ?? "", trustPath: section.text("trust"))
    switch type {
    case "introspection":
      var settings = AuthorizerSettings.Introspection(endpoint: endpoint)
      (settings.clientID, settings.clientSecret) = (section.text("client_id"), section.text("client_secret"))
      (settings.issuers, settings.audiences, settings.claims) = (issuers, section.texts("audience"), claims)
      settings.leeway = section["leeway"]?.duration ?? .zero
      return .introspection(settings)
    case "oidc": return .login(LoginSettings(name: name, section, claims: claims))
    case "lambda":
      let payload: String? = section.text("payload")
      var function = AuthorizerSettings.Function(
        address: section.needText("function"), event: payload == "token" ? .token : payload == "1.0" ? .version1 : .version2)
      function.hasSimpleResponses = section["simple_responses"]?.flag ?? false
      return .function(function)
    case "http":
      var forward = AuthorizerSettings.Forward(endpoint: endpoint)
      forward.contextHeaders = section.texts("context_headers").map { $0.lowercased() }
      forward.cachesByURL = section.text("cache_by") != "caller"
      forward.passesCookies = section["pass_cookies"]?.flag ?? true
      forward.reportsCookies = !section.gives("pass_cookies")
      return .forward(forward)
    default:
      let urls: [String] = issuers + section.texts("user_pools").compactMap { TokenIssuer(userPool: $0)?.url }
      var jwt = AuthorizerSettings.JWT(issuers: urls.map { TokenIssuer(url: $0, audiences: section.texts("audience"), claims: claims) })
      (jwt.leeway, jwt.isCognito) = (section["leeway"]?.duration, type == "cognito")
      if section["algorithms"] != nil { jwt.algorithms = section.texts("algorithms").compactMap(TokenAlgorithm.init) }
      return .jwt(jwt)
    }
  }
}

extension ConfigurationSection {
  /// The authorizer of an API, or of one of its routes or operations. The API's scopes apply only together with the API's authorizer.
  func authorizerChoice(in api: ConfigurationSection? = nil) -> AuthorizerChoice? {
    guard let name = text("authorizer") ?? api?.text("authorizer") else { return nil }
    let inherits: Bool = self["scopes"] == nil && name == api?.text("authorizer")
    return AuthorizerChoice(name: name, scopes: (inherits ? api ?? self : self).texts("scopes"))
  }
}
