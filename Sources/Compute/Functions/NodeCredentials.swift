// Where the node's own AWS credentials and secrets are stored. Neither a sandbox nor a code package may contain them.

enum NodeCredentials {
  private static let variables: [String] = [
    "AWS_SHARED_CREDENTIALS_FILE", "AWS_CONFIG_FILE", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
    "TIDEGATE_SECRETS_FILE",
  ]

  /// The files and folders that AWS's credential chain reads, and the node's `secrets.env`. They need not exist.
  static var paths: [String] {
    let environment: [String: String] = ChildProcess.inheritedEnvironment
    return ([environment["HOME"].map { $0 + "/.aws" }] + variables.map { environment[$0] }).compactMap { $0 }
  }
}
