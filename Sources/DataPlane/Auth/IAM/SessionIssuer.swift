// Temporary credentials that need no stored state: the session token describes the session, and HMACs under a key that all nodes have
// authenticate it and yield its secret.
import AWSWire
import Proxy
import Runtime

public struct SessionIssuer: Sendable {
  public struct Session: Sendable, Equatable {
    /// The user or role whose policies apply. They are looked up for each request, so a change or a removal takes effect at once.
    public var principalARN: String
    public var name: String
    public var issued: WallTime
    /// Nil for credentials that are valid as long as their role exists.
    public var expiration: WallTime?
    /// Binds a function's credentials to one stored role. Nil for a role of the configuration or its stacks, and in release 0.3.0.
    public var roleID: String?

    public init(principalARN: String, name: String, issued: WallTime, expiration: WallTime?) {
      (self.principalARN, self.name, self.issued, self.expiration) = (principalARN, name, issued, expiration)
    }
  }

  static let tokenBytesMax: Int = 2_048
  private static let format: UInt8 = 1

  /// The first key issues. All are accepted.
  private let keys: [SHA256Digest]

  /// By `user/NAME` or `role/NAME`: a time between the end of the name's previous holder and the first session of its current one.
  private let starts: [String: WallTime]

  /// By name: the id of the stored role that has the name now.
  public var roleIDs: [String: String] = [:]
  /// By name: when a role last left the configuration and its stacks.
  public var retiredRoles: [String: WallTime] = [:]

  public init(keys: [SHA256Digest], starts: [String: WallTime] = [:]) { (self.keys, self.starts) = (keys, starts) }

  /// Temporary credentials that were issued before this time belong to an earlier user or role of the same name.
  public func start(of principal: IAMPrincipal) -> WallTime { starts["\(principal.kind.rawValue)/\(principal.name)"] ?? .zero }

  /// False if the session belongs to an earlier user or role of the same name.
  func isCurrent(_ session: Session, of principal: IAMPrincipal) -> Bool {
    if session.expiration != nil { return session.issued >= start(of: principal) }
    if let id = session.roleID { return id == roleIDs[principal.name] }
    return session.issued >= retiredRoles[principal.name] ?? .zero
  }

  /// Nil if there is no key.
  public func issue(_ session: Session) -> AWSCredentials? {
    var writer: ByteWriter = ByteWriter()
    writer.write(SessionIssuer.format)
    writer.write(string: session.principalARN)
    writer.write(string: session.name)
    writer.write(session.issued.nanoseconds)
    writer.write(session.expiration?.nanoseconds ?? 0)
    // Release 0.3.0 ignores what follows, so its nodes accept the token.
    if let id = session.roleID { writer.write(string: id) }
    return keys.first.map { credentials(writer.bytes, expiration: session.expiration, key: $0) }
  }

  /// Nil unless a node with one of the keys issued the token. The caller checks the expiration.
  public func open(_ token: String) -> (session: Session, credentials: AWSCredentials)? {
    guard token.utf8.count <= SessionIssuer.tokenBytesMax, let bytes = Base64Text.decode(token), bytes.count > SHA256Digest.byteCount else {
      return nil
    }
    let payload: [UInt8] = bytes.dropLast(SHA256Digest.byteCount)
    // SAFETY: the digest reads the last 32 bytes, and the reader is used only while the payload is lent.
    let tag: SHA256Digest = bytes.withUnsafeBytes { SHA256Digest($0.baseAddress! + payload.count) }
    guard let key = keys.first(where: { HMACKey.isEqual(derive("token", payload, $0), tag) }) else { return nil }
    let session: Session? = try? payload.withUnsafeBytes { payload in
      var reader: ByteReader = ByteReader(payload)
      guard try reader.readUInt8() == SessionIssuer.format else { return nil }
      let (arn, name): (String, String) = (try reader.readString(limit: payload.count), try reader.readString(limit: payload.count))
      let (issued, end): (UInt64, UInt64) = (try reader.readUInt64(), try reader.readUInt64())
      var session: Session = Session(
        principalARN: arn, name: name, issued: WallTime(nanoseconds: issued), expiration: end == 0 ? nil : WallTime(nanoseconds: end))
      if !reader.isAtEnd { session.roleID = try reader.readString(limit: payload.count) }
      return session
    }
    return session.map { ($0, credentials(payload, expiration: $0.expiration, key: key)) }
  }

  private func credentials(_ payload: [UInt8], expiration: WallTime?, key: SHA256Digest) -> AWSCredentials {
    AWSCredentials(
      keyID: "ASIA" + derive("id", payload, key).description.prefix(16).uppercased(),
      secret: Base64Text.string(derive("secret", payload, key).bytes.prefix(30)),
      sessionToken: Base64Text.string(payload + derive("token", payload, key).bytes), expiration: expiration)
  }

  private func derive(_ purpose: String, _ payload: [UInt8], _ key: SHA256Digest) -> SHA256Digest {
    SHA256Hasher().authenticate(Array("tidegate session \(purpose)\n".utf8) + payload, key: key.bytes)
  }
}
