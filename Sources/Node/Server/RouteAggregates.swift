// The compiled aggregates of a configuration's routes.
import APIModel
import AWSWire
import Config
import Gateway

struct RouteAggregates {
  /// By route key.
  private var plans: [String: [(definition: AggregateDefinition, plan: AggregatePlan)]] = [:]
  /// The endpoints of the AWS services that they call.
  private(set) var servers: [Backend.Server] = []

  init(_ configuration: Configuration, functions: FunctionResolver, services: ServiceDirectory) throws(CompileFault) {
    for route in configuration.apis.flatMap(\.routes) {
      guard case .aggregate(let definition) = route.target, let key = try? RouteKey(route.key) else { continue }
      do throws(AggregateError) {
        let plan: AggregatePlan = try AggregatePlan(definition, route: key, functions: functions, services: services)
        plans[route.key, default: []].append((definition, plan))
        servers += plan.servers
      } catch { throw CompileFault(description: "\(route.key): aggregate.\(error.place.joined(separator: ".")): \(error.message)") }
    }
  }

  func plan(_ definition: AggregateDefinition, of key: String) -> AggregatePlan {
    guard let found = plans[key]?.first(where: { $0.definition == definition }) else {
      preconditionFailure("the aggregate of `\(key)` was not compiled")
    }
    return found.plan
  }
}
