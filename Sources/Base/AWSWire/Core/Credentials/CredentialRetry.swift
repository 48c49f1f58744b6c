// How often a request to a credential source is attempted within one refresh, with botocore's settings and defaults.
import Runtime

struct CredentialRetry: Sendable {
  static let container: CredentialRetry = CredentialRetry(attempts: 3, timeout: .seconds(5), firstPause: .seconds(1), growth: 1)

  private static let settingMax: Int = 100
  private static let transientCodes: Set<String> = [
    "IDPCommunicationError", "RequestTimeout", "RequestTimeoutException", "PriorRequestNotComplete", "Throttling", "ThrottlingException",
    "ThrottledException", "RequestThrottled", "RequestThrottledException", "RequestLimitExceeded", "TooManyRequestsException",
  ]
  private static let denialCodes: Set<String> = [
    "AccessDenied", "IDPRejectedClaim", "InvalidIdentityToken", "MalformedPolicyDocument", "PackedPolicyTooLarge",
    "RegionDisabledException",
  ]

  let attempts: Int
  /// For each attempt.
  let timeout: Duration
  private let firstPause: Duration
  private let growth: Int

  static func sts(_ settings: AWSSettings) throws(AWSFailure) -> CredentialRetry {
    let attempts: Int = try number("AWS_MAX_ATTEMPTS", key: "max_attempts", in: settings) ?? 3
    return CredentialRetry(attempts: attempts, timeout: .seconds(10), firstPause: .milliseconds(250), growth: 2)
  }

  static func instance(_ settings: AWSSettings) throws(AWSFailure) -> CredentialRetry {
    let attempts: Int = try number("AWS_METADATA_SERVICE_NUM_ATTEMPTS", key: "metadata_service_num_attempts", in: settings) ?? 1
    let seconds: Int = try number("AWS_METADATA_SERVICE_TIMEOUT", key: "metadata_service_timeout", in: settings) ?? 2
    return CredentialRetry(attempts: attempts, timeout: .seconds(seconds), firstPause: .zero, growth: 1)
  }

  /// - Parameter attempt: counts from 1.
  func pause(after attempt: Int) -> Duration { (1..<attempt).reduce(firstPause) { pause, _ in min(pause * growth, .seconds(20)) } }

  /// Whether STS may accept the same request a moment later.
  static func isTransient(_ error: ServiceError) -> Bool {
    [500, 502, 503, 504].contains(error.status) || transientCodes.contains(error.code)
  }

  /// Whether STS has decided against the request, which is no outage.
  static func isDenial(_ error: ServiceError) -> Bool { denialCodes.contains(error.code) }

  /// A value outside 1 to `settingMax` counts as the nearest one within.
  private static func number(_ name: String, key: String, in settings: AWSSettings) throws(AWSFailure) -> Int? {
    guard let text = settings.setting(name, key: key) else { return nil }
    guard let value = Int(text) else { throw AWSFailure("\(name), or \(key) in the profile, is not a whole number") }
    return min(max(value, 1), settingMax)
  }
}
