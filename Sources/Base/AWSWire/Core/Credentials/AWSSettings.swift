// AWS's standard client settings: environment variables first, then the selected profile of the shared files.

struct AWSSettings: Sendable {
  let environment: [String: String]
  let defaultRegion: String
  var config: SharedFile = SharedFile()
  var credentials: SharedFile = SharedFile()
  /// URLs from the node's configuration, by service. The empty name stands for all services.
  var endpoints: [String: String] = [:]

  /// An empty variable counts as unset.
  func variable(_ name: String) -> String? { environment[name].flatMap { $0.isEmpty ? nil : $0 } }

  /// The profile that the environment selects, if any.
  var selectedProfile: String? { variable("AWS_PROFILE") ?? variable("AWS_DEFAULT_PROFILE") }

  /// A profile's settings from both files. The credentials file wins.
  func profile(_ name: String) -> [String: String]? {
    let configured: [String: String]? = config.sections["profile \(name)"] ?? (name == "default" ? config.sections[name] : nil)
    guard let stored = credentials.sections[name] else { return configured }
    return stored.merging(configured ?? [:]) { first, _ in first }
  }

  /// The value of an environment variable, or else of a key in the selected profile.
  func setting(_ name: String, key: String) -> String? { variable(name) ?? profile(selectedProfile ?? "default")?[key] }

  var region: String { variable("AWS_REGION") ?? setting("AWS_DEFAULT_REGION", key: "region") ?? defaultRegion }

  /// Where to send requests (Reference Guide, "Service-specific endpoints").
  /// - Parameter service: its name in the settings, such as `lambda`. It also begins the host name unless `hostPrefix` is given.
  func endpoint(of service: String, hostPrefix: String? = nil, region: String) throws(AWSFailure) -> ServiceEndpoint {
    try AWSSettings.check(region: region)
    guard let configured = configuredEndpoint(names: [service]) else {
      return try standardEndpoint(of: ServiceDescription(named: hostPrefix ?? service), region: region)
    }
    return try ServiceEndpoint(configured.url, setting: configured.setting)
  }

  /// The URL that replaces AWS's endpoint, and the setting that holds it.
  /// - Parameter names: the service's names in the settings, the preferred one first.
  func configuredEndpoint(names: [String]) -> (url: String, setting: String)? {
    for name in names + [""] {
      if let url = endpoints[name] { return (url, name.isEmpty ? "aws.endpoint" : "aws.endpoints.\(name)") }
    }
    if setting("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", key: "ignore_configured_endpoint_urls")?.lowercased() == "true" { return nil }
    for name in names.map({ "AWS_ENDPOINT_URL_\($0.uppercased())" }) + ["AWS_ENDPOINT_URL"] {
      if let url = variable(name) { return (url, name) }
    }
    let selected: [String: String] = profile(selectedProfile ?? "default") ?? [:]
    let services: [String: String]? = selected["services"].flatMap { config.sections["services \($0)"] }
    let url: String? = names.compactMap { services?["\($0).endpoint_url"] }.first ?? selected["endpoint_url"]
    return url.map { ($0, "endpoint_url in the AWS config file") }
  }

  var variant: EndpointTable.Variant {
    EndpointTable.Variant(
      isFIPS: setting("AWS_USE_FIPS_ENDPOINT", key: "use_fips_endpoint")?.lowercased() == "true",
      isDualStack: setting("AWS_USE_DUALSTACK_ENDPOINT", key: "use_dualstack_endpoint")?.lowercased() == "true")
  }

  func standardEndpoint(of service: ServiceDescription, region: String) throws(AWSFailure) -> ServiceEndpoint {
    try AWSSettings.check(region: region)
    guard let host = service.resolve(region: region, variant: variant)?.host else {
      let kind: String = (variant.isFIPS ? "FIPS " : "") + (variant.isDualStack ? "dual-stack " : "")
      throw AWSFailure(
        "\(service.name) has no \(kind)endpoint in \(region); check AWS_USE_FIPS_ENDPOINT and AWS_USE_DUALSTACK_ENDPOINT, "
          + "or configure an endpoint")
    }
    return try ServiceEndpoint("https://\(host)", setting: "the endpoint of \(service.name)")
  }

  /// A global service is signed for one region of its partition, also at a configured endpoint.
  func signingRegion(of service: ServiceDescription, region: String) -> String {
    service.resolve(region: region, variant: variant)?.signingRegion ?? region
  }

  private static func check(region: String) throws(AWSFailure) {
    guard ServiceURI.isLabel(region[...]) else {
      throw AWSFailure("the region is not a name like eu-west-1; check AWS_REGION, AWS_DEFAULT_REGION and the profile's region")
    }
  }
}
