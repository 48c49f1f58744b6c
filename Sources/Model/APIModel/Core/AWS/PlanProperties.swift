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
  /// Of all stages together, by operation, for example `GET /pets/{id}`.
  public var methods: NamedValues<RateProperties> = [:]
  /// Replaces `methods` if the stages have different throttles. Empty otherwise.
  public private(set) var stageMethods: [StageReference: NamedValues<RateProperties>] = [:]
  public var quota: Quota?

  public init(name: String) { self.name = name }

  public mutating func add(_ stage: StageReference, methods own: NamedValues<RateProperties>) {
    if stageMethods.isEmpty && own != methods { for earlier in stages { stageMethods[earlier] = methods } }
    if !stageMethods.isEmpty { stageMethods[stage, default: [:]].merge(own) }
    stages.append(stage)
    methods.merge(own)
  }

  /// The plan as it applies to one of its stages.
  public func limited(to stage: StageReference) -> PlanProperties {
    var plan: PlanProperties = self
    plan.stages = [stage]
    plan.methods = stageMethods[stage] ?? methods
    plan.stageMethods = [:]
    return plan
  }

  public var usagePlan: UsagePlan {
    if !stageMethods.isEmpty, let first = stages.first {
      return stages.dropFirst().reduce(into: limited(to: first).usagePlan) { $0.join(limited(to: $1).usagePlan) }
    }
    return UsagePlan(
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
