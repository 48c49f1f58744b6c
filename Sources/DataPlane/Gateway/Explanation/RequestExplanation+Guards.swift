// Explains why a request that matches a route gets 400 because of another route's protection.
import Runtime

extension RequestExplanation {
  /// - Returns: whether the request is refused.
  mutating func add(ambiguityOf method: ArraySlice<UInt8>, _ path: ArraySlice<UInt8>, _ guards: RouteGuards?, _ routes: RouteTable) -> Bool
  {
    guard let ambiguity = method.withByteView({ method in path.withByteView { guards?.ambiguity(method: method, path: $0) } }) else {
      return false
    }
    let reason: String =
      switch ambiguity {
      case .protectedRoute(let route): "a backend could read this request as one for the better protected route \(routes.keys[route].text)"
      case .tooManyReadings: "the path is long and can be read in too many ways"
      }
    add("ambiguous", .string(reason), "400: \(reason)")
    return true
  }
}
