// The settings of the stage cache and of the HTTP cache.
import Runtime

/// The cache settings of an operation.
public struct StageCaching: Hashable, Sendable {
  /// What becomes of `Cache-Control: max-age=0`, by which clients ask for a fresh response.
  public enum Invalidation: String, Hashable, Sendable, CaseIterable {
    /// It is fetched, and kept in the place of the old one.
    case allow
    /// 403.
    case fail
    /// What is kept is given, with a `Warning`.
    case warn
    case ignore
  }

  public var seconds: Int64
  /// Of statuses from 400 on; 0: none is kept.
  public var errorSeconds: Int64
  /// Before both; the first that has a status holds.
  public var statusTTLs: [StatusTTL]
  public var invalidation: Invalidation
  /// Of `authorization` and `cookie`, those whose senders share responses unless an authorizer reads them.
  public var ignoredCredentials: Set<String> = []

  public init(seconds: Int64 = 300, errorSeconds: Int64 = 0, statusTTLs: [StatusTTL] = [], invalidation: Invalidation = .warn) {
    self.seconds = seconds
    self.errorSeconds = errorSeconds
    self.statusTTLs = statusTTLs
    self.invalidation = invalidation
  }
}

/// How the HTTP cache treats the responses of a route, an operation or a whole API.
public struct HTTPCacheSettings: Hashable, Sendable {
  public var isEnabled: Bool = true
  public var defaultTTL: Duration?
  public var maximumTTL: Duration?
  public var negativeTTL: Duration?
  /// The narrower ranges first.
  public var statusTTLs: [StatusTTL] = []
  public var heuristics: Bool = false
  public var staleWhileRevalidate: Duration = .zero
  public var staleIfError: Duration = .zero
  public var bodyBytesMax: Int
  /// Whether the method is part of the key.
  public var keyMethod: Bool = false
  /// Whether the host is part of the key.
  public var keyHost: Bool = true
  /// The query parameters in the key; nil for the whole query.
  public var keyQuery: [String]?
  /// The header fields in the key.
  public var keyHeaders: [String] = []
  /// A request with one of these header fields bypasses the cache.
  public var bypass: [String] = []
  /// Whether clients may purge with the method PURGE.
  public var allowsPurgeMethod: Bool = false
  /// Of `cookie`, `x-api-key` and `certificate`, those that do not prevent storing.
  public var ignoredCredentials: [String] = []

  public init(bodyBytesMax: Int) { self.bodyBytesMax = bodyBytesMax }
}
