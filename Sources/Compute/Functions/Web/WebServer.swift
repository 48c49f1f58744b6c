// The web server of one function process: waits until it is ready, and sends it the calls. This replaces the Lambda Web Adapter.
import APIModel
import AWSWire
import CProcess
import Glibc
import Proxy
import Runtime

/// Lives on the supervisor's thread. Its process releases it with `stop`.
final class WebServer {
  /// In nanoseconds.
  private static let checkInterval: UInt64 = 25_000_000
  /// A connection also breaks when the server exits, and the exit status is the better error. It follows within moments.
  private static let exitWait: UInt64 = 100_000_000

  /// Why the server is not ready, for the log of a timeout.
  private(set) var obstacle: String? = "the web server has not started"
  private let process: FunctionProcess
  private let settings: WebSettings
  private let assignedPort: UInt16
  private var upstream: String = ""
  private var host: String = ""
  private var alarm: UInt64?
  private var check: WebExchange?

  var isReady: Bool { obstacle == nil }
  private var supervisor: Supervisor { process.supervisor }

  init(_ process: FunctionProcess, settings: WebSettings, port: UInt16) {
    (self.process, self.settings, assignedPort) = (process, settings, port)
    process.logNotice("starting the web server with PORT=\(port); Tidegate proxies to it directly, in place of the Lambda Web Adapter")
    alarm = supervisor.worker.after(WebServer.checkInterval) { [self] in findPort() }
  }

  func stop() {
    if let alarm { supervisor.worker.cancel(alarm: alarm) }
    check.take()?.discard()
    supervisor.webUpstreams.remove(upstream)
  }

  // MARK: starting

  /// Only a socket of the function's own processes counts, so requests never go to another program that has the port.
  private func findPort() {
    let sockets: [ListeningSocket] = ListeningSocket.all(in: process.tree)
    guard
      let socket = sockets.first(where: { $0.address.port == assignedPort })
        ?? sockets.first(where: { $0.address.port == settings.declaredPort })
    else {
      let others: String = sockets.first.map { ", but on \($0.address.port); make it read PORT, or set AWS_LWA_PORT" } ?? ""
      obstacle = "the web server listens neither on PORT nor on \(settings.declaredPort)" + others
      alarm = supervisor.worker.after(WebServer.checkInterval) { [self] in findPort() }
      return
    }
    for exposed in sockets where !exposed.address.isLoopback { restrictToLoopback(exposed) }
    process.pool.hasFixedPort = socket.address.port != assignedPort
    if socket.address.port != assignedPort {
      process.pool.warnOnce("its web server always listens on \(settings.declaredPort), so only one process can run; make it read PORT")
    }
    let destination: SocketAddress = socket.destination
    (upstream, host) = (supervisor.webUpstreams.add(destination), "127.0.0.1:\(destination.port)")
    obstacle = "the web server does not respond to its readiness check"
    checkReadiness()
  }

  /// Servers commonly listen on all addresses. At AWS those are unreachable; here, clients could bypass the API's authorizers.
  private func restrictToLoopback(_ socket: ListeningSocket) {
    if socket.address.isUnspecified && tg_restrict_to_loopback(socket.holder.pid, socket.holder.descriptor) == 0 { return }
    process.pool.warnOnce(
      "its web server listens on \(socket.address.hostText), where other machines can reach it without the API's authorizers; "
        + "make it listen on 127.0.0.1")
  }

  private func checkReadiness() {
    guard let path = settings.readinessPath else { return becomeReady() }
    check = WebExchange(supervisor) { [self] outcome in
      if case .response(let response, _) = outcome {
        if settings.healthyStatuses.contains(response.status) { return becomeReady() }
        obstacle = "the web server responds with \(response.status) to its readiness check, GET \(Shown.text(path))"
      }
      alarm = supervisor.worker.after(WebServer.checkInterval) { [self] in checkReadiness() }
    }
    check?.send(WebRequest(checking: path, host: host), to: upstream)
  }

  private func becomeReady() {
    (obstacle, check) = (nil, nil)
    process.advance()
  }

  // MARK: calls

  func begin(_ call: LocalCall, _ context: CallContext) {
    let request: WebRequest? = WebRequest(event: call.request.payload, lambdaContext: describe(context), host: host, settings: settings)
    let format: WebRequest.Format = request?.format ?? .version1
    let streams: Bool = call.mode == .streamed && format != .other
    let exchange: WebExchange = WebExchange(
      supervisor, streamsTo: { [self] status in streams && !settings.errorStatuses.contains(status) ? call : nil },
      completion: { [self] outcome in finish(call, outcome, format: format) })
    call.upload = exchange
    exchange.send(request, to: upstream)
  }

  private func finish(_ call: LocalCall, _ outcome: WebExchange.Outcome, format: WebRequest.Format) {
    switch outcome {
    case .response(let response, let body) where settings.errorStatuses.contains(response.status):
      process.end(call, failure: response.failure(body: body))
    case .response(let response, let body):
      let (result, limit): ([UInt8], Int) = (response.result(body: body, format: format), supervisor.options.limits.responseBytesMax)
      process.end(call, result: result, failure: result.count > limit ? .responseTooLarge(limit: limit) : nil)
    case .invalidRequest:
      process.logNotice("the event has an invalid method, path, header or body, and was not sent to the web server")
      process.end(call, result: Array(#"{"statusCode":400,"body":"{\"message\":\"Bad Request\"}"}"#.utf8), failure: nil)
    case .tooLarge(let limit): process.end(call, failure: .responseTooLarge(limit: limit))
    case .broken(let fault):
      supervisor.worker.after(WebServer.exitWait) { [self] in
        process.fail(
          call, .platform(type: "Runtime.TruncatedResponse", message: "The web server sent no complete response (\(fault.label))"))
      }
    }
    process.advance()
  }

  /// The value of `x-amzn-lambda-context`.
  private func describe(_ context: CallContext) -> JSONValue {
    let function: JSONValue = [
      "function_name": .string(process.pool.name), "memory": JSONValue(process.pool.deployment.definition.memoryBytes >> 20),
      "version": .string(process.pool.version), "log_group": .string("/aws/lambda/" + process.pool.name),
    ]
    let described: JSONValue = [
      "request_id": .string(context.requestID), "deadline": context.deadlineMilliseconds, "invoked_function_arn": .string(context.arn),
      "xray_trace_id": .string(context.traceID), "env_config": function,
    ]
    return context.tenantID.map { described.merging(["tenant_id": .string($0)]) } ?? described
  }
}
