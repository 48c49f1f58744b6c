// The rules between the keys of authorizers and issuers, and for the routes that name them.
import APIModel
import AWSWire
import Auth
import Runtime
import VTL

extension ConfigurationRules {
  private static let tokenKeys: [String] = ["audience", "claims", "claim_separators", "leeway"]
  private static let callKeys: [String] = ["ttl", "timeout"]
  private static let loginKeys: [String] =
    ["issuer", "algorithms", "client_id", "client_secret", "timeout"] + ConfigurationTable.loginKeys.map(\.name)
  /// By type: the keys that apply besides `type` and `identity`, and those of them that must be set.
  private static let authorizerTypes: [String: (keys: [String], required: [String])] = [
    "jwt": (tokenKeys + ["issuer", "issuers", "algorithms"], ["audience"]), "cognito": (tokenKeys + ["user_pools"], ["user_pools"]),
    "introspection": (tokenKeys + callKeys + ["issuer", "issuers", "url", "trust", "client_id", "client_secret"], ["url"]),
    "oidc": (tokenKeys + loginKeys, ["issuer", "client_id"]),
    "lambda": (callKeys + ["function", "payload", "simple_responses", "validation"], ["function"]),
    "http": (callKeys + ["url", "trust", "context_headers", "pass_cookies", "cache_by"], ["url"]),
  ]

  public func authorizers(_ checker: inout ConfigurationChecker) {
    var catalog = AuthorizerCatalog()
    for member in root["issuers"]?.map ?? [] {
      guard let section = member.value.section else { continue }
      issuer(section, &checker)
      var settings = IssuerSettings(prefix: member.key)
      (settings.address, settings.keySetURL) = (section.text("address"), section.text("jwks_uri"))
      catalog.issuers.append(settings)
    }
    for member in root["authorizers"]?.map ?? [] {
      if AuthorizerChoice.builtIn.contains(member.key) {
        checker.fault(member.mark, member.value.path, "is a reserved name; choose another")
      }
      guard let section = member.value.section, let type = section.text("type") else { continue }
      keys(ofAuthorizer: section, type: type, &checker)
      identity(ofAuthorizer: section, type: type, &checker)
      addresses(ofAuthorizer: section, type: type, catalog, &checker)
      function(ofAuthorizer: section, &checker)
      if type == "oidc" { LoginRules(name: member.key, section).check(in: root, &checker) }
      keyRing(section.section("session")?["keys"], &checker)
    }
    for api in root.sections("apis") {
      choice(api, in: nil, &checker)
      let methods = (api["stages"]?.map ?? []).flatMap { $0.value.section?["methods"]?.map ?? [] }.compactMap(\.value.section)
      for section in api.routeEntries.map(\.section) + methods { choice(section, in: api, &checker) }
    }
  }

  private func issuer(_ section: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    for value in [section["address"], section["jwks_uri"]].compactMap({ $0 }) {
      if let reason = value.text.flatMap(KeyLocation.refusal) { checker.fault(value.mark, value.path, reason) }
    }
    if let refresh = section["refresh"], let duration = refresh.duration, duration < .seconds(1) || duration > .seconds(7 * 86_400) {
      checker.fault(refresh.mark, refresh.path, "must be between 1s and 168h")
    }
  }

  private func keys(ofAuthorizer section: ConfigurationSection, type: String, _ checker: inout ConfigurationChecker) {
    guard let (keys, required) = ConfigurationRules.authorizerTypes[type] else { return }
    func require(_ key: String, _ reason: String) { checker.fault(section.mark, "\(section.path).\(key)", "is required \(reason)") }
    for key in section.table.keys.map(\.name) where !(keys + ["type", "identity"]).contains(key) {
      if let value = section[key] { checker.fault(value.mark, value.path, "has no effect on an authorizer of type `\(type)`; remove it") }
    }
    for key in required where section[key] == nil { require(key, "for an authorizer of type `\(type)`") }
    if type == "jwt", section["issuer"] == nil, section["issuers"] == nil { require("issuer", "for an authorizer of type `jwt`") }
    if section["client_secret"] != nil, section["client_id"] == nil { require("client_id", "with `client_secret`") }
    if section["issuer"] != nil, let several = section["issuers"] {
      checker.fault(several.mark, several.path, "cannot be combined with `issuer`; remove one of them")
    }
    let ruled: [String] = section["claims"]?.map?.map(\.key) ?? []
    let passed: [String] = type == "oidc" ? LoginSettings(name: "", section, claims: []).claimNames : []
    for member in section["claim_separators"]?.map ?? [] where !(ruled + passed).contains(member.key) {
      checker.warn(member.mark, member.value.path, "has no effect, because no rule or header uses this claim")
    }
    for (key, limit, text) in [("ttl", 3600, "1h"), ("timeout", 60, "1m")] {
      if let value = section[key], value.duration ?? .zero > .seconds(limit) {
        checker.fault(value.mark, value.path, "is longer than \(text)")
      }
    }
  }

