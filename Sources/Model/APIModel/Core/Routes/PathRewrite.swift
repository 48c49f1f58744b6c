// Rewrites and redirects that replace parts of the request's URL, for routes without path parameters.

/// A new path. The request's query is kept.
public enum PathRewrite: Hashable, Sendable {
  /// Taken literally.
  case full(String)
  /// Replaces the prefix that the rule has matched. The replacement is taken literally.
  case prefix(String, with: String)
  /// As nginx's `rewrite`: `$1` to `$9` stand for the pattern's groups, and `?` starts a query. A path that does not match is kept.
  case pattern(RoutePattern, with: String)
}

/// A redirect to the request's own URL, with the parts that are set replaced.
public struct Relocation: Hashable, Sendable {
  /// `http` or `https`.
  public var scheme: String?
  public var host: String?
  /// Nil: the default port of `scheme` if that is set, and otherwise the listener's.
  public var port: Int?
  public var path: PathRewrite?
  /// 301, 302, 303, 307 or 308.
  public var status: Int
  /// A whole URL or path to use instead, as a `RequestTemplate`.
  public var location: String?

  public init(scheme: String? = nil, host: String? = nil, port: Int? = nil, path: PathRewrite? = nil, status: Int = 302) {
    (self.scheme, self.host, self.port, self.path, self.status) = (scheme, host, port, path, status)
  }
}
