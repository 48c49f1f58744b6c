// Gives a local function the credentials of its role.
import APIModel
import AWSWire
import Auth
import Config
import Proxy
import Runtime

extension IdentityService {
  /// Variables with which the operator has chosen other credentials for a function.
  private static let credentialVariables: [String] = [
    "AWS_ACCESS_KEY_ID", "AWS_PROFILE", "AWS_SHARED_CREDENTIALS_FILE", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_EC2_METADATA_DISABLED",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
  ]

  static func hasOwnCredentials(_ function: FunctionDefinition, shared: [String: String]) -> Bool {
    credentialVariables.contains { name in
      guard let value = function.environment[name] ?? shared[name] else { return false }
      return name != "AWS_EC2_METADATA_DISABLED" || value.lowercased() != "true"
    }
  }

  /// The function with its role's credentials in its environment, unless it has no role or has credentials already.
  /// - Parameter shared: the variables that every function gets.
  func withCredentials(
    _ function: FunctionDefinition, isUploaded: Bool, shared: [String: String], in configuration: Configuration?
  ) throws(DataFile.Fault) -> FunctionDefinition {
    var result: FunctionDefinition = function
    // Policies are looked up for each request, so a change to them need not restart the function.
    result.role = nil
    guard !IdentityService.hasOwnCredentials(function, shared: shared), let role = function.role, let configuration,
      let credentials = try credentials(of: role, function: function.name, isUploaded: isUploaded, in: configuration)
    else { return result }
    result.use(credentials)
    return result
  }
}

extension FunctionDefinition {
  /// For a call without a node: a session of the function's role, under a key that nothing else has.
  public mutating func useUnverifiableCredentials(account: String) {
    let issuer: SessionIssuer = SessionIssuer(keys: [SHA256Hasher().digest(String(UInt64.random(in: .min ... .max)))])
    let session: SessionIssuer.Session = SessionIssuer.Session(
      principalARN: "arn:aws:iam::\(account):role/\(role?.name ?? name)", name: name, issued: SystemTime().wall(), expiration: nil)
    if !IdentityService.hasOwnCredentials(self, shared: [:]), let credentials = issuer.issue(session) { use(credentials) }
  }

  fileprivate mutating func use(_ credentials: AWSCredentials) {
    environment["AWS_ACCESS_KEY_ID"] = credentials.keyID
    environment["AWS_SECRET_ACCESS_KEY"] = credentials.secret
    environment["AWS_SESSION_TOKEN"] = credentials.sessionToken
  }
}
