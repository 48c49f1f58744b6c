// AWS's standard client settings: environment variables first, then the selected profile of the shared files.

struct AWSSettings: Sendable {
  /// The DNS suffixes of the partitions other than `aws` and `aws-us-gov`, by the prefix of their regions.
  private static let suffixes: [(prefix: String, suffix: String)] = [
    ("cn-", "amazonaws.com.cn"), ("eusc-", "amazonaws.eu"), ("us-iso-", "c2s.ic.gov"), ("us-isob-", "sc2s.sgov.gov"),
    ("eu-isoe-", "cloud.adc-e.uk"), ("us-isof-", "csp.hci.ic.gov"),
  ]

  let environment: [String: String]
  let defaultRegion: String
  var config: SharedFile = SharedFile()
  var credentials: SharedFile = SharedFile()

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
    guard !region.isEmpty, region.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-") }) else {
      throw AWSFailure("the region is not a name like eu-west-1; check AWS_REGION, AWS_DEFAULT_REGION and the profile's region")
    }
    if setting("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS", key: "ignore_configured_endpoint_urls")?.lowercased() != "true" {
      for name in ["AWS_ENDPOINT_URL_\(service.uppercased())", "AWS_ENDPOINT_URL"] {
        if let url = variable(name) { return try ServiceEndpoint(url, setting: name) }
      }
      let selected: [String: String] = profile(selectedProfile ?? "default") ?? [:]
      let services: [String: String]? = selected["services"].flatMap { config.sections["services \($0)"] }
      if let url = services?["\(service).endpoint_url"] ?? selected["endpoint_url"] {
        return try ServiceEndpoint(url, setting: "endpoint_url in the AWS config file")
      }
    }
    let suffix: String = AWSSettings.suffixes.first { region.hasPrefix($0.prefix) }?.suffix ?? "amazonaws.com"
    return try ServiceEndpoint("https://\(hostPrefix ?? service).\(region).\(suffix)", setting: "the endpoint of \(service)")
  }
}
