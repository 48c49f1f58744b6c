// The region and endpoints that environment variables select, for callers that must not read the shared files.

public struct AWSEnvironment: Sendable {
  private let settings: AWSSettings

  public init(_ environment: [String: String]) { settings = AWSSettings(environment: environment, defaultRegion: "") }

  public var region: String? { settings.region.isEmpty ? nil : settings.region }

  /// Scheme, host and port of a service.
  /// - Parameter service: its name in `AWS_ENDPOINT_URL_<SERVICE>`, in lower case.
  public func origin(of service: String, hostPrefix: String, region: String) throws(AWSFailure) -> String {
    let endpoint: ServiceEndpoint = try settings.endpoint(of: service, hostPrefix: hostPrefix, region: region)
    guard endpoint.path("").isEmpty else { throw AWSFailure("the URL in AWS_ENDPOINT_URL or its form for \(service) must not have a path") }
    return endpoint.origin
  }
}
