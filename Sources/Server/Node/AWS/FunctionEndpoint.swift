// The loopback port at which functions fetch the credentials of their roles, in the protocol of ECS's container endpoint.
import AWSWire
import ControlPlane
import Proxy
import Runtime

/// It has a thread of its own, and also takes the Lambda calls of these functions.
///
/// SAFETY: (@unchecked Sendable) all properties are constant.
final class FunctionEndpoint: Application, @unchecked Sendable {
  private static let path: String = "/credentials"

  private let aws: FunctionAWS
  private let server: LoopbackServer
  /// Authenticates the tokens. They end with this process, as its functions do.
  private let key: [UInt8] = (0..<32).map { _ in UInt8.random(in: .min ... .max) }

  init(_ aws: FunctionAWS) throws {
    (self.aws, server) = (aws, try LoopbackServer(name: "function-aws"))
    super.init()
    server.start(self)
  }

  func stop() { server.stop() }

  /// They do not change when the credentials do, so a refresh restarts no process.
  func variables(for subject: RoleSubject) -> [String: String] {
    let url: String = server.url
    return [
      "AWS_CONTAINER_CREDENTIALS_FULL_URI": url + FunctionEndpoint.path, "AWS_ENDPOINT_URL_LAMBDA": url,
      "AWS_CONTAINER_AUTHORIZATION_TOKEN": "\(Base64Text.string(subject.bytes)).\(SHA256Hasher().authenticate(subject.bytes, key: key))",
    ]
  }

  /// A stranger is refused before its body is read.
  override func decide(_ request: RequestView) -> Step {
    let authorization: String? = request.first("authorization")?.text
    let isKnown: Bool =
      request.path.text == FunctionEndpoint.path
      ? subject(ofToken: authorization) != nil
      : ClaimedCredential(authorization: authorization).flatMap { aws.sessions.issued[$0.keyID] } != nil
    if isKnown { return .local }
    request.hold().send(InvokeRelay.stranger.lambdaResponse)
    return .held
  }

  override func handle(_ request: LocalRequest, _ reply: LocalReply) {
    guard request.path == FunctionEndpoint.path, let subject = subject(ofToken: request.field("authorization")) else {
      return InvokeRelay(aws: aws, request: request, reply: reply).start()
    }
    aws.sessions.credentials(for: subject) { [respond = reply.sender] result in
      switch result {
      case .failure(let error): respond(ControlError(403, "AccessDeniedException", error.description).lambdaResponse)
      case .success(let credentials):
        var document: JSONValue = ["AccessKeyId": .string(credentials.keyID), "SecretAccessKey": .string(credentials.secret)]
        (document[text: "Token"], document[text: "RoleArn"]) = (credentials.sessionToken, subject.arn)
        document[text: "Expiration"] = credentials.expiration.map { $0.rfc3339.prefix(19) + "Z" }
        respond(LocalResponse(json: document.text()))
      }
    }
  }

  private func subject(ofToken token: String?) -> RoleSubject? {
    let parts: [String] = (token ?? "").split(separator: ".").map(String.init)
    guard parts.count == 2, let bytes = Base64Text.decode(parts[0]), let tag = SHA256Digest(hex: parts[1]),
      HMACKey.isEqual(tag, SHA256Hasher().authenticate(bytes, key: key))
    else { return nil }
    return RoleSubject(bytes: bytes)
  }
}

extension LocalReply {
  /// Sends the response from any thread.
  var sender: @Sendable (LocalResponse) -> Void {
    // SAFETY: the reply is used only on its worker's thread.
    nonisolated(unsafe) let reply: LocalReply = self
    return { [worker] response in worker.post { _ in reply.send(response) } }
  }
}
