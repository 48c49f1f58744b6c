// How routes and documents refer to an authorizer that the node's configuration defines.

extension APIDefinition.Authorizer {
  /// An `authorizerUri` that starts with this names an entry of the configuration's `authorizers`.
  public static let configuredPrefix: String = "tidegate:authorizer:"

  public var configuredName: String? {
    uri.flatMap { $0.hasPrefix(Self.configuredPrefix) ? String($0.dropFirst(Self.configuredPrefix.count)) : nil }
  }
}

/// Which authorizer of the configuration protects a route.
public struct AuthorizerChoice: Hashable, Sendable {
  /// The name that opens a route although its API has an authorizer.
  public static let open: String = "none"
  /// The name that requires a SigV4 signature.
  public static let iam: String = "aws_iam"
  /// The names that need no entry under `authorizers`.
  public static let builtIn: [String] = [open, iam]

  public var name: String
  /// A token needs at least one of them.
  public var scopes: [String]

  public init(name: String, scopes: [String] = []) { (self.name, self.scopes) = (name, scopes) }
}
