// Owns: what a configuration adds to a response's own words, per route and status class. Reading the configuration is Node's.
import Runtime

/// Rules of a route, compiled. The default lets only the response itself decide.
public struct CacheRules: Sendable, Equatable {
  /// Lifetime in seconds of a response that says nothing explicit: statuses below 400 that are heuristically cacheable, or `public`.
  public var defaultTTL: Int64?
  /// No response is fresh for longer, whatever it says.
  public var maximumTTL: Int64?
  /// Lifetime in seconds of errors that are heuristically cacheable (404, 405, 410, 414, 501) and say nothing explicit.
  public var negativeTTL: Int64?
  /// Lifetimes in seconds of responses that say nothing explicit, by status; the first that fits counts, before the two above.
  public var statusTTLs: [StatusTTL]
  /// A tenth of Date - Last-Modified, a day at most (RFC 9111 §4.2.2).
  public var heuristics: Bool
  /// Seconds, for responses that do not say their own (RFC 5861).
  public var staleWhileRevalidate: Int64
  /// Seconds, for responses that do not say their own (RFC 5861).
  public var staleIfError: Int64
  /// Bytes of a body beyond which a response is not stored.
  public var bodyBytesMax: Int
  /// Every request comes with credentials, whatever its fields: only responses with `public` or `s-maxage` are shared.
  public var isProtected: Bool
  /// Request headers that are credentials besides `Authorization`, in lower case.
  public var credentialHeaders: [String] = ["cookie", "x-api-key"]
  /// Targeted fields that this cache obeys, the most specific first, in lower case (RFC 9213 §2.2).
  public var targets: [String]

  public static let standardTargets = ["tidegate-cdn-cache-control", "cdn-cache-control"]

  public init(
    defaultTTL: Int64? = nil, maximumTTL: Int64? = nil, negativeTTL: Int64? = nil, statusTTLs: [StatusTTL] = [],
    heuristics: Bool = true, staleWhileRevalidate: Int64 = 0, staleIfError: Int64 = 0, bodyBytesMax: Int = .max, isProtected: Bool = false,
    targets: [String] = CacheRules.standardTargets
  ) {
    self.defaultTTL = defaultTTL
    self.maximumTTL = maximumTTL
    self.negativeTTL = negativeTTL
    self.statusTTLs = statusTTLs
    self.heuristics = heuristics
    self.staleWhileRevalidate = staleWhileRevalidate
    self.staleIfError = staleIfError
    self.bodyBytesMax = bodyBytesMax
    self.isProtected = isProtected
    self.targets = targets
  }

  /// The names of the `credentialHeaders` that a request has.
  public func credentialHeaders(in request: HeadFields) -> [[UInt8]] {
    credentialHeaders.map { Array($0.utf8) }.filter { request.has(named: $0[...]) }
  }

  public func hasCredentials(_ request: HeadFields) -> Bool {
    isProtected || request.has("authorization") || !credentialHeaders(in: request).isEmpty
  }
}

/// Methods as this cache tells them apart.
public enum CacheMethod: Sendable, Equatable {
  case get, head, other
}
