// Makes a forward authorizer behave like nginx's `auth_request`: 2xx allows, 401 and 403 deny, and any other status is an error.
import APIModel

public struct AuthSubrequest: Hashable, Sendable {
  /// The path and query that follow the endpoint's URL.
  public var target: RequestTemplate
  public var method: String = "GET"
  /// By name in lower case. They replace the client's.
  public var headers: [String: RequestTemplate] = [:]
  /// Where the client is redirected in place of a 401.
  public var signIn: RequestTemplate?
  /// Requests for which its variables have the same values share a cached result.
  public var cacheKey: RequestTemplate?
  public var cachedStatuses: [Int] = []

  public init(target: RequestTemplate) { self.target = target }
}
