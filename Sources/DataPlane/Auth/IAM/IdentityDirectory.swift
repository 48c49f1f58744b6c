// The users, roles and access keys that a node knows at one moment, and the store through which workers get the current set.
import AWSWire
import Runtime
import Synchronization

/// Immutable. A change makes a new directory.
public final class IdentityDirectory: Sendable {
  public struct AccessKey: Sendable {
    public let credentials: AWSCredentials
    public let owner: IAMPrincipal
    /// The name of the session, if the owner is a role.
    let session: String

    public init(_ credentials: AWSCredentials, owner: IAMPrincipal, session: String = "session") {
      (self.credentials, self.owner, self.session) = (credentials, owner, session)
    }
  }

  public static let empty: IdentityDirectory = IdentityDirectory(principals: [], keys: [], sessions: SessionIssuer(keys: []))

  /// By ARN.
  public let principals: [String: IAMPrincipal]
  /// By access key id.
  public let keys: [String: AccessKey]
  public let sessions: SessionIssuer

  /// Of two principals or keys with one name, the first counts.
  public init(principals: [IAMPrincipal], keys: [AccessKey], sessions: SessionIssuer) {
    self.principals = Dictionary(principals.map { ($0.arn, $0) }) { first, _ in first }
    self.keys = Dictionary(keys.map { ($0.credentials.keyID, $0) }) { first, _ in first }
    self.sessions = sessions
  }

  /// The caller and the secret for an access key id and a session token, which is empty for a long-term key.
  func resolve(keyID: String, token: String) -> (identity: IAMIdentity, credentials: AWSCredentials)? {
    if let key = keys[keyID] {
      return (key.credentials.sessionToken ?? "") == token
        ? (IAMIdentity(key.owner, accessKeyID: keyID, session: key.session), key.credentials) : nil
    }
    guard let (session, credentials) = sessions.open(token), credentials.keyID == keyID, let owner = principals[session.principalARN] else {
      return nil
    }
    guard sessions.isCurrent(session, of: owner) else { return nil }
    return (IAMIdentity(owner, accessKeyID: keyID, session: session.name, issued: session.issued), credentials)
  }
}

/// Holds a node's current directory. Any thread may use it.
public final class IdentityStore: Sendable {
  private let current: Locked<IdentityDirectory>
  private let changes: Atomic<Int> = Atomic(0)

  public init(_ directory: IdentityDirectory = .empty) { current = Locked(directory) }

  public var directory: IdentityDirectory { current.withLock { $0 } }

  /// Changes with each new directory. Reading it takes no lock.
  public var version: Int { changes.load(ordering: .acquiring) }

  public func replace(_ directory: IdentityDirectory) {
    current.withLock { $0 = directory }
    changes.add(1, ordering: .releasing)
  }
}
