// Reads and writes the settings in the record of a usage plan, which has the form in which `GetUsagePlan` returns it.
import APIModel
import Runtime

extension PlanProperties {
  public init(name: String, record json: JSONValue) {
    func read(_ limits: UsagePlanRecord.Throttle) -> RateProperties {
      RateProperties(storedRate: limits.rate, burst: limits.burst == 0 ? nil : limits.burst.map { Double($0) })
    }
    self.init(name: name)
    let record = UsagePlanRecord(json: json)
    for stage in record.stages {
      let own: [(String, RateProperties)] = stage.throttles.entries.map { (StageProperties.operation($0.key), read($0.part)) }
      add(StageReference(api: stage.apiID, stage: stage.stage), methods: NamedValues(own))
    }
    limits = record.throttle.map(read)
    if let given = record.quota, let unit = QuotaPeriod.Unit(rawValue: given.period.lowercased()) {
      quota = Quota(limit: UInt32(clamping: given.limit ?? 1), period: QuotaPeriod(unit, offset: given.offset ?? 0))
    }
  }

  /// The members `throttle`, `quota` and `apiStages`.
  var record: JSONValue {
    func written(_ limits: RateProperties?) -> JSONValue {
      guard let (rate, burst) = limits?.numbers else { return .null }
      return ["rateLimit": rate, "burstLimit": burst]
    }
    func throttles(_ stage: StageReference) -> [JSONMember] {
      limited(to: stage).methods.map { method in
        let parts: [Substring] = method.name.split(separator: " ", maxSplits: 1)
        return JSONMember(parts.reversed().joined(separator: "/"), written(method.value))
      }
    }
    var result: JSONValue = [
      "apiStages": .array(stages.map { ["apiId": .string($0.api), "stage": .string($0.stage ?? ""), "throttle": .object(throttles($0))] })
    ]
    result[at: "throttle"] = written(limits)
    if let quota {
      let unit: String = quota.period.unit.rawValue.uppercased()
      result[at: "quota"] = ["limit": JSONValue(quota.limit), "period": .string(unit), "offset": JSONValue(quota.period.offset)]
    }
    return result
  }
}
