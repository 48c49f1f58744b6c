// The loopback address at which one call of a hook reaches CodeDeploy and Lambda. The admin listener would need a deployer's key, and
// perhaps a client certificate.
import AWSWire
import ControlPlane
import Dispatch
import Proxy
import Runtime

/// The path begins with a secret that only the hook's process has.
///
/// SAFETY: (@unchecked Sendable) all properties are constant.
final class HookEndpoint: Application, @unchecked Sendable {
  private static let callsMax: Int = 16

  private let services: HookServices
  private let prefix: String = "/" + ControlCall.randomID(40)
  private let slots: DispatchSemaphore = DispatchSemaphore(value: HookEndpoint.callsMax)

  private init(_ services: HookServices) {
    self.services = services
    super.init()
  }

  /// Serves while `body` runs, and passes it the endpoint's URL.
  static func serving<Result>(_ services: HookServices, _ body: (String) -> Result) throws -> Result {
    let (server, endpoint): (LoopbackServer, HookEndpoint) = (try LoopbackServer(name: "hook"), HookEndpoint(services))
    server.start(endpoint)
    defer { server.stop() }
    return body(server.url + endpoint.prefix)
  }

  override func decide(_ request: RequestView) -> Step {
    let hasher: SHA256Hasher = SHA256Hasher()
    let isHook: Bool = HMACKey.isEqual(hasher.digest(String(request.path.text.prefix(prefix.count))), hasher.digest(prefix))
    return isHook ? .local : .fault(.routeNotFound)
  }

  override func handle(_ request: LocalRequest, _ reply: LocalReply) {
    guard slots.wait(timeout: .now()) == .success else {
      return reply.send(ServiceName.lambda.throttled("The hook has \(HookEndpoint.callsMax) calls in progress.").lambdaResponse)
    }
    let call: SignedRequest = SignedRequest(
      method: request.method, path: String(request.path.dropFirst(prefix.count)), query: request.query, fields: request.fields,
      body: request.body)
    DispatchQueue(label: "hook-call").async { [self, respond = reply.sender] in
      services.respond(to: call) { [slots] response in
        slots.signal()
        respond(response)
      }
    }
  }
}
