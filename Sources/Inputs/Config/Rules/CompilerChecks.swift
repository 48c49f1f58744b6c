// The checks that only the gateway's compiler can make. The caller of `Configuration.load` supplies them, so that their errors are
// reported with lines and columns, together with all others.
import APIModel

public struct CompilerChecks: Sendable {
  /// Checks the route keys of one API together, and returns the index of each refused key with the reason.
  let routeKeys: @Sendable ([String]) -> [(index: Int, reason: String)]
  /// Returns the first error of a route's aggregate, with the keys that lead to it.
  let aggregate: @Sendable (AggregateDefinition, RouteKey) -> (place: [String], reason: String)?
  /// Returns why a text is not an access log format.
  public let logFormat: @Sendable (String) -> String?

  public init(
    routeKeys: @escaping @Sendable ([String]) -> [(index: Int, reason: String)],
    aggregate: @escaping @Sendable (AggregateDefinition, RouteKey) -> (place: [String], reason: String)?,
    logFormat: @escaping @Sendable (String) -> String?
  ) {
    (self.routeKeys, self.aggregate, self.logFormat) = (routeKeys, aggregate, logFormat)
  }
}
