// Everything that decides whether a JWT is accepted and how its claims are shown, apart from a route's scopes.
import APIModel
import Auth
import Runtime

struct TokenPolicy: Hashable, Sendable {
  struct Issuer: Hashable, Sendable {
    let issuer: TokenIssuer
    let source: IssuerKeys.Source
    let leeway: Duration

    var rules: TokenRules { TokenRules(audiences: issuer.audiences, claims: issuer.claims, leeway: leeway) }
  }

  let issuers: [Issuer]
  let algorithms: [TokenAlgorithm]
  /// The required value of Cognito's `token_use`.
  let tokenUse: String?
  let audiencePattern: String?
  let style: ClaimStyle

  init(_ jwt: AuthorizerSettings.JWT, validation: String?, hasScopes: Bool, style: ClaimStyle, catalog: AuthorizerCatalog) {
    issuers = jwt.issuers.map { issuer in
      let settings: IssuerSettings =
        jwt.sources.first { (issuer.url + "/").hasPrefix($0.prefix + "/") } ?? catalog.settings(ofIssuer: issuer.url)
      let source = IssuerKeys.Source(
        location: settings.location(of: issuer.url), trustPath: settings.trustPath, refresh: settings.refresh, trustPEM: settings.trustPEM,
        keySet: settings.keySet)
      return Issuer(issuer: issuer, source: source, leeway: jwt.leeway ?? settings.leeway)
    }
    algorithms = jwt.algorithms
    tokenUse = jwt.isCognito ? (hasScopes ? "access" : "id") : nil
    audiencePattern = jwt.isCognito ? validation : nil
    self.style = style
  }
}
