// The opening of a WebSocket connection: its checks, the `$connect` integration, and the upgrade.
import APIModel
import Proxy
import Runtime

/// The first access check of `$connect`. It refuses what is no handshake, and gives the connection its id, which authorizers see.
final class HandshakeCheck: AuthorizerPlan, Authorizer {
  private let plan: WebSocketPlan
  private let hub: WebSocketHub?
  private let callbackHost: String?

  init(_ plan: WebSocketPlan, hub: WebSocketHub?, callbackHost: String?) {
    (self.plan, self.hub, self.callbackHost) = (plan, hub, callbackHost)
  }

  var summary: String { "WebSocket handshake" }

  func makeAuthorizer(for site: RouteSite) -> any Authorizer { self }

  static var upgradeRequired: StageAnswer {
    StageAnswer(
      status: 426, fields: [MessageField("Upgrade", "websocket"), MessageField("Sec-WebSocket-Version", WebSocketHandshake.version)],
      body: [])
  }

  func authorize(_ request: RoutedRequest) -> Authorization {
    let invocation: Invocation = request.invocation
    guard request.path.count <= 1 else { return .deny(.forbidden) }
    switch Handshake.read(invocation, isUpgrade: request.view.exchange.protocolName == "HTTP/1.1") {
    case .upgradeRequired: return .respond(HandshakeCheck.upgradeRequired)
    case .malformed(let reason): return .deny(GatewayError(.default4XX, message: reason, status: 400))
    case .accepted: break
    }
    guard request.view.isWhole else { return .deny(GatewayError(.default4XX, message: "a handshake has no body", status: 400)) }
    guard let hub, !hub.isClosing else { return .deny(GatewayError(.overloaded)) }
    invocation.socket = SocketEvent(
      .connect, connection: hub.newConnectionID(on: request.view.worker),
      connectedAtMilliseconds: invocation.origin.time.nanoseconds / 1_000_000,
      route: plan.routes[WebSocketDefinition.connectKey], callbackHost: callbackHost)
    return .allow(nil)
  }
}

struct HandshakePlan: RouteHandlerPlan {
  let sessions: SessionStage
  let meter: TrafficMeter

  var summary: String { "WebSocket upgrade" }

  func makeHandler(for site: RouteSite) -> any RouteHandler {
    Handshake(
      self, hub: site.services.webSockets?.hub,
      site.operation?.integration.flatMap { site.integrations.integration(for: $0, in: site.stage) })
  }
}

/// Takes the handshakes that have passed authorization, API key and throttling.
///
/// SAFETY: (@unchecked Sendable) all properties are constant, and integrations are made to be shared by the workers.
final class Handshake: RouteHandler, @unchecked Sendable {
  /// A longer `User-Agent` is cut, because it is stored for every connection.
  private static let userAgentBytesMax: Int = 512

  private let plan: HandshakePlan
  private let hub: WebSocketHub?
  private let integration: (any RouteIntegration)?

  init(_ plan: HandshakePlan, hub: WebSocketHub?, _ integration: (any RouteIntegration)?) {
    (self.plan, self.hub, self.integration) = (plan, hub, integration)
  }

  static func read(_ invocation: Invocation, isUpgrade: Bool) -> WebSocketHandshake {
    let fields: [(name: String, value: String)] = invocation.text.fields.map { (text($0.name), text($0.value)) }
    return WebSocketHandshake.read(method: text(invocation.text.method), fields: fields, isHTTP1Upgrade: isUpgrade)
  }

