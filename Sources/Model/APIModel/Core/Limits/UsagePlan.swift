// API keys and usage plans as values (API Gateway developer guide, "Usage plans and API keys for REST APIs"). `KeyTable` and `KeyGate`
// enforce them.
import Runtime

/// What a client sends in `x-api-key`.
public struct APIKey: Hashable, Sendable {
  /// What logs and reports call it. What it has used stays with its name when it gets another value.
  public var name: String
  /// Of its value, which nobody here keeps.
  public var digest: SHA256Digest
  public var isEnabled: Bool
  /// Names of usage plans.
  public var plans: [String]

  public init(name: String, digest: SHA256Digest, isEnabled: Bool = true, plans: [String]) {
    self.name = name
    self.digest = digest
    self.isEnabled = isEnabled
    self.plans = plans
  }
}

/// What its keys may ask of some APIs, each for itself.
public struct UsagePlan: Hashable, Sendable {
  public var name: String
  /// APIs by name or identifier, or one stage of them: `Petstore/prod`.
  public var apis: [String]
  /// Of all requests of a key.
  public var limits: [RateLimit]
  /// Of those to one route or operation, by its key, `GET /pets/{id}`; asked before.
  public var methodLimits: [String: [RateLimit]]
  /// Replaces `methodLimits` if they differ between the entries of `apis`: by entry, then by route.
  public var stageMethodLimits: [String: [String: [RateLimit]]] = [:]
  public var quota: RateLimit?

  public init(name: String, apis: [String], limits: [RateLimit] = [], methodLimits: [String: [RateLimit]] = [:], quota: RateLimit? = nil) {
    self.name = name
    self.apis = apis
    self.limits = limits
    self.methodLimits = methodLimits
    self.quota = quota
  }

  /// - Parameter api: an entry of `apis`.
  public func methodLimits(of api: String) -> [String: [RateLimit]] { stageMethodLimits[api] ?? methodLimits }

  /// Adds the stages of another part of this plan. Each stage keeps its own limits for methods.
  public mutating func join(_ other: UsagePlan) {
    let isUniform: Bool = stageMethodLimits.isEmpty && other.stageMethodLimits.isEmpty && methodLimits == other.methodLimits
    if !isUniform {
      if stageMethodLimits.isEmpty { for api in apis { stageMethodLimits[api] = methodLimits } }
      for api in other.apis { stageMethodLimits[api] = other.methodLimits(of: api) }
      methodLimits = [:]
    }
    apis += other.apis
  }

  /// - Parameters:
  ///   - names: what the API is called: its name, its identifier.
  ///   - stage: nil for an API without stages.
  public func covers(_ names: [String], stage: String?) -> Bool {
    names.contains { name in apis.contains(name) || stage.map { apis.contains("\(name)/\($0)") } ?? false }
  }

  /// Whether two entries of `apis` have requests in common: an API has all of its stages.
  public static func overlap(_ one: String, _ other: String) -> Bool {
    one == other || one.hasPrefix("\(other)/") || other.hasPrefix("\(one)/")
  }
}

extension RateLimit {
  /// A quota: so many units of each API key in a period.
  public init(quota units: UInt32, in period: QuotaPeriod, scope: String) {
    let days: UInt64 =
      switch period.unit {
      case .day: 1
      case .week: 7
      case .month: 30
      }
    // A quota of another period begins at nothing.
    self.init(
      scope: "\(scope) \(period.unit)", name: "quota", units: units, period: days * 86_400_000_000_000, burst: units,
      algorithm: .slidingWindow, subjects: [.apiKey], quotaPeriod: period)
  }
}
