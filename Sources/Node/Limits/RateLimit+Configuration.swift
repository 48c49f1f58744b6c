// Owns the limits of a configuration in the words of the gateway: what each counts for, and what clients know it by.
import APIModel
import Config
import Gateway

extension Configuration {
  /// The limits of all APIs together.
  var limitsOfAll: [RateLimit] { RateLimit.all(throttles, scope: "", name: "account") }
}

extension AdmissionRules {
  init(_ route: PlainRoute, of api: APISettings) {
    let limits =
      route.throttles.map { RateLimit.all($0, scope: "\(api.name) \(route.key)", name: "route") }
      ?? RateLimit.all(api.throttles, scope: api.name, name: "api")
    self.init(limits, cost: route.cost, needsKey: route.needsKey ?? api.needsKey, priority: route.priority)
  }
}

extension StageOptions {
  /// - Parameter id: the API's identifier.
  mutating func limit(_ stage: StageDefinition, of api: APISettings, id: String) {
    let limits =
      stage.throttles.map { RateLimit.all($0, scope: "\(id)/\(stage.name)", name: "stage") }
      ?? RateLimit.all(api.throttles, scope: "\(id)/*", name: "api")
    admission = AdmissionRules(limits, needsKey: api.needsKey)
    caching = stage.caching
    isDetailed = stage.isDetailed
    for entry in stage.methodSettings {
      let method = entry.value
      if let own = method.caching { cachings[entry.name] = own }
      executions[entry.name] = method.execution
      if let own = method.isDetailed { details[entry.name] = own }
      let own = method.throttles.map { RateLimit.all($0, scope: "\(id)/\(stage.name) \(entry.name)", name: "method") }
      admissions[entry.name] = AdmissionRules(
        own ?? limits, cost: method.cost,
        needsKey: method.needsKey ?? (api.needsKey && !StageOptions.isPreflight(entry.name)), priority: method.priority)
    }
  }
}
