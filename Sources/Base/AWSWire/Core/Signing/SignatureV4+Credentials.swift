// Signs outbound requests with long-term or temporary credentials.
import Runtime

extension SignatureV4 {
  /// Returns the fields to add to `request`: the session token if there is one, the date and the signature.
  public func sign(
    _ request: SignedRequest, with credentials: AWSCredentials, region: String, service: String, at now: WallTime
  ) -> [(name: String, value: String)] {
    let token: [(name: String, value: String)] = credentials.sessionToken.map { [("X-Amz-Security-Token", $0)] } ?? []
    var request: SignedRequest = request
    request.fields += token
    return token + sign(request, keyID: credentials.keyID, secret: credentials.secret, region: region, service: service, at: now)
  }
}
