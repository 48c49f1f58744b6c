// Runs a message or a `$disconnect` event through the request pipeline, and turns the response into a frame for the client.
import APIModel
import Proxy
import Runtime
import VTL

/// Confined to its worker's thread.
final class RouteCall: ResponseSink {
  struct Outcome {
    /// A route's response or an error frame.
    var reply: OutboundMessage?
    /// Whether this node no longer serves the connection's stage.
    var isStageGone: Bool = false
    /// Whether the event may not have reached its integration.
    var isRetryable: Bool = false
  }

  private let record: ConnectionRecord
  private let kind: SocketEvent.Kind
  private let completion: (Outcome) -> Void
  private var context: (invocation: Invocation, event: SocketEvent, meter: TrafficMeter, settings: WebSocketSettings)?
  private var started: UInt64 = 0
  private var response: [UInt8] = []

  /// - Parameter completion: called once, possibly before `start` returns.
  init(_ record: ConnectionRecord, _ kind: SocketEvent.Kind, completion: @escaping (Outcome) -> Void) {
    (self.record, self.kind, self.completion) = (record, kind, completion)
    super.init()
  }

  /// Uses the worker's current snapshot, so that a deployment applies to open connections.
  func start(on worker: Worker) {
    let requests = InnerRequest(on: worker)
    guard let application = requests.application as? GatewayApplication else { return completion(Outcome(isRetryable: true)) }
    guard let stage = application.webSocketStage(record.stageKey) else { return completion(Outcome(isStageGone: true)) }
    var message: OutboundMessage?
    if case .message(let given) = kind { message = given }
    let document: JSONDocument? = message.flatMap { $0.isBinary ? nil : Selection.document($0.payload[...]) }
    guard let route = message == nil ? stage.disconnect : stage.route(for: document) else { return completion(Outcome()) }
    let event = SocketEvent(
      kind, connection: record.id, connectedAtMilliseconds: record.connectedAtMilliseconds, route: route.settings,
      callbackHost: stage.callbackHost)
    event.message = document
    started = worker.now
    let client: SocketAddress = SocketAddress(host: record.sourceIP, port: 0) ?? SocketAddress(ipv4: 0, port: 0)
    let origin = FetchOrigin(client: client, isSecure: record.isSecure, listenerPort: record.listenerPort)
    let isStarted: Bool = requests.start(head(route, message), bodyBytes: message?.payload.count ?? 0, from: origin, self) { view in
      var request: RoutedRequest = application.routed(view, route.plan, PathPrefix())
      let invocation: Invocation = request.invocation
      (invocation.socket, invocation.body) = (event, (message?.payload ?? [])[...])
      (invocation.principal.identity, invocation.principal.apiKeyName) = (record.identity, record.apiKeyName)
      invocation.execution?.begins(invocation.body)
      context = (invocation, event, route.meter, stage.plan.settings)
      let isAmbiguous: Bool = document?.hasRepeatedNames == true
      let steps: [PipelineStep] = (message == nil ? [] : [.throttle, .validate]) + [.mapRequest, .integrate]
      request.progress.steps = StepList(steps.filter { request.plan.steps.contains($0) || ($0 == .validate && isAmbiguous) })
      return application.isRecording && application.record(request) ? Pipeline.runRecorded(request) : Pipeline.run(&request)
    }
    if !isStarted { completion(Outcome(isRetryable: true)) }
  }

  private func head(_ route: WebSocketStage.Route, _ message: OutboundMessage?) -> [UInt8] {
    var head: String = "\(kind.name) \(route.target) HTTP/1.1\r\nHost: \(record.host)\r\n"
    if let agent = record.userAgent { head += "User-Agent: \(agent)\r\n" }
    if let message { head += "Content-Type: \(message.isBinary ? "application/octet-stream" : "application/json")\r\n" }
    return Array((head + "\r\n").utf8)
  }

  override func head(_ head: UnsafeRawBufferPointer, status: Int, hasBody: Bool, _ worker: Worker) -> Choice { .take }

  override func body(_ bytes: UnsafeRawBufferPointer, _ worker: Worker) {
    guard let context, context.event.route?.isTwoWay == true, response.count <= context.settings.messageBytesMax else { return }
    response += bytes
  }

  override func end(_ fault: Fault?, _ worker: Worker) {
    guard let (invocation, event, meter, settings) = context.take() else { return }
    var error: GatewayError? = fault.map { GatewayError($0) } ?? invocation.error
    if response.count > settings.messageBytesMax { error = GatewayError(.default5XX, status: 502) }
    meter.count(event, invocation, error: error, nanoseconds: worker.now - started, worker.cells)
    guard case .message(let message) = kind else {
      // A function that has run and failed responds with 200, and is not called again.
      let isUnavailable: Bool = invocation.backendStatus.map { $0 == 429 || $0 > 500 } ?? (error != nil && error?.status != 501)
      return completion(Outcome(isRetryable: isUnavailable))
    }
    if let error { return completion(Outcome(reply: OutboundMessage(payload: event.errorFrame(error, invocation), isBinary: false))) }
    if event.route?.echoes == true { return completion(Outcome(reply: message)) }
    guard !response.isEmpty else { return completion(Outcome()) }
    let isBinary: Bool = settings.allowsBinary && (event.hasBinaryResult || !UTF8Repair.isValid(response[...]))
    completion(
      Outcome(reply: OutboundMessage(payload: isBinary ? response : Array(UTF8Repair.repaired(response[...])), isBinary: isBinary)))
  }
}
