// An access key, and the JSON and XML documents in which credential sources return one.
import Runtime

public struct AWSCredentials: Sendable, Equatable, CustomStringConvertible {
  public let keyID: String
  public let secret: String
  public let sessionToken: String?
  /// Nil if the credentials do not expire or their source does not say.
  public let expiration: WallTime?

  public init(keyID: String, secret: String, sessionToken: String? = nil, expiration: WallTime? = nil) {
    (self.keyID, self.secret, self.sessionToken, self.expiration) = (keyID, secret, sessionToken, expiration)
  }

  /// Omits the secret and the token, so that interpolating credentials into a message is harmless.
  public var description: String { "access key \(keyID)" }
}

extension AWSCredentials {
  /// Reads the document of the container endpoint, the instance metadata service or a `credential_process`.
  init(json: [UInt8], from source: String) throws(AWSFailure) {
    guard let document = try? JSONValue.parse(json) else { throw AWSFailure("\(source) did not return valid JSON") }
    // The instance metadata service reports some errors with status 200.
    if let code = document["Code"]?.stringValue, code != "Success", document["AccessKeyId"] == nil {
      throw AWSFailure("\(source) returned \(ServiceError(status: 200, body: json, hiding: []))")
    }
    try self.init(from: source) { document[$0]?.stringValue }
  }

  /// Reads the response to `AssumeRole` or `AssumeRoleWithWebIdentity`.
  init(xml: [UInt8], from source: String) throws(AWSFailure) { try self.init(from: source) { AWSText.element($0, in: xml) } }

  private init(from source: String, _ value: (String) -> String?) throws(AWSFailure) {
    guard let keyID = value("AccessKeyId"), let secret = value("SecretAccessKey"), !keyID.isEmpty, !secret.isEmpty else {
      throw AWSFailure("\(source) returned no AccessKeyId or no SecretAccessKey")
    }
    let expiration: WallTime? = value("Expiration").flatMap(AWSText.timestamp)
    if expiration == nil, value("Expiration") != nil { throw AWSFailure("\(source) returned an Expiration that is not an ISO 8601 time") }
    let token: String? = value("SessionToken") ?? value("Token")
    self.init(keyID: keyID, secret: secret, sessionToken: token == "" ? nil : token, expiration: expiration)
  }
}
