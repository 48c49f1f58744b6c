// One entry of an API's `routes:`: a route that needs no OpenAPI document.
import Runtime

public struct PlainRoute: Hashable, Sendable {
  /// What responds to the route's requests.
  public enum Target: Hashable, Sendable {
    /// The name of an upstream.
    case upstream(String)
    case split([SplitTarget])
    /// The target is in the syntax of `PathTemplate`.
    case redirect(to: String, status: Int)
    /// A name or an ARN.
    case function(String)
    case aggregate(AggregateDefinition)
    case mock(Mock)
    case relocation(Relocation)
    /// A backend or a policy is invalid. Requests get 500, and gRPC calls `UNAVAILABLE`. Only operators see the reason.
    case unavailable(reason: String)
  }

  public struct SplitTarget: Hashable, Sendable {
    public var upstream: String
    public var weight: Int

    public init(upstream: String, weight: Int) { (self.upstream, self.weight) = (upstream, weight) }
  }

  public struct Mock: Hashable, Sendable {
    /// 200...599
    public var status: Int
    public var headers: NamedValues<String>
    public var body: String

    public init(status: Int, headers: NamedValues<String> = [:], body: String = "") {
      (self.status, self.headers, self.body) = (status, headers, body)
    }
  }

  /// `GET /pets/{id}`, `ANY /files/{proxy+}` or `$default`.
  public var key: String
  public var target: Target
  /// For the whole request; nil for the upstream's own. In a route group, zero is no limit.
  public var timeout: Duration?
  /// The `Host` that the upstream receives; nil leaves it to the upstream's settings.
  public var host: String?
  /// Nil inherits the API's.
  public var cache: HTTPCacheSettings?
  /// Nil inherits the API's.
  public var throttles: [Throttle]?
  /// Further limits with scopes of their own, which routes of different groups can share.
  public var limits: [RateLimit] = []
  /// The API name under which usage plans cover the route. Nil for its API's.
  public var keyScope: String?
  /// What a request counts for in limits.
  public var cost: UInt32 = 1
  /// Nil inherits the API's.
  public var needsKey: Bool?
  public var priority: RequestPriority = .normal
  public var addresses: AddressFilter?
  /// Nil inherits the API's.
  public var webACL: WebACLAttachment?
  /// Its own, or the API's.
  public var authorizer: AuthorizerChoice?
  /// In the syntax of `PathTemplate`.
  public var rewrite: String?
  /// Including what it inherits from the API.
  public var options: RouteOptions = RouteOptions()

  public init(key: String, target: Target) { (self.key, self.target) = (key, target) }
}