  private func identity(ofAuthorizer section: ConfigurationSection, type: String, _ checker: inout ConfigurationChecker) {
    for value in section["identity"]?.list ?? [] {
      guard let text = value.text else { continue }
      let reason: String? =
        switch IdentitySource(text) {
        case nil: "is not an identity source; write `header:NAME`, `query:NAME`, `cookie:NAME` or `$$context.NAME`"
        case .header(let name)?, .cookie(let name)?: TextForm.fieldName.refusal(of: name)?.reason
        case .context(let name)?: ContextKey(rawValue: name) == nil && !name.hasPrefix("identity.") ? "is not a `$context` variable" : nil
        case .query?, .stageVariable?: nil
        }
      if let reason { checker.fault(value.mark, value.path, reason) }
    }
    let count: Int = section["identity"]?.list?.count ?? (type == "http" ? 0 : 1)
    let takesToken: Bool = type == "lambda" ? section.text("payload") == "token" : type != "http"
    if takesToken, count != 1, let identity = section["identity"] {
      checker.fault(identity.mark, identity.path, "must name exactly one source, which holds the token")
    }
    if !takesToken, count == 0, let ttl = section["ttl"], ttl.duration ?? .zero > .zero {
      checker.fault(ttl.mark, ttl.path, "needs `identity`, because cached results are found by its values")
    }
  }

  private func addresses(
    ofAuthorizer section: ConfigurationSection, type: String, _ catalog: AuthorizerCatalog, _ checker: inout ConfigurationChecker
  ) {
    for value in [section["issuer"]].compactMap({ $0 }) + (section["issuers"]?.list ?? []) where type == "jwt" || type == "oidc" {
      guard let url = value.text else { continue }
      let settings: IssuerSettings = catalog.settings(ofIssuer: url)
      guard settings.address == nil, settings.keySetURL == nil || type == "oidc", let reason = KeyLocation.refusal(of: url) else {
        continue
      }
      checker.fault(value.mark, value.path, reason)
    }
    for value in section["user_pools"]?.list ?? [] where value.text.map({ TokenIssuer(userPool: $0) == nil }) == true {
      checker.fault(value.mark, value.path, "is not a user pool; write its id, such as `us-east-1_Ab12Cd34E`, or its ARN")
    }
    // Forward authentication usually runs inside the network, like an upstream, so it may use plain HTTP anywhere.
    if let value = section["url"], let url = value.text, type != "http" || HTTPClient.host(of: url) == nil,
      let reason = KeyLocation.refusal(of: url)
    {
      checker.fault(value.mark, value.path, reason)
    }
  }

  private func function(ofAuthorizer section: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    if let value = section["function"], let text = value.text, !(root["functions"]?.map ?? []).contains(where: { $0.key == text }),
      FunctionReference(text)?.region == nil
    {
      checker.fault(value.mark, value.path, "there is no function `\(Shown.text(text))`; add it under `functions`, or write a full ARN")
    }
    if let simple = section["simple_responses"], simple.flag == true, section.text("payload") ?? "2.0" != "2.0" {
      checker.fault(simple.mark, simple.path, "needs `payload: \"2.0\"`")
    }
    guard let value = section["validation"], let pattern = value.text else { return }
    do { _ = try JavaPattern(pattern) } catch { checker.fault(value.mark, value.path, "is not a valid regular expression: \(error)") }
  }

  private func choice(_ section: ConfigurationSection, in api: ConfigurationSection?, _ checker: inout ConfigurationChecker) {
    let defined: [CheckedValue.Member] = root["authorizers"]?.map ?? []
    let names: [String] = defined.map(\.key) + AuthorizerChoice.builtIn
    if let value = section["authorizer"], let name = value.text, !names.contains(name) {
      let reason: String = "there is no authorizer `\(name)`; add it under `authorizers`"
      return checker.fault(value.mark, value.path, reason, suggestion: NearMiss.nearest(to: name, among: names))
    }
    guard let scopes = section["scopes"], scopes.list?.isEmpty == false else { return }
    let name: String? = section.authorizerChoice(in: api)?.name
    guard !["jwt", "cognito", "oidc", "introspection"].contains(defined.first { $0.key == name }?.value.section?.text("type")) else {
      return
    }
    checker.fault(
      scopes.mark, scopes.path, "would not be checked; it needs an `authorizer` of type `jwt`, `cognito`, `oidc` or `introspection`")
  }
}
