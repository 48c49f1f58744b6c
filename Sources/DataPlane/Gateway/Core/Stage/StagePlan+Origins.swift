// Tells whether a stage's CORS settings allow an origin, without running a request.
import APIModel

extension StagePlan {
  /// A REST API has no CORS settings of its own, so the fixed `Access-Control-Allow-Origin` values of its integration responses count.
  /// The cost grows with the number of routes.
  public func corsAllows(_ origin: String) -> Bool {
    if let cors = configuredCORS ?? cors { return cors.origins.allows(origin) }
    let responses: [IntegrationResponsePlan] = operations.flatMap { $0.integration?.responses ?? [] }
    return AllowedOrigins(responses.compactMap { $0.parameters.constant(ofHeader: "access-control-allow-origin") }).allows(origin)
  }
}
