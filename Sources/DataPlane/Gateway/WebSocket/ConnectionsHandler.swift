// Serves `@connections` for one stage: it authenticates and authorizes each call, and hands it to the hub.
import Auth
import Proxy
import Runtime

/// Builds no request context, because posting is the hot path of a WebSocket API.
final class ConnectionsHandler: RouteHandlerPlan, RouteHandler {
  private typealias Refusal = ConnectionsCall.Refusal

  private let sessions: SessionStage
  private let hub: WebSocketHub?
  private let access: AccessServices
  /// `arn:aws:execute-api:REGION:ACCOUNT:API/STAGE/`
  private let resourcePrefix: [UInt8]

  init(_ stage: StageIdentity, _ sessions: SessionStage, _ services: GatewayServices) {
    (self.sessions, hub, access) = (sessions, services.webSockets?.hub, services.access)
    resourcePrefix = Array("\(stage.apiARN)/\(stage.stage)/".utf8)
  }

  var summary: String { "@connections" }

  func makeHandler(for site: RouteSite) -> any RouteHandler { self }

  func handle(_ request: RoutedRequest) -> Step {
    let view: RequestView = request.view
    guard let call = ConnectionsCall(method: view.method.text, path: ArraySlice(request.path.bytes)) else {
      return request.path.count <= 1 ? request.respond(HandshakeCheck.upgradeRequired) : request.fail(.forbidden)
    }
    // An unsigned call is refused before its body is read.
    guard view.last("authorization") != nil || view.query.count > 1 else { return request.fail(GatewayError(.missingAuthenticationToken)) }
    guard view.contentLength <= sessions.settings.messageBytesMax else {
      return request.respond(Refusal(status: 413, type: "PayloadTooLargeException", message: "The message is too large").answer)
    }
    let reply: LocalReply = view.hold()
    reply.bodyBytesMax = sessions.settings.messageBytesMax
    if view.isWhole { return run(call, view, reply) }
    // The connection's body timeout bounds this wait.
    let suspension = Suspension(request, timeoutNanoseconds: 0)
    reply.whenWhole { [self] in suspension.resume { .stop(run(call, $0.view, reply)) } }
    return .held
  }

  private func run(_ call: ConnectionsCall, _ view: RequestView, _ reply: LocalReply) -> Step {
    guard let hub else { return .fault(.internalError) }
    let body: [UInt8] = reply.takeRequestBody()
    do throws(Refusal) {
      try authorize(call, try authenticate(view, body: body), view)
      let command: ConnectionCommand = try command(call, view, body: body)
      hub.execute(command, on: reply.worker) { reply.send(ConnectionsCall.answer(to: command, $0)) }
    } catch { reply.send(error.answer) }
    return .held
  }

  private func authenticate(_ view: RequestView, body: [UInt8]) throws(Refusal) -> IAMIdentity {
    do throws(AuthenticationFailure) {
      guard let signer = try access.signer(of: view, body: body[...], region: nil) else { throw .missing }
      return signer
    } catch { throw Refusal(status: error.status, type: error.errorType, message: error.message) }
  }

  private func authorize(_ call: ConnectionsCall, _ caller: IAMIdentity, _ view: RequestView) throws(Refusal) {
    var context = PolicyContext(now: view.wallTime)
    (context.sourceIP, context.isSecure) = (view.exchange.clientAddress, view.isSecure)
    if caller.principal.readsHeaders { (context.userAgent, context.referer) = (view.last("user-agent")?.text, view.last("referer")?.text) }
    func decide(_ resource: String) -> AccessDecision {
      let asked = PolicyRequest(action: PolicyRequest.manageConnections, resource: resource, caller: caller, context: context)
      return AccessDecision(asked, caller: .iam, resourcePolicy: nil)
    }
    let exact: AccessDecision = decide(call.resource(after: resourcePrefix))
    if exact.isAllowed && !caller.policies.contains(where: \.hasDenials) { return }
    // A policy may name the call in several ways. One must be allowed, and none denied.
    let decisions: [AccessDecision] = [exact] + call.otherResources.map { decide(String(decoding: resourcePrefix, as: UTF8.self) + $0) }
    let decision: AccessDecision = decisions.first(where: \.isExplicitDeny) ?? decisions.first(where: \.isAllowed) ?? exact
    guard decision.isAllowed else { throw Refusal(status: 403, type: "AccessDeniedException", message: decision.message) }
  }

  private func command(_ call: ConnectionsCall, _ view: RequestView, body: [UInt8]) throws(Refusal) -> ConnectionCommand {
    var command: ConnectionCommand = try call.command(stage: sessions.key, query: ArraySlice(view.query.bytes.dropFirst()))
    guard command.action == .post || command.action == .broadcast else { return command }
    let isText: Bool = UTF8Repair.isValid(body[...])
    guard isText || sessions.settings.allowsBinary else {
      throw .badRequest("The message is not UTF-8; set `websocket.binary` to send binary messages")
    }
    let isDeclaredBinary: Bool = view.last("content-type")?.bytes.elementsEqual("application/octet-stream".utf8) ?? false
    command.message = OutboundMessage(payload: body, isBinary: !isText || isDeclaredBinary && sessions.settings.allowsBinary)
    // SAFETY: the hash only reads the bytes during the call.
    if let id = view.last("amz-sdk-invocation-id") {
      let target: UInt64 = StableHash.hash(view.path.bytes, seed: sessions.key.value)
      command.retryKey = StableHash.hash(id.bytes, seed: target) | 1
    }
    return command
  }
}
