// One authorizer as a plain value, whether it comes from the configuration, a document or a template.
import APIModel

public struct AuthorizerSettings: Hashable, Sendable {
  public enum Kind: Hashable, Sendable {
    case jwt(JWT)
    case introspection(Introspection)
    case function(Function)
    case forward(Forward)
    case login(LoginSettings)
  }

  public struct JWT: Hashable, Sendable {
    public var issuers: [TokenIssuer]
    public var algorithms: [TokenAlgorithm] = TokenAlgorithm.allCases
    /// Nil for the issuer's setting.
    public var leeway: Duration?
    /// Cognito's rules: a route with scopes takes access tokens, and any other route takes ID tokens.
    public var isCognito: Bool = false
    /// Issuer settings for this authorizer alone. They come before those of the node.
    public var sources: [IssuerSettings] = []

    public init(issuers: [TokenIssuer]) { self.issuers = issuers }
  }

  /// An endpoint that says whether a token is active (RFC 7662).
  public struct Introspection: Hashable, Sendable {
    public var endpoint: Endpoint
    public var clientID: String?
    public var clientSecret: String?
    /// The response must name one of them. If empty, `iss` is not checked.
    public var issuers: [String] = []
    public var audiences: [String] = []
    public var claims: [ClaimRule] = []
    public var leeway: Duration = .zero

    public init(endpoint: Endpoint) { self.endpoint = endpoint }
  }

  /// A Lambda authorizer.
  public struct Function: Hashable, Sendable {
    public enum Event: Hashable, Sendable {
      case token
      /// The REQUEST event of a REST API.
      case request
      case version1
      case version2
    }

    /// A function's name or ARN, or an integration URI. It may contain stage variables.
    public var address: String
    public var event: Event
    public var hasSimpleResponses: Bool = false

    public init(address: String, event: Event) { (self.address, self.event) = (address, event) }
  }

  /// An HTTP endpoint whose status decides.
  public struct Forward: Hashable, Sendable {
    public var endpoint: Endpoint
    /// Headers of an allowing response that become the authorizer's context, in lower case.
    public var contextHeaders: [String] = []
    /// Whether a cached result holds only for the same method and URL.
    public var cachesByURL: Bool = true
    /// Whether `Set-Cookie` of an allowing response goes to the client.
    public var passesCookies: Bool = true
    /// Whether the log reports that cookies are passed, because the configuration does not say if they should be.
    public var reportsCookies: Bool = false
    /// Set for the `auth-url` of an Ingress.
    public var subrequest: AuthSubrequest?

    public init(endpoint: Endpoint) { self.endpoint = endpoint }
  }

  public struct Endpoint: Hashable, Sendable {
    public var url: String
    /// A PEM file of certificate authorities, instead of the system's.
    public var trustPath: String?
    /// The same as text.
    public var trustPEM: String?

    public init(url: String, trustPath: String? = nil) { (self.url, self.trustPath) = (url, trustPath) }
  }

  public var name: String
  public var kind: Kind
  /// All must be present in a request. Their values are the key of cached results.
  public var identity: [IdentitySource]
  /// A regular expression for the token of a TOKEN authorizer, or for the `aud` of a Cognito token.
  public var validation: String?
  /// How long results are cached. Verified JWTs are cached until they expire.
  public var ttl: Duration = .zero
  public var timeout: Duration = .seconds(10)

  public init(name: String, kind: Kind, identity: [IdentitySource]) { (self.name, self.kind, self.identity) = (name, kind, identity) }
}

/// A part of a request that identifies the caller.
public enum IdentitySource: Hashable, Sendable {
  /// In lower case.
  case header(String)
  case query(String)
  case cookie(String)
  case stageVariable(String)
  /// The name after `$context.`.
  case context(String)

  private static let prefixes: [(text: String, make: @Sendable (String) -> IdentitySource)] = [
    ("header:", { .header($0.lowercased()) }), ("method.request.header.", { .header($0.lowercased()) }),
    ("method.request.multivalueheader.", { .header($0.lowercased()) }), ("$request.header.", { .header($0.lowercased()) }),
    ("route.request.header.", { .header($0.lowercased()) }), ("query:", { .query($0) }), ("method.request.querystring.", { .query($0) }),
    ("method.request.multivaluequerystring.", { .query($0) }), ("$request.querystring.", { .query($0) }),
    ("route.request.querystring.", { .query($0) }), ("cookie:", { .cookie($0) }), ("stageVariables.", { .stageVariable($0) }),
    ("$stageVariables.", { .stageVariable($0) }), ("context.", { .context($0) }), ("$context.", { .context($0) }),
  ]

  /// Reads `header:NAME`, `query:NAME`, `cookie:NAME`, or an identity source as any kind of AWS API writes it.
  public init?(_ text: String) {
    let text: String = text.hasPrefix("${") && text.hasSuffix("}") ? "$" + text.dropFirst(2).dropLast() : text
    if text == "$request.path" {
      self = .context("path")
      return
    }
    guard let prefix = IdentitySource.prefixes.first(where: { text.hasPrefix($0.text) }), text.count > prefix.text.count else { return nil }
    self = prefix.make(String(text.dropFirst(prefix.text.count)))
  }
}

/// How a node reaches an issuer, and how it treats the issuer's clock.
public struct IssuerSettings: Hashable, Sendable {
  /// An issuer's URL, or a leading part of it that ends before a slash.
  public var prefix: String
  /// Replaces `prefix` in the addresses that are fetched.
  public var address: String?
  public var keySetURL: String?
  public var trustPath: String?
  /// Certificate authorities as text, instead of `trustPath`.
  public var trustPEM: String?
  /// A JWK Set. If it is given, nothing is fetched.
  public var keySet: String?
  public var refresh: Duration = .seconds(300)
  public var leeway: Duration = .zero

  public init(prefix: String) { self.prefix = KeyLocation.withoutSlash(prefix) }

  public func location(of issuer: String) -> KeyLocation {
    KeyLocation(
      issuer: issuer, address: address.map { KeyLocation.withoutSlash($0) + issuer.dropFirst(prefix.count) }, keySetURL: keySetURL)
  }
}

/// The `authorizers` and `issuers` of a node's configuration.
public struct AuthorizerCatalog: Hashable, Sendable {
  public var authorizers: [String: AuthorizerSettings] = [:]
  public var issuers: [IssuerSettings] = []

  public init() {}

  /// The entry with the longest matching prefix, or the defaults.
  public func settings(ofIssuer url: String) -> IssuerSettings {
    issuers.filter { (url + "/").hasPrefix($0.prefix + "/") }.max { $0.prefix.count < $1.prefix.count } ?? IssuerSettings(prefix: url)
  }
}
