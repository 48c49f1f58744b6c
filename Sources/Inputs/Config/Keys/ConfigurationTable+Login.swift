// The configuration keys that only `oidc` authorizers have.
import Auth

extension ConfigurationTable {
  static let loginKeys: [KeyEntry] = [
    .optional(
      "client_authentication", .choice(LoginSettings.ClientAuthentication.allCases.map(\.rawValue)),
      "`oidc`: how `client_secret` is sent. By default with HTTP Basic authentication, unless the provider lists only the other."),
    .optional("endpoints", .section(loginEndpoints), "`oidc`: URLs that replace those of the provider's discovery document."),
    .optional(
      "scopes", .list(.text(.nonEmpty), atLeast: 1), "`oidc`: the scopes to request besides `openid`. Defaults to `profile` and `email`."),
    .optional(
      "refresh_scopes", .list(.text(.nonEmpty), atLeast: 0),
      "`oidc`: the scopes that a refresh asks for. By default it names none, except those of the login for AD FS with `userinfo`."),
    .optional("parameters", .map(keys: .nonEmpty, .text(.any)), "`oidc`: more parameters for the authorization request, such as `prompt`."),
    .optional("userinfo", .flag, "`oidc`: add the claims of the provider's userinfo endpoint, at login and at each refresh."),
    .optional("email_domains", .list(.text(.hostName), atLeast: 1), "`oidc`: the user's address must be at one of these domains."),
    .optional(
      "email_claim", .text(.nonEmpty), "`oidc`: the claim with the user's email address, such as `upn` or `emails`. Defaults to `email`."),
    .optional(
      "trust_unverified_email", .flag, "`oidc`: accept an unverified email address, whose `email_verified` is false. Defaults to `false`."),
    .optional(
      "headers", .map(keys: .fieldName, .text(.nonEmpty)),
      "`oidc`: request headers, each with the name of its claim. Defaults to `X-Forwarded-User`, `-Email`, `-Groups` and "
        + "`-Preferred-Username`."),
    .optional("access_token_header", .text(.fieldName), "`oidc`: a request header for the access token. `Authorization` gets `Bearer`."),
    .optional("id_token_header", .text(.fieldName), "`oidc`: a request header for the ID token. `Authorization` gets `Bearer`."),
    .optional(
      "public_url", .text(.nonEmpty),
      "`oidc`: the scheme and host that browsers use, if a proxy changes them. A path in it stands for the API's root."),
    .optional(
      "trusted_origins", .list(.text(.nonEmpty), atLeast: 0),
      "`oidc`: other origins whose pages may use a session for unsafe methods and WebSockets."),
    .optional("login_path", .text(.urlPath), "`oidc`: starts a login. Defaults to `/oauth2/login`."),
    .optional("callback_path", .text(.urlPath), "`oidc`: the path of the redirect URI. Defaults to `/oauth2/callback`."),
    .optional("logout_path", .text(.urlPath), "`oidc`: ends the session. Defaults to `/oauth2/logout`."),
    .optional("userinfo_path", .text(.urlPath), "`oidc`: returns the user's claims as JSON. Defaults to `/oauth2/userinfo`."),
    .optional("after_logout", .text(.nonEmpty), "`oidc`: a path of the API, or a URL, to which browsers go after a logout."),
    .optional("provider_logout", .flag, "`oidc`: a logout also ends the session at the provider. Defaults to `true`."),
    .optional(
      "revoke_at_logout", .flag,
      "`oidc`: a logout revokes the refresh token. Defaults to `provider_logout`, but to `false` for Google, whose revocation ends "
        + "the user's sessions on all devices."),
    .optional("session", .section(loginSession), "`oidc`: the lifetime, cookie and keys of sessions."),
  ]

  private static let loginEndpoints: SectionTable = SectionTable(
    name: "authorizers.endpoints", doc: "An OpenID provider's endpoints. If all required ones are given, discovery may fail.",
    keys: LoginProvider.Endpoint.allCases.map { .optional($0.rawValue, .text(.nonEmpty), "Replaces `\($0.rawValue)_endpoint`.") })

  private static let loginSession: SectionTable = SectionTable(
    name: "authorizers.session", doc: "The sessions of an `oidc` authorizer (docs/guides/login.md).",
    keys: [
      .init("lifetime", .duration(zero: nil), "12h", "A session ends this long after its login."),
      .optional("idle", .duration(zero: nil), "A session ends after this long without a request."),
      .optional("refresh", .duration(zero: nil), "The longest time between refreshes. By default the lifetime of the access token."),
      .init("grace", .duration(zero: "none"), "5m", "How long a refresh may be overdue while the provider is unavailable."),
      .init("compact", .flag, "false", "A small session: limits the cookie's size so that responses fit a front proxy's 4 KiB of headers."),
      .optional("domain", .text(.hostName), "Shares the cookie with all hosts of this domain."),
      .init("same_site", .choice(["lax", "none"]), "lax", "The cookie's `SameSite` attribute. `none` applies only over HTTPS."),
      .optional(
        "keys", .list(.text(.base64Key), atLeast: 1), secret: true,
        "Keys for the cookie (`tidegate keys generate`). The first encrypts; all decrypt. Defaults to `cluster.keys` or the node's key."),
    ])
}
