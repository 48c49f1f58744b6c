// Reads and writes the settings in the record of a usage plan, which has the form in which `GetUsagePlan` returns it.
import APIModel
import Runtime

extension PlanProperties {
  public init(name: String, record: JSONValue) {
    func read(_ limits: JSONValue) -> RateProperties {
      // A burst that was left out is stored as 0.
      RateProperties(record: limits[at: "rateLimit"], burst: limits.integer("burstLimit") == 0 ? JSONValue.null : limits[at: "burstLimit"])
    }
    self.init(name: name)
    for stage in record[at: "apiStages"].elements {
      stages.append(StageReference(api: stage.string("apiId"), stage: stage.string("stage")))
      for method in stage[at: "throttle"].members { methods[StageProperties.operation(method.name)] = read(method.value) }
    }
    limits = record["throttle"].map(read)
    if let given = record["quota"], let unit = QuotaPeriod.Unit(rawValue: given.string("period").lowercased()) {
      quota = Quota(limit: UInt32(clamping: given.integer("limit") ?? 1), period: QuotaPeriod(unit, offset: given.integer("offset") ?? 0))
    }
  }

  /// The members `throttle`, `quota` and `apiStages`.
  var record: JSONValue {
    func written(_ limits: RateProperties?) -> JSONValue {
      guard let (rate, burst) = limits?.numbers else { return .null }
      return ["rateLimit": rate, "burstLimit": burst]
    }
    let throttles: [JSONMember] = methods.map { method in
      let parts: [Substring] = method.name.split(separator: " ", maxSplits: 1)
      return JSONMember(parts.reversed().joined(separator: "/"), written(method.value))
    }
    var result: JSONValue = [
      "apiStages": .array(stages.map { ["apiId": .string($0.api), "stage": .string($0.stage ?? ""), "throttle": .object(throttles)] })
    ]
    result[at: "throttle"] = written(limits)
    if let quota {
      let unit: String = quota.period.unit.rawValue.uppercased()
      result[at: "quota"] = ["limit": JSONValue(quota.limit), "period": .string(unit), "offset": JSONValue(quota.period.offset)]
    }
    return result
  }
}
