// Builds the settings of an `oidc` authorizer from its section of the configuration.
import APIModel
import Auth

extension LoginSettings {
  init(name: String, _ section: ConfigurationSection, claims: [ClaimRule]) {
    func map(_ key: String) -> [String: String]? {
      section[key]?.map.map { Dictionary($0.map { ($0.key, $0.value.text ?? "") }) { first, _ in first } }
    }
    self.init(name: name, issuer: section.text("issuer") ?? "", clientID: section.text("client_id") ?? "")
    (clientSecret, self.claims, leeway) = (section.text("client_secret"), claims, section["leeway"]?.duration)
    clientAuthentication = section.text("client_authentication").flatMap(ClientAuthentication.init)
    for endpoint in LoginProvider.Endpoint.allCases { endpoints[endpoint] = section.section("endpoints")?.text(endpoint.rawValue) }
    if section["scopes"] != nil { scopes = ["openid"] + section.texts("scopes").filter { $0 != "openid" } }
    if section["algorithms"] != nil { algorithms = section.texts("algorithms").compactMap(TokenAlgorithm.init) }
    if section["refresh_scopes"] != nil { refreshScopes = section.texts("refresh_scopes") }
    separators = map("claim_separators") ?? [:]
    emailClaim = section.text("email_claim") ?? emailClaim
    trustsUnverifiedEmail = section["trust_unverified_email"]?.flag ?? false
    headers["X-Forwarded-Email"] = emailClaim
    (parameters, headers) = (map("parameters") ?? [:], map("headers") ?? headers)
    (fetchesUserinfo, endsProviderSession) = (section["userinfo"]?.flag ?? false, section["provider_logout"]?.flag ?? true)
    // Google revokes the user's whole grant, which ends the sessions on all devices.
    let isGoogle: Bool = KeyLocation.withoutSlash(issuer) == "https://accounts.google.com"
    revokesAtLogout = section["revoke_at_logout"]?.flag ?? (endsProviderSession && !isGoogle)
    (emailDomains, bearerAudiences) = (section.texts("email_domains").map { $0.lowercased() }, section.texts("audience"))
    (accessTokenHeader, idTokenHeader) = (section.text("access_token_header"), section.text("id_token_header"))
    if let url = section.text("public_url").map(KeyLocation.withoutSlash) {
      let parts: [Substring] = url.split(separator: "/", maxSplits: 3, omittingEmptySubsequences: false)
      publicOrigin = BrowserRequest.normalized(origin: parts.prefix(3).joined(separator: "/"))
      publicPath = parts.count > 3 ? "/\(parts[3])" : nil
    }
    trustedOrigins = section.texts("trusted_origins").map(BrowserRequest.normalized)
    for path in Path.allCases { paths[path] = section.text(path.configurationKey) }
    afterLogout = section.text("after_logout")
    guard let given = section.section("session") else { return }
    func seconds(_ key: String) -> Int64? { given[key]?.duration?.components.seconds }
    (session.lifetimeSeconds, session.idleSeconds) = (seconds("lifetime") ?? session.lifetimeSeconds, seconds("idle"))
    (session.refreshSeconds, session.graceSeconds) = (seconds("refresh"), seconds("grace") ?? session.graceSeconds)
    (session.domain, session.isCrossSite) = (given.text("domain")?.lowercased(), given.text("same_site") == "none")
    session.isCompact = given["compact"]?.flag ?? false
    session.keys = given.texts("keys")
  }
}
