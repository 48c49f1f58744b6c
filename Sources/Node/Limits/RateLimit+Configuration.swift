// Owns the limits of a configuration in the words of the gateway: what each counts for, and what clients know it by.
import APIModel
import Config
import Gateway

extension Configuration {
  /// The limits of all APIs together.
  var limitsOfAll: [RateLimit] { RateLimit.all(throttles, scope: "", name: "account") }
}

extension AdmissionRules {
  init(_ route: Configuration.Route, of api: Configuration.API) {
    let limits =
      route.throttles.map { RateLimit.all($0, scope: "\(api.name) \(route.key)", name: "route") }
      ?? RateLimit.all(api.throttles, scope: api.name, name: "api")
    self.init(limits, cost: route.cost, needsKey: route.needsKey ?? api.needsKey, priority: route.priority)
  }
}

extension StageOptions {
  /// - Parameter id: the API's identifier.
  mutating func limit(_ stage: Configuration.Stage, of api: Configuration.API, id: String) {
    let limits =
      stage.throttles.map { RateLimit.all($0, scope: "\(id)/\(stage.name)", name: "stage") }
      ?? RateLimit.all(api.throttles, scope: "\(id)/*", name: "api")
    admission = AdmissionRules(limits, needsKey: api.needsKey)
    caching = stage.caching
    isDetailed = stage.isDetailed
    for method in stage.methods {
      if let own = method.caching { cachings[method.operation] = own }
      executions[method.operation] = .some(method.execution)
      if let own = method.isDetailed { details[method.operation] = own }
      let own = method.throttles.map { RateLimit.all($0, scope: "\(id)/\(stage.name) \(method.operation)", name: "method") }
      admissions[method.operation] = AdmissionRules(
        own ?? limits, cost: method.cost,
        needsKey: method.needsKey ?? (api.needsKey && !StageOptions.isPreflight(method.operation)), priority: method.priority)
    }
  }
}
