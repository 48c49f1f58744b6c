// What a route says of caching, compiled: which requests, under which key, on which rules.
import Cache
import Proxy
import Runtime

/// Caching on one route, as a definition states it.
public struct RouteCaching: Sendable, Equatable {
  public var rules: CacheRules
  public var key: CacheKeyRules
  /// Requests with one of these fields go past the cache.
  public var bypassHeaders: [String]
  /// Whether the method `PURGE` removes what is kept.
  public var allowsPurgeMethod: Bool
  /// Whether a client certificate counts as no credential.
  public var ignoresCertificates: Bool = false

  public init(
    rules: CacheRules, key: CacheKeyRules = CacheKeyRules(), bypassHeaders: [String] = [], allowsPurgeMethod: Bool = false
  ) {
    self.rules = rules
    self.key = key
    self.bypassHeaders = bypassHeaders
    self.allowsPurgeMethod = allowsPurgeMethod
  }
}

/// A compiled one: kept by the application, used on every worker.
final class CachePlan: Sendable {
  let caching: RouteCaching
  /// Lower case.
  let bypassHeaders: [[UInt8]]
  /// Whether the request's line alone makes the key, and nothing goes past the cache.
  let isPlain: Bool

  /// The hash of the definitions that it is part of.
  let definitions: UInt64
  /// Bounds what the cache asks of the route's upstream.
  let gate: FillGate
  /// By what nodes know the operation whose backend it stands before; nil for a route.
  let operation: UInt64?
  /// Names a route of a group to other nodes, which cannot find it by the request alone.
  let route: UInt64?
  /// What a route tells its upstream as `Host`, where it has its own word on that.
  private let host: String?

  init(_ caching: RouteCaching, definitions: UInt64, _ gate: FillGate, host: String? = nil, operation: UInt64? = nil, isNamed: Bool = false)
  {
    route = isNamed ? StableHash.hash(caching.key.space) : nil
    self.host = host
    self.operation = operation
    self.gate = gate
    self.definitions = definitions
    self.caching = caching
    bypassHeaders = caching.bypassHeaders.map { Array($0.lowercased().utf8) }
    isPlain = caching.key.headers.isEmpty && bypassHeaders.isEmpty
  }

  /// Whether two routes fetch the same for a URL, and keep it on the same terms. An upstream has one gate.
  func isAlike(_ other: CachePlan) -> Bool { self === other || gate === other.gate && host == other.host && caching == other.caching }
}
