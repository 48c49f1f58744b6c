// Selects the source of credentials in the order of AWS's SDKs. `CredentialFetcher` then fetches from it.
import Runtime

/// The first source that is configured is the only one used: an error never makes the node act under another identity.
indirect enum CredentialSource: Sendable, Equatable {
  struct Role: Sendable, Equatable {
    var arn: String
    var sessionName: String?
    var externalID: String?
    var durationSeconds: String?
  }

  case keys(AWSCredentials)
  case assumeRole(Role, using: CredentialSource)
  case webIdentity(Role, tokenFile: String)
  case process(command: String, profile: String)
  case container(ServiceEndpoint)
  case instance(ServiceEndpoint)

  private static let roleChainMax: Int = 16
  /// The link-local addresses of ECS and EKS Pod Identity.
  private static let containerHosts: Set<String> = ["169.254.170.2", "169.254.170.23", "fd00:ec2::23", "localhost"]

  /// Whether AWS may go on accepting expired credentials of this source while it cannot issue new ones ("static stability").
  var outlastsOutages: Bool {
    switch self {
    case .keys, .process: false
    case .assumeRole, .webIdentity, .container, .instance: true
    }
  }

  static func select(_ settings: AWSSettings) throws(AWSFailure) -> CredentialSource {
    if let source = try environment(settings) { return source }
    let name: String = settings.selectedProfile ?? "default"
    let selected: [String: String]? = settings.profile(name)
    if selected == nil, name != "default" {
      throw AWSFailure("AWS_PROFILE names the profile `\(Shown.text(name))`, which is in neither the AWS config nor the credentials file")
    }
    if selected?["role_arn"] == nil, let file = settings.variable("AWS_WEB_IDENTITY_TOKEN_FILE") {
      guard let arn = settings.variable("AWS_ROLE_ARN") else { throw AWSFailure("AWS_WEB_IDENTITY_TOKEN_FILE is set without AWS_ROLE_ARN") }
      return .webIdentity(Role(arn: arn, sessionName: settings.variable("AWS_ROLE_SESSION_NAME")), tokenFile: file)
    }
    if let source = try profile(name, settings, visited: []) { return source }
    if let source = try containerEndpoint(settings) { return source }
    if let source = try instanceEndpoint(settings) { return source }
    throw AWSFailure("no source is configured, and AWS_EC2_METADATA_DISABLED turns the instance role off; \(advice)")
  }

  static let advice: String = "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, select a profile with AWS_PROFILE, or attach a role"

  private static func environment(_ settings: AWSSettings) throws(AWSFailure) -> CredentialSource? {
    try pair(
      settings.variable("AWS_ACCESS_KEY_ID"), settings.variable("AWS_SECRET_ACCESS_KEY"), token: settings.variable("AWS_SESSION_TOKEN"),
      incomplete: "only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set; set both or neither")
  }

  private static func pair(_ keyID: String?, _ secret: String?, token: String?, incomplete: String) throws(AWSFailure) -> CredentialSource?
  {
    if keyID == nil && secret == nil { return nil }
    guard let keyID, let secret else { throw AWSFailure(incomplete) }
    return .keys(AWSCredentials(keyID: keyID, secret: secret, sessionToken: token))
  }

  /// - Parameter visited: the profiles whose `source_profile` led here.
  private static func profile(_ name: String, _ settings: AWSSettings, visited: [String]) throws(AWSFailure) -> CredentialSource? {
    guard let values = settings.profile(name) else { return nil }
    let subject: String = "the profile `\(Shown.text(name))`"
    let stored: CredentialSource? = try pair(
      values["aws_access_key_id"], values["aws_secret_access_key"], token: values["aws_session_token"],
      incomplete: "\(subject) has only one of aws_access_key_id and aws_secret_access_key")
    // A source profile's own keys win over its role, which lets a profile be its own source.
    if let stored, !visited.isEmpty { return stored }
    guard !visited.contains(name), visited.count < roleChainMax else {
      throw AWSFailure("source_profile forms a loop, or a chain of more than \(roleChainMax) roles, at \(subject)")
    }
    if let arn = values["role_arn"] {
      if values["mfa_serial"] != nil { throw AWSFailure("\(subject) has mfa_serial, but a server cannot prompt for a code") }
      let role = Role(
        arn: arn, sessionName: values["role_session_name"], externalID: values["external_id"], durationSeconds: values["duration_seconds"])
      if let file = values["web_identity_token_file"] { return .webIdentity(role, tokenFile: file) }
      let source: CredentialSource? =
        switch (values["source_profile"], values["credential_source"]) {
        case (let parent?, nil): try profile(parent, settings, visited: visited + [name])
        case (nil, "Environment"?): try environment(settings)
        case (nil, "EcsContainer"?): try containerEndpoint(settings)
        case (nil, "Ec2InstanceMetadata"?): try instanceEndpoint(settings)
        case _: nil
        }
      guard let source else {
        throw AWSFailure("\(subject) has role_arn, so it needs either a source_profile or a credential_source that provides credentials")
      }
      return .assumeRole(role, using: source)
    }
    if let stored { return stored }
    if let command = values["credential_process"] { return .process(command: command, profile: name) }
    if ["sso_session", "sso_start_url", "login_session"].contains(where: { values[$0] != nil }) {
      throw AWSFailure(
        "\(subject) uses a browser sign-in, which is not supported; use another profile with "
          + "`credential_process = aws configure export-credentials --profile \(Shown.text(name))`")
    }
    return nil
  }

  private static func containerEndpoint(_ settings: AWSSettings) throws(AWSFailure) -> CredentialSource? {
    let (relative, full): (String, String) = ("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI")
    if let path = settings.variable(relative) {
      guard path.hasPrefix("/") else { throw AWSFailure("\(relative) must begin with a slash") }
      return .container(try ServiceEndpoint("http://169.254.170.2\(path)", setting: relative))
    }
    guard let url = settings.variable(full) else { return nil }
    let endpoint = try ServiceEndpoint(url, setting: full)
    let isLocal: Bool = containerHosts.contains(endpoint.host) || SocketAddress(host: endpoint.host, port: 1)?.isLoopback == true
    guard endpoint.isSecure || isLocal else {
      throw AWSFailure("\(full) would fetch credentials unencrypted from \(endpoint.host); use https or a loopback address")
    }
    return .container(endpoint)
  }

  private static func instanceEndpoint(_ settings: AWSSettings) throws(AWSFailure) -> CredentialSource? {
    if settings.variable("AWS_EC2_METADATA_DISABLED")?.lowercased() == "true" { return nil }
    let name: String = "AWS_EC2_METADATA_SERVICE_ENDPOINT"
    let isIPv6: Bool = settings.setting("\(name)_MODE", key: "ec2_metadata_service_endpoint_mode")?.lowercased() == "ipv6"
    let url: String =
      settings.setting(name, key: "ec2_metadata_service_endpoint") ?? (isIPv6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254")
    return .instance(try ServiceEndpoint(url, setting: name))
  }
}
