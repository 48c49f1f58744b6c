// Users and roles, and the caller that a verified signature identifies.
import Proxy
import Runtime

/// A user or a role with its policies.
public final class IAMPrincipal: Sendable {
  public enum Kind: String, Sendable { case user, role }

  public let kind: Kind
  public let name: String
  public let account: String
  public let arn: String
  /// Like AWS's unique ids, but derived from the ARN, so all nodes agree on it.
  public let uniqueID: String
  public let organization: String?
  /// The names are in lower case.
  public let tags: [String: String]
  public let policies: [PolicyDocument]
  /// Whether a policy reads `User-Agent` or `Referer`.
  public let readsHeaders: Bool

  public init(
    _ kind: Kind, name: String, account: String, organization: String? = nil, tags: [String: String] = [:], policies: [PolicyDocument]
  ) {
    (self.kind, self.name, self.account, self.organization, self.policies) = (kind, name, account, organization, policies)
    self.tags = Dictionary(tags.sorted(by: <).map { ($0.key.lowercased(), $0.value) }) { first, _ in first }
    arn = "arn:aws:iam::\(account):\(kind.rawValue)/\(name)"
    uniqueID = (kind == .user ? "AIDA" : "AROA") + SHA256Hasher().digest(arn).description.prefix(17).uppercased()
    readsHeaders = policies.contains(where: \.readsHeaders)
  }
}

/// The caller of a signed request.
public final class IAMIdentity: Sendable {
  public let principal: IAMPrincipal
  public let accessKeyID: String
  /// The user's ARN, or `arn:aws:sts::ACCOUNT:assumed-role/ROLE/SESSION`.
  public let arn: String
  public let userID: String
  /// When temporary credentials were issued.
  public let issued: WallTime?

  public var accountID: String { principal.account }
  public var policies: [PolicyDocument] { principal.policies }

  /// - Parameter session: the name of a role's session.
  public init(_ principal: IAMPrincipal, accessKeyID: String, session: String = "session", issued: WallTime? = nil) {
    (self.principal, self.accessKeyID, self.issued) = (principal, accessKeyID, issued)
    arn = principal.kind == .user ? principal.arn : "arn:aws:sts::\(principal.account):assumed-role/\(principal.name)/\(session)"
    userID = principal.kind == .user ? principal.uniqueID : "\(principal.uniqueID):\(session)"
  }
}
