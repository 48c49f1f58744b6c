// The temporary credentials that `AssumeRole` gives a deployer. They stand for its key, and have that key's permissions.
import AWSWire
import Auth
import Proxy
import Runtime

/// The credentials derive from the key's secret. So every node accepts them, a new secret ends them, and no route accepts them.
struct DeployerSessions {
  struct Session {
    let deployer: String
    let roleARN: String
    let name: String
    let credentials: AWSCredentials

    var expiration: WallTime { credentials.expiration ?? .zero }
  }

  private let access: ControlDispatcher.Access

  init(_ access: ControlDispatcher.Access) { self.access = access }

  func issue(to deployer: String, roleARN: String, name: String, from start: WallTime, until end: WallTime) -> Session? {
    issuer(for: deployer).issue(SessionIssuer.Session(principalARN: roleARN, name: name, issued: start, expiration: end)).map {
      Session(deployer: deployer, roleARN: roleARN, name: name, credentials: $0)
    }
  }

  /// The session whose key id and token a request has. The caller checks the signature and the expiration.
  func session(of request: SignedRequest) -> Session? {
    guard let token = request.header("x-amz-security-token"), let claim = ClaimedCredential(authorization: request.header("authorization"))
    else { return nil }
    for deployer in access.deployers {
      guard let (session, credentials) = issuer(for: deployer).open(token), credentials.keyID == claim.keyID else { continue }
      return Session(deployer: deployer, roleARN: session.principalARN, name: session.name, credentials: credentials)
    }
    return nil
  }

  private func issuer(for deployer: String) -> SessionIssuer {
    let purpose: [UInt8] = Array("tidegate deployer sessions\n\(deployer)".utf8)
    return SessionIssuer(keys: access.secrets[deployer].map { [SHA256Hasher().authenticate(purpose, key: Array($0.utf8))] } ?? [])
  }
}
