// A compiled route as people read it in a list.

/// What `tidegate dev` prints about a route.
public struct RouteSummary: Equatable, Sendable {
  /// `GET`, or `ANY`.
  public let method: String
  /// `/pets/{id}`, or `$default`.
  public let path: String
  /// For example `aws_proxy hello`.
  public let integration: String
  /// Why the route responds with 501. Nil if it is served.
  public let unavailableReason: String?
  /// Whether it responds with 500 and without the reason instead.
  var hidesReason: Bool = false

  /// - Parameter name: `GET /pets/{id}`, or `$default`.
  init(name: String, integration: String, unavailableReason: String?) {
    let parts = name.split(separator: " ", maxSplits: 1).map(String.init)
    (method, path) = parts.count == 2 ? (parts[0], parts[1]) : ("ANY", name)
    self.integration = integration
    self.unavailableReason = unavailableReason
  }
}
