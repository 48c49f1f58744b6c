// Wraps the gateway under `tidegate dev`: a request waits until earlier edits are served, and is printed when it ends.
import Builds
import Logs
import Node
import Proxy
import Runtime
import Synchronization

/// SAFETY: (@unchecked Sendable) all properties are constant, and each is safe to use from any thread.
final class DevApplication: Application, ApplicationWrapper, @unchecked Sendable {
  private let gateway: Application
  private let watcher: ProjectWatcher
  private let log: FunctionLog
  private let tokens: TestTokenIssuer
  private let gate: DevGate
  private let lambda: LambdaRelay
  private let advice: RefusalAdvice
  /// The latest hints. A function that has just failed to start fails again without running, and so without a hint.
  private let recentHints: Mutex<[String]> = Mutex([])

  init(
    _ gateway: Application, gate: DevGate, watcher: ProjectWatcher, log: FunctionLog, tokens: TestTokenIssuer, lambda: LambdaRelay,
    advice: RefusalAdvice
  ) {
    (self.lambda, self.advice) = (lambda, advice)
    self.tokens = tokens
    self.gate = gate
    self.gateway = gateway
    self.watcher = watcher
    self.log = log
    super.init()
  }

  var wrapped: Application { gateway }

  override func decide(_ request: RequestView) -> Step {
    let isCurrent: Bool = watcher.isCurrent {
      // A build can take minutes, so the request waits for as long as its client does.
      let pending: PendingDecision = request.postpone(timeoutNanoseconds: 0)
      let worker: Worker = request.worker
      return { worker.post { $0.decideWithCurrentSnapshot(pending) { ($0 as? DevApplication)?.decideNow($1) ?? $0.decide($1) } } }
    }
    return isCurrent ? decideNow(request) : .held
  }

  private func decideNow(_ request: RequestView) -> Step {
    let origin: String? = request.first("origin")?.text
    if let refusal = gate.refusal(host: request.authority.text, origin: origin, listener: request.listener) {
      log.write("refused: \(refusal.message)")
      request.hold().send(.message(refusal.status, refusal.message))
      return .held
    }
    let isLambda: Bool = request.path.text.hasPrefix(LambdaRelay.path + "/")
    guard isLambda || request.path.text == TestTokenIssuer.path else { return gateway.decide(request) }
    guard ConnectionOwner.isThisUser(client: request.exchange.clientAddress, serverPort: request.listenerPort) else {
      let subject: String = isLambda ? "The Lambda API is open" : "Test tokens are issued"
      request.hold().send(.message(403, "\(subject) only to the user who runs `tidegate dev`, on the same machine."))
      return .held
    }
    return .local
  }

  override func finished(_ exchange: ExchangeRef, _ worker: Worker) {
    let status: String = exchange.pointee.status == 0 ? "aborted" : String(exchange.pointee.status)
    let target: String = exchange.path.text + DevApplication.masked(exchange.query.text)
    let route: String = gateway.routeName(exchange.pointee.route)
    let hints: String = log.takeHints()
    let recent: [String] = recentHints.withLock { known in
      if !hints.isEmpty { known = known.suffix(15) + [hints] }
      return known
    }
    let reason: String = advice.text(for: exchange, route: route, hints: hints, recentHints: recent).map { ": \($0)" } ?? ""
    log.write("\(exchange.methodName.text) \(target) \(status) \(exchange.elapsed / 1_000_000) ms\(reason)")
    gateway.finished(exchange, worker)
  }

  /// A query without the values of parameters such as `access_token`, and without anything that starts like a JWT.
  private static func masked(_ query: String) -> String {
    query.split(separator: "&", omittingEmptySubsequences: false).map { part -> String in
      let name: Substring = part.prefix { $0 != "=" }
      let isSecret: Bool = SecretName.matches(String(name)) || part.dropFirst(name.count).hasPrefix("=eyJ")
      return isSecret && name.count < part.count ? name + "=***" : String(part)
    }.joined(separator: "&")
  }

  override func routeName(_ route: Int32) -> String { gateway.routeName(route) }
  override func routeText(_ route: Int32) -> ByteView { gateway.routeText(route) }
  override func callerName(_ caller: Int32) -> String { gateway.callerName(caller) }
  override func executionLines(_ exchange: ExchangeRef) -> [UInt8]? { gateway.executionLines(exchange) }
  override func handle(_ request: LocalRequest, _ reply: LocalReply) {
    if request.path.hasPrefix(LambdaRelay.path + "/") { return lambda.relay(request, reply) }
    if request.path == TestTokenIssuer.path { tokens.respond(to: request, reply) } else { gateway.handle(request, reply) }
  }

  override func respond(to fault: Fault, _ exchange: ExchangeRef, _ worker: Worker) -> Bool { gateway.respond(to: fault, exchange, worker) }

  override func responding(_ exchange: ExchangeRef, _ response: ByteView, status: Int, _ worker: Worker) {
    gateway.responding(exchange, response, status: status, worker)
  }
}
