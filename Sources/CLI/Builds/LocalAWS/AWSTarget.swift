// Decides where an application's calls to AWS's services go.
import AWSWire
import Foundation

public enum AWSTarget: Equatable, Sendable {
  /// MiniStack, with the template's resources.
  case local
  /// The server of `--aws-endpoint`, in which the template's resources are created.
  case server(String)
  /// The server of `AWS_ENDPOINT_URL`. Its resources are the user's business.
  case existing(String)
  case aws

  static let domains: [String] = ["amazonaws.com", "amazonaws.com.cn", "amazonaws.eu", "api.aws", "on.aws", "amazoncognito.com"]
  private static let credentialVariables: [String] = [
    "AWS_ACCESS_KEY_ID", "AWS_PROFILE", "AWS_SHARED_CREDENTIALS_FILE", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
  ]

  /// A regular expression for Python and JavaScript that finds what `isAtAWS` accepts.
  static let hostPattern: String = "[.](" + domains.joined(separator: "|").replacingOccurrences(of: ".", with: "[.]") + ")[.]?$"

  public static func isAtAWS(_ host: String) -> Bool {
    domains.contains { host.lowercased().hasSuffix("." + $0) || host.lowercased().hasSuffix(".\($0).") }
  }

  public init(_ options: ProjectOptions) {
    let hasCredentials: Bool =
      AWSTarget.credentialVariables.contains { options.environment[$0] != nil }
      || options.environment["AWS_EC2_METADATA_DISABLED"]?.lowercased() == "false"
    if let url = options.awsEndpoint {
      self = .server(url)
    } else if options.callsAWS {
      self = .aws
    } else if let url = options.environment["AWS_ENDPOINT_URL"], !url.isEmpty {
      self = .existing(url)
    } else if hasCredentials {
      self = .aws
    } else {
      // No integration calls this service, so an endpoint for it is the one for all services.
      self = AWSTarget.configuredEndpoints(of: ["budgets"]).first.map { .existing($0.value) } ?? .local
    }
  }

  /// The endpoints that this process's environment and the AWS config file set, by service.
  static func configuredEndpoints(of services: [String]) -> [String: String] {
    let directory = ServiceDirectory(environment: ProcessInfo.processInfo.environment, defaultRegion: "us-east-1", endpoints: [:]) { _ in }
    defer { directory.shutdown() }
    var urls: [String: String] = [:]
    for name in services {
      guard let endpoint = try? directory.endpoint(of: ServiceDescription(named: name), region: "us-east-1") else { continue }
      if endpoint.setting != nil { urls[name] = endpoint.url }
    }
    return urls
  }

  public var createsResources: Bool {
    switch self {
    case .local, .server: true
    case .existing, .aws: false
    }
  }

  /// The user's own server.
  var url: String? {
    switch self {
    case .server(let url), .existing(let url): url
    case .local, .aws: nil
    }
  }
}
