// The region and endpoints that environment variables select. The profile adds only its choice of FIPS and dual-stack.

public struct AWSEnvironment: Sendable {
  private let settings: AWSSettings

  public init(_ environment: [String: String]) { settings = AWSSettings(environment: environment, defaultRegion: "") }

  public var region: String? { settings.region.isEmpty ? nil : settings.region }

  /// Scheme, host and port of a service.
  /// - Parameter service: its name in `AWS_ENDPOINT_URL_<SERVICE>`, in lower case.
  public func origin(of service: String, hostPrefix: String, region: String) throws(AWSFailure) -> String {
    if settings.configuredEndpoint(names: [service]) == nil {
      // An export with keys of its own needs no shared files. For any other, the credential chain reports a file that it cannot read.
      let complete: AWSSettings = (try? CredentialFetcher.addingSharedFiles(to: settings)) ?? settings
      return try complete.standardEndpoint(of: ServiceDescription(named: hostPrefix), region: region).origin
    }
    let endpoint: ServiceEndpoint = try settings.endpoint(of: service, hostPrefix: hostPrefix, region: region)
    guard endpoint.path("").isEmpty else { throw AWSFailure("the URL in AWS_ENDPOINT_URL or its form for \(service) must not have a path") }
    return endpoint.origin
  }
}
