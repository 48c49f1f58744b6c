// Asks an authorization server whether a token is active (RFC 7662).
import AWSWire
import Auth
import Runtime

struct IntrospectionSource: AuthorizerSource {
  private static let responseBytesMax: Int = 64 << 10

  let kind: String = "introspection"
  let takesBearerToken: Bool = true
  private let settings: AuthorizerSettings.Introspection
  private let style: ClaimStyle
  private let fields: [(name: String, value: String)]

  init(_ settings: AuthorizerSettings.Introspection, style: ClaimStyle) {
    (self.settings, self.style) = (settings, style)
    // RFC 6749 §2.3.1.
    let client: String? = settings.clientID.map { id in
      [id, settings.clientSecret ?? ""].map { PercentEncoding.encoded($0.utf8, keepsSlashes: false) }.joined(separator: ":")
    }
    fields =
      [("Content-Type", "application/x-www-form-urlencoded"), ("Accept", "application/json")]
      + (client.map { [("Authorization", "Basic " + Base64Text.string(Array($0.utf8)))] } ?? [])
  }

  func keyParts(of request: RoutedRequest) -> [ArraySlice<UInt8>] { [] }

  func start(_ call: AuthorizerCall, completion: @escaping AuthorizerCall.Completion) {
    // SAFETY: the bytes are copied within the call.
    let token: [UInt8] = (call.identity.first ?? []).withUnsafeBytes { Array(IdentityReader.withoutScheme($0)) }
    guard token.count <= JSONWebToken.bytesMax else { return completion(.rejectedToken(.tooLarge), nil) }
    let form: String = "token=\(PercentEncoding.encoded(token, keepsSlashes: false))&token_type_hint=access_token"
    let request = HTTPClient.Request(
      method: "POST", url: settings.endpoint.url, fields: fields, body: Array(form.utf8), timeout: call.timeout,
      bodyBytesMax: IntrospectionSource.responseBytesMax)
    call.service.client(trustPath: settings.endpoint.trustPath, pem: settings.endpoint.trustPEM).send(request) { outcome in
      switch outcome {
      case .failure(let error): completion(.failed(error.description), nil)
      case .success(let response):
        let (result, bytes) = result(of: response)
        completion(result, bytes)
      }
    }
  }

  private func result(of response: HTTPClient.Response) -> (AuthorizerResult, bytes: Int?) {
    guard response.status == 200 else { return (.failed("the introspection endpoint responded with status \(response.status)"), nil) }
    guard let json = try? JSONValue.parse(response.body, limits: JSONLimits(depthMax: 16)), let isActive = json["active"]?.boolValue else {
      return (.failed("the introspection response is not JSON with a Boolean `active`"), nil)
    }
    do throws(TokenRejection) {
      guard isActive else { throw .inactive }
      let claims = try TokenClaims(json)
      // The server also finds refresh tokens, whatever `token_type_hint` says (RFC 7662 §2.1).
      guard !claims.isRefreshToken else { throw .tokenUse }
      guard settings.issuers.isEmpty || TokenRules.contains(settings.issuers, claims.issuer ?? "") else { throw .issuer }
      let rules = TokenRules(audiences: settings.audiences, claims: settings.claims, leeway: settings.leeway, requiresExpiry: false)
      let token = VerifiedToken(claims, validity: try rules.check(claims), style: style)
      return (.token(token), VerifiedToken.bytes(for: claims, textBytes: response.body.count))
    } catch { return (.rejectedToken(error), 0) }
  }
}