  private static func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }

  func handle(_ request: RoutedRequest) -> Step {
    let (invocation, worker): (Invocation, Worker) = (request.invocation, request.view.worker)
    guard let event = invocation.socket, let table = hub?.tables[worker.index] else { return .fault(.internalError) }
    invocation.execution?.begins([])
    if let refusal = invocation.validateRequest() { return request.respond(refusal) }
    let mapped: BackendRequest
    switch invocation.mapRequest() {
    case .answer(let answer): return request.respond(answer)
    case .send(let request): mapped = request
    }
    guard let integration else { return request.fail(GatewayError(.default5XX, status: 500)) }
    let offers: [String] = invocation.text.fields.filter { $0.isNamed("sec-websocket-extensions") }.map { Handshake.text($0.value) }
    let deflate: DeflateAgreement? =
      plan.sessions.settings.allowsCompression ? DeflateAgreement(offers: offers.joined(separator: ",")) : nil
    let session = WebSocketSession(record(invocation, event), plan.sessions, deflate: deflate, table: table)
    request.view.setMeter(-1)
    let reply: LocalReply = request.view.hold()
    table.add(session)
    // The peer has the record before the integration can store the id, so no failure leaves a stored id without its `$disconnect`.
    table.backup.add(session.record) { [self] in
      guard let client = reply.request else { return session.reject() }
      let started: UInt64 = worker.now
      integration.call(mapped, IntegrationCaller(worker: worker, client: client, invocation: invocation)) { [self] result in
        let answer: StageAnswer = Handshake.answer(to: result, invocation, event)
        plan.meter.count(event, invocation, error: invocation.error, nanoseconds: worker.now - started, worker.cells)
        invocation.execution?.answers(answer)
        guard (200..<300).contains(answer.status) else {
          session.reject()
          return reply.send(answer)
        }
        session.open(reply, head: Handshake.head(invocation, answer, deflate))
      }
    }
    return .held
  }

  private func record(_ invocation: Invocation, _ event: SocketEvent) -> ConnectionRecord {
    let (identity, origin): (StageIdentity, RequestOrigin) = (invocation.stage.identity, invocation.origin)
    return ConnectionRecord(
      id: event.connection, apiID: identity.apiID, stage: identity.stage, connectedAtMilliseconds: event.connectedAtMilliseconds,
      host: Handshake.text(invocation.text.host), sourceIP: origin.client,
      userAgent: invocation.field("User-Agent").map { Handshake.text($0.prefix(Handshake.userAgentBytesMax)) }, listenerPort: origin.port,
      isSecure: origin.isSecure, identity: invocation.principal.identity, apiKeyName: invocation.principal.apiKeyName)
  }

  private static func answer(
    to result: Result<StageAnswer, IntegrationFailure>, _ invocation: Invocation, _ event: SocketEvent
  ) -> StageAnswer {
    switch result {
    case .failure(.timeout): return invocation.failed(GatewayError(.integrationTimeout))
    case .failure(.error(let error)): return invocation.failed(error)
    case .success(let response):
      if invocation.operation?.integration?.backend != nil { invocation.answered(response.status, response.fields) }
      var answer: StageAnswer = invocation.answer(toWhole: response)
      // An integration response has no status of its own in a WebSocket API, so the integration's decides.
      if answer.status < 300, let status = event.status(of: invocation), status >= 300 { answer.status = status }
      return answer
    }
  }

  private static func head(_ invocation: Invocation, _ answer: StageAnswer, _ deflate: DeflateAgreement?) -> [UInt8] {
    let accept: String = WebSocketHandshake.accept(key: text(invocation.field("Sec-WebSocket-Key") ?? []))
    var fields: [MessageField] = WebSocketHandshake.fields(accept: accept).map { MessageField($0.name, $0.value) }
    if let deflate { fields.append(MessageField("Sec-WebSocket-Extensions", deflate.header)) }
    fields += answer.fields.filter { $0.isNamed("sec-websocket-protocol") && !$0.value.isEmpty }.suffix(1)
    fields += answer.fields.filter { $0.isNamed("set-cookie") }
    var head = TextBuffer()
    head.append("HTTP/1.1 101 Switching Protocols\r\n")
    head.append(lines: fields)
    head.append("\r\n")
    return head.bytes
  }
}
