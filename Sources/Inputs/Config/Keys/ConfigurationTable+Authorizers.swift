// The configuration keys for authorizers and token issuers.
import Auth

extension ConfigurationTable {
  public static let authorizer: SectionTable = SectionTable(
    name: "authorizers", doc: "Decides who may call a route (docs/guides/authorization.md). Each key names the types that it applies to.",
    keys: [
      .required(
        "type", .choice(["jwt", "cognito", "introspection", "lambda", "http", "oidc"]),
        "How callers are checked: a signed token, a user pool's token, an RFC 7662 endpoint, a function, any HTTP endpoint, "
          + "or a browser login with OpenID Connect."),
      .optional(
        "identity", .list(.text(.nonEmpty), atLeast: 0),
        "Where the credentials are: `header:NAME`, `query:NAME`, `cookie:NAME` or `$context.NAME`. A request without all of them gets "
          + "401. Their values are the key of cached results. Defaults to `header:Authorization`, and to none for `http`."),
      .optional(
        "issuer", .text(.nonEmpty), "`jwt`, `oidc`, `introspection`: the exact value of the `iss` claim. Signing keys come from there."),
      .optional("issuers", .list(.text(.nonEmpty), atLeast: 1), "`jwt`, `introspection`: several issuers, instead of `issuer`."),
      .optional("user_pools", .list(.text(.nonEmpty), atLeast: 1), "`cognito`: the ids or ARNs of the user pools."),
      .optional(
        "audience", .list(.text(.nonEmpty), atLeast: 1),
        "`jwt` (required), `cognito`, `introspection`: `aud` must contain one of these. Without `aud`, `client_id` must. "
          + "`cognito` always accepts an access token's `client_id`. `oidc`: also accept bearer tokens for these audiences."),
      .optional(
        "algorithms", .list(.choice(TokenAlgorithm.allCases.map(\.rawValue)), atLeast: 1),
        "`jwt`, `oidc`: the accepted signature algorithms. By default all of these."),
      .optional(
        "claims", .map(keys: .nonEmpty, .list(.text(.any), atLeast: 0)),
        "`jwt`, `cognito`, `oidc`, `introspection`: required claims, each with its accepted values, or `[]` for any. "
          + "Dots lead into objects and lists of objects."),
      .optional(
        "claim_separators", .map(keys: .nonEmpty, .text(.nonEmpty)),
        "`jwt`, `cognito`, `oidc`, `introspection`: claims that hold several values in one string, each with its separator, "
          + "such as a comma."),
      .optional(
        "leeway", .duration(zero: "none"),
        "`jwt`, `cognito`, `oidc`, `introspection`: how far the issuer's clock may be off. `nbf` and `iat` always get at least 5s."),
      .optional("url", .text(.nonEmpty), secret: true, "`introspection`, `http`: the endpoint."),
      .optional(
        "trust", .text(.certificate), "`introspection`, `http`: certificate authorities for the endpoint, instead of the system's."),
      .optional("client_id", .text(.nonEmpty), "`oidc`, `introspection`: the gateway's client id at the provider."),
      .optional("client_secret", .text(.nonEmpty), secret: true, "`oidc`, `introspection`: the secret for `client_id`."),
      .optional(
        "context_headers", .list(.text(.fieldName), atLeast: 0),
        "`http`: headers of an allowing response that become `$context.authorizer.NAME`, with the name in lower case."),
      .optional("pass_cookies", .flag, "`http`: send the `Set-Cookie` headers of an allowing response to the client. Defaults to `true`."),
      .optional(
        "cache_by", .choice(["url", "caller"]),
        "`http`: with `url`, the default, a cached result holds for one method and URL. With `caller` it holds for the whole API."),
      .optional("function", .text(.nonEmpty), "`lambda`: a name from `functions`, or an ARN."),
      .optional(
        "payload", .choice(["2.0", "1.0", "token"]), "`lambda`: the event, in payload format `2.0` (default) or `1.0`, or a TOKEN event."),
      .optional("simple_responses", .flag, "`lambda`: the function returns `isAuthorized` instead of a policy. Only with payload `2.0`."),
      .optional("validation", .text(.nonEmpty), "`lambda`: a regular expression that the first identity value must match as a whole."),
      .optional(
        "ttl", .duration(zero: "do not cache"),
        "`lambda`, `introspection`, `http`: how long results are cached, at most 1h. Defaults to 5m, 30s and 0, in this order."),
      .optional("timeout", .duration(zero: nil), "`lambda`, `introspection`, `http`, `oidc`: how long a call may take. Defaults to 10s."),
    ] + loginKeys)

  public static let issuer: SectionTable = SectionTable(
    name: "issuers", doc: "How this node gets the keys of a token issuer, for all JWT and Cognito authorizers, also those in documents.",
    keys: [
      .optional("address", .text(.nonEmpty), "A URL that is used in place of the entry's name, such as that of a local identity provider."),
      .optional("jwks_uri", .text(.nonEmpty), "The URL of the key set. By default it comes from the issuer's discovery document."),
      .optional("trust", .text(.certificate), "Certificate authorities for the issuer, instead of the system's."),
      .init("refresh", .duration(zero: nil), "5m", "How often the keys are fetched again, at least 1s."),
      .init("leeway", .duration(zero: "none"), "0", "How far the issuer's clock may be off, unless the authorizer sets `leeway`."),
    ])

  /// The keys by which an API, a route or an operation chooses its authorizer.
  static func authorizerKeys(_ doc: String) -> [KeyEntry] {
    [
      .optional("authorizer", .text(.name), doc),
      .optional("scopes", .list(.text(.nonEmpty), atLeast: 0), "A token must have at least one of these scopes."),
    ]
  }
}
