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
    func entry(for url: String) -> IssuerSettings {
      jwt.sources.first { (url + "/").hasPrefix($0.prefix + "/") } ?? catalog.settings(ofIssuer: url)
    }
    func resolved(_ issuer: TokenIssuer) -> Issuer {
      let settings: IssuerSettings = entry(for: issuer.url)
      let source = IssuerKeys.Source(
        location: settings.location(of: issuer.url), trustPath: settings.trustPath, refresh: settings.refresh, trustPEM: settings.trustPEM,
        keySet: settings.keySet)
      return Issuer(issuer: issuer, source: source, leeway: jwt.leeway ?? settings.leeway)
    }
    // A user pool has either its original issuer or the updated one, and its id does not show which.
    func updated(_ original: Issuer) -> Issuer {
      var issuer: TokenIssuer = original.issuer
      issuer.url = issuer.url.replacing("https://cognito-idp.", with: "https://issuer-cognito-idp.")
      func hasEntry(_ url: String) -> Bool { entry(for: url) != IssuerSettings(prefix: url) }
      let inherits: Bool = hasEntry(original.issuer.url) && !hasEntry(issuer.url)
      return inherits ? Issuer(issuer: issuer, source: original.source, leeway: original.leeway) : resolved(issuer)
    }
    let named: [Issuer] = jwt.issuers.map(resolved)
    issuers = named + (jwt.isCognito ? named.map(updated) : [])
    algorithms = jwt.algorithms
    tokenUse = jwt.isCognito ? (hasScopes ? "access" : "id") : nil
    audiencePattern = jwt.isCognito ? validation : nil
    self.style = style
  }
}
