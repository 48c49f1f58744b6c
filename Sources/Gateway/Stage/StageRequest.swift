// One request on its way through a stage: held until its body is there, sent to its backend as a request of the gateway's own, and
// answered. What it becomes is decided by Invocation; here it is carried out.
import Glibc
import Proxy
import Runtime

/// A held request. Confined to its worker's thread.
final class StageRequest {
  let invocation: Invocation
  let reply: LocalReply
  /// Nil if no operation matched, or its backend cannot be called.
  private let integration: (any StageIntegration)?
  private let refusal: Refusal?
  /// Nil where nothing is kept of the response.
  let store: StageStore?
  /// The call of the integration, until it has ended.
  var call: IntegrationCall?
  /// Nil until a function streams its result.
  var stream: FunctionStream?

  /// Why a request is not let through.
  enum Refusal {
    /// By this gateway: it counts as such.
    case fault(Fault)
    /// As API Gateway has it, whatever stands behind.
    case error(GatewayError)
  }

  init(
    _ invocation: Invocation, _ integration: (any StageIntegration)?, _ reply: LocalReply, refusal: Refusal? = nil,
    store: StageStore? = nil
  ) {
    self.store = store
    self.invocation = invocation
    self.integration = integration
    self.reply = reply
    self.refusal = refusal
  }

  /// - Parameter isOfStage: it has named one, so that it is logged as that one's requests are.
  func step(_ request: RequestView, isOfStage: Bool = true) -> Step {
    request.nameItself()
    if isOfStage && (invocation.stage.accessLog != nil || invocation.execution != nil) { reply.setHolder(self) }
    reply.whenFailing { [self] in send(invocation.failed(GatewayError($0))) }
    reply.bodyBytesMax = invocation.stage.payloadBytesMax
    if case .fault(let fault) = refusal {
      reply.fail(fault)
    } else if case .error(let error) = refusal {
      send(invocation.failed(error))
    } else if request.contentLength > reply.bodyBytesMax {
      reply.fail(.bodyTooLarge)
    } else if request.isWhole {
      if let store { store.begin(self) } else { begin() }
    } else {
      reply.whenWhole { [self] in begin() }
    }
    return .held
  }

  func begin() {
    invocation.body = reply.takeRequestBody()[...]
    invocation.fillsStageCache = store != nil
    switch invocation.mapRequest() {
    case .answer(let answer): send(answer)
    case .send(let request): send(request)
    }
    // Nothing on the way back reads it, and the engine has what it may have to send again.
    invocation.body = []
  }

  private func send(_ request: BackendRequest) {
    guard let client = reply.request, let integration else { return send(invocation.failed(GatewayError(.default5XX, status: 500))) }
    var request = request
    if let store { request.head = store.forAll(request.head) }
    integration.start(request, for: invocation, client: client, on: reply.worker, sink: self)
    if reply.isOpen { reply.whenGone { [self] in call.take()?.cancel(on: reply.worker) } }
  }

  /// The most field lines of an answer, and their bytes: as many as the engine takes of a backend.
  static let fieldsMax = 240
  static let headBytesMax = 96 << 10

  func send(_ answer: StageAnswer) {
    guard reply.isOpen else { return }
    invocation.execution?.answers(answer)
    let head = StageRequest.text(answer.status, store?.noted(answer.fields, invocation) ?? answer.fields, reply.worker)
    if answer.fields.count > StageRequest.fieldsMax || head.count > StageRequest.headBytesMax { return reply.fail(.internalError) }
    answer.body.withUnsafeBufferPointer { body in
      reply.send(
        StoredAnswer(
          status: answer.status, head: head.start, headCount: head.count, added: head.start, addedCount: 0,
          body: body.baseAddress ?? UnsafePointer(head.start), bodyCount: body.count))
    }
  }

  /// Status line and field lines, without framing and without the blank line.
  static func head(_ status: Int, _ fields: [MessageField], _ worker: Worker) -> [UInt8] { text(status, fields, worker).bytes }

  private static func text(_ status: Int, _ fields: [MessageField], _ worker: Worker) -> TextBuffer {
    var head = TextBuffer()
    head.append(statusLine: status)
    // How long the body is and what becomes of the connection the engine says, whatever a backend said or a definition maps.
    let isPlain = fields.place(of: "content-length") == nil && fields.place(of: "connection") == nil
    head.append(lines: isPlain ? fields : fields.filter { !$0.isNamed("content-length") && !$0.isNamed("connection") })
    // SAFETY: the line is the worker's, bounded by its count, and copied at once.
    if fields.place(of: "date") == nil { head.append(worker.dateLine.assumingMemoryBound(to: UInt8.self)) }
    return head
  }
}

extension TextBuffer {
  mutating func append(statusLine status: Int) {
    let reason = ReasonPhrase.bytes(status)
    append("HTTP/1.1 ")
    append(decimal: UInt64(status))
    append(0x20)
    append(UnsafeBufferPointer(start: reason.start, count: reason.count))
    append("\r\n")
  }
}

extension GatewayError {
  /// What the engine's fault is called at an API's edge.
  init(_ fault: Fault) {
    switch fault {
    case .bodyTooLarge: self.init(.requestTooLarge)
    case .headTimeout, .bodyTimeout: self.init(.default4XX, message: "Request Timeout", status: 408)
    case .malformed, .targetTooLong, .fieldsTooLarge, .version, .coding, .expectation, .connectRefused, .misdirected:
      self.init(.default4XX, status: fault.status.code)
    case .onlyIfCached: self.init(.default5XX, message: "Gateway Timeout", status: 504)
    case .routeNotFound: self.init(.missingAuthenticationToken)
    case .throttled: self.init(GatewayResponseType.throttled)
    case .quotaExceeded: self.init(GatewayResponseType.quotaExceeded)
    case .keyRefused: self.init(.invalidAPIKey)
    case .connectTimeout, .firstByteTimeout, .idleTimeout, .requestTimeout, .pendingTimeout: self.init(.integrationTimeout)
    // What sheds load is this gateway, which API Gateway never does.
    case .overloaded: self.init(.default5XX, message: "Service Unavailable", status: 503)
    case .upstreamUnreachable, .upstreamReset, .upstreamMalformed, .upstreamHeadTooLarge, .noHealthyEndpoint, .circuitOpen:
      self.init(.integrationFailure, message: "Network error communicating with endpoint")
    case .draining, .internalError: self.init(.default5XX, status: 500)
    }
  }
}
