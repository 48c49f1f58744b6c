// Explains why a request that matches a route gets 400 because of another route's protection.
import Runtime

extension RequestExplanation {
  /// - Returns: whether the request is refused.
  // SAFETY: the head is used only during the call.
  mutating func add(otherMappingOf request: RequestText, _ sites: DeployedSites, _ site: Int) -> Bool {
    let isRefused: Bool = request.head.withUnsafeBytes { head in
      let check: MappingGuard = MappingGuard(sites: sites, site: site, head: head)
      return request.method.withByteView { method in request.path.withByteView { check.refuses(method: method, path: $0) } }
    }
    let reason: String = "a backend could read this path as one of another, protected mapping of the domain"
    if isRefused { add("ambiguous", .string(reason), "400: \(reason)") }
    return isRefused
  }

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
