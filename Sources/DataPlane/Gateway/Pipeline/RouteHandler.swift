// The interfaces through which features outside the pipeline take part in a route. Their objects are shared by all workers.
import Proxy

/// Takes a request over once it is admitted, with its body unread.
public protocol RouteHandler: AnyObject, Sendable {
  func handle(_ request: RoutedRequest) -> Step
}

/// A handler as compiled from a definition.
public protocol RouteHandlerPlan: Sendable {
  /// For `tidegate explain`.
  var summary: String { get }

  /// Called once per route and snapshot, not on a worker.
  func makeHandler(for site: RouteSite) -> any RouteHandler
}

/// Inspects or annotates a request on its way, and may respond to it.
protocol RouteFilter: AnyObject, Sendable {
  /// - Returns: nil to let the request go on.
  func apply(to request: RoutedRequest) -> Step?
}

/// Chooses among several plans of one route key, before any step runs.
protocol RouteSelector: AnyObject, Sendable {
  /// All plans that it may choose.
  var plans: [RoutePlanRef] { get }

  /// - Returns: nil if no plan fits. The request then matches no route.
  func select(_ request: RequestView) -> RoutePlanRef?
}
