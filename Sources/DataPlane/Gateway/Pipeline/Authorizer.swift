// The interface between the pipeline and whatever decides who may call a route.
import Proxy

/// Decides about the requests of one route. All workers share it.
public protocol Authorizer: AnyObject, Sendable {
  /// Called on the request's worker. It must not block, and should not allocate for a caller that it knows.
  func authorize(_ request: RoutedRequest) -> Authorization

  /// Whether a caller who has passed may replace a stage's cached response with `Cache-Control: max-age=0`.
  func permitsCacheInvalidation(_ request: RoutedRequest) -> Bool
}

extension Authorizer {
  public func permitsCacheInvalidation(_ request: RoutedRequest) -> Bool { false }
}

/// An authorizer's decision.
public enum Authorization {
  /// Go on. A nil identity keeps the one that an earlier check established.
  case allow(CallerIdentity?)
  /// Respond with this error, in the style of the API.
  case deny(GatewayError)
  /// Respond with exactly this.
  case respond(StageAnswer)
  /// Read the request's body, then ask again. Valid only while `RoutedRequest.body` is nil.
  case readBody
  /// The authorizer has called `RoutedRequest.suspend` and will resume the request.
  case wait
}

/// A request that waits for its authorizer.
public struct PendingAuthorization: Sendable {
  let suspension: Suspension

  /// Continues the request. Call it once, from any thread.
  ///
  /// - Parameter decide: runs on the request's worker, unless the client has left or the wait has timed out. It may suspend again.
  public func resume(_ decide: @escaping @Sendable (RoutedRequest) -> Authorization) {
    suspension.post { request in AuthorizeStep.apply(decide(request), to: &request) }
  }
}

extension RoutedRequest {
  /// Parks the request until `PendingAuthorization.resume`. Return `.wait` afterwards.
  ///
  /// - Parameter timeoutNanoseconds: after this long the request fails with a timeout. An authorizer should give up earlier.
  public func suspend(timeoutNanoseconds: UInt64 = 35_000_000_000) -> PendingAuthorization {
    PendingAuthorization(suspension: Suspension(self, timeoutNanoseconds: timeoutNanoseconds))
  }
}
