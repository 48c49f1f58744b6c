// A usage plan in AWS's terms, from a template or from the management API.

public struct PlanProperties: Equatable, Sendable {
  public struct Quota: Hashable, Sendable {
    public var limit: UInt32
    public var period: QuotaPeriod

    public init(limit: UInt32, period: QuotaPeriod) { (self.limit, self.period) = (limit, period) }
  }

  public var name: String
  public var stages: [StageReference] = []
  public var limits: RateProperties?
  /// By operation, for example `GET /pets/{id}`.
  public var methods: NamedValues<RateProperties> = [:]
  public var quota: Quota?

  public init(name: String) { self.name = name }

  public var usagePlan: UsagePlan {
    UsagePlan(
      name: name, apis: stages.map(\.description), throttles: limits?.throttle.map { [$0] } ?? [],
      methods: methods.compactMap { method in method.value.throttle.map { (method.name, [$0]) } }, quota: quota)
  }
}

extension UsagePlan {
  /// A plan whose throttles count the requests of each key separately.
  public init(name: String, apis: [String], throttles: [Throttle], methods: [(String, [Throttle])], quota: PlanProperties.Quota?) {
    func limits(_ throttles: [Throttle], _ scope: String, _ name: String) -> [RateLimit] {
      RateLimit.all(throttles, scope: scope, name: name).map { limit in
        var limit: RateLimit = limit
        if !limit.subjects.contains(.apiKey) { limit.subjects.insert(.apiKey, at: 0) }
        return limit
      }
    }
    self.init(name: name, apis: apis, limits: limits(throttles, "plan \(name)", "plan"))
    for (operation, throttles) in methods { methodLimits[operation] = limits(throttles, "plan \(name) \(operation)", "plan-method") }
    self.quota = quota.map { RateLimit(quota: $0.limit, in: $0.period, scope: "plan \(name)") }
  }
}
