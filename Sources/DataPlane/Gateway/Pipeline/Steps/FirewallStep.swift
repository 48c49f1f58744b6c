// The firewall step: evaluates the route's web ACL. It waits if a rule needs more of the body, or if another node decides a rate.
import APIModel
import Proxy
import Runtime
import WAF

enum FirewallStep {
  /// What earlier evaluations of the request have waited for.
  private struct Progress: Sendable {
    var rates: RateDecisions = RateDecisions()
    var body: [UInt8]?
  }

  /// The limiter reports a verdict long before this, also if the other node does not respond.
  private static let timeoutNanoseconds: UInt64 = 10_000_000_000

  @inline(never)
  static func run(_ request: RoutedRequest) -> StepOutcome { evaluate(request, Progress(), body: nil) }

  private static func resume(_ request: RoutedRequest, _ progress: Progress) -> StepOutcome {
    progress.body?[...].withByteView { evaluate(request, progress, body: $0) } ?? evaluate(request, progress, body: nil)
  }

  private static func evaluate(_ request: RoutedRequest, _ earlier: Progress, body: ByteView?) -> StepOutcome {
    guard let route = request.plan.withRoute({ $0.firewall }) else { return .next }
    guard let program = route.firewall.program else {
      request.invocation.origin.firewall?.error = route.firewall.summary
      return block(request, with: nil, cause: route.firewall.summary)
    }
    let view: RequestView = request.view
    var input: WAFRequest = WAFRequest(request)
    input.body = body ?? view.arrivedBody(bytes: program.bodyBytesNeeded)
    if program.usesFingerprints { input.hello = view.clientHello }
    var progress: Progress = earlier
    var query: (index: Int, key: UInt64, decider: UInt64) = (0, 0, 0)
    let outcome = route.access.state(of: view.worker).firewall.evaluate(input, with: program, secret: route.secret) { index, key in
      if let known = progress.rates.isExceeded(index) { return known }
      let verdict: RateVerdict = route.limiters[index].consume(key, cost: 1, now: view.wallTime)
      query = (index, key, verdict.decider)
      if verdict.outcome != .undecided { progress.rates.record(index, isExceeded: verdict.outcome == .denied) }
      return progress.rates.isExceeded(index)
    }
    switch outcome {
    case .decided(let verdict): return carryOut(verdict, route, request)
    case .needsBody:
      let suspension: Suspension = Suspension(request, timeoutNanoseconds: 0)
      view.previewBody(bytes: program.bodyBytesNeeded) { [rates = progress.rates] body in
        suspension.resume { resume($0, Progress(rates: rates, body: body)) }
      }
    case .needsRate:
      let suspension: Suspension = Suspension(request, timeoutNanoseconds: timeoutNanoseconds)
      route.limiters[query.index].ask(query.decider, query.key, cost: 1) { [progress, index = query.index] verdict in
        suspension.post { request in
          var progress: Progress = progress
          progress.rates.record(index, isExceeded: verdict.outcome == .denied)
          return resume(request, progress)
        }
      }
    }
    return .waiting
  }

  private static func carryOut(_ verdict: WAFVerdict, _ route: RouteFirewall, _ request: RoutedRequest) -> StepOutcome {
    let exchange: ExchangeRef = request.view.exchange
    route.firewall.observer?.observe(verdict, request)
    exchange.invocation?.origin.firewall?.milliseconds = (SystemTime().monotonic().nanoseconds &- exchange.pointee.started) / 1_000_000
    if verdict.isBlocked { return block(request, with: verdict.response, cause: verdict.summary) }
    guard let headers = route.insertedHeaders else { return .next }
    let lines: [UInt8] = verdict.insertedHeaders.flatMap { "\($0.name): \($0.value)\r\n".utf8 }
    return headers.replace(with: lines, in: request) ? .next : .stop(.fault(.fieldsTooLarge))
  }

  @inline(never)
  private static func block(_ request: RoutedRequest, with response: WAFAction.Response?, cause: String) -> StepOutcome {
    let invocation: Invocation = request.invocation
    var error: GatewayError = GatewayError(.wafFiltered, status: response?.status)
    error.cause = cause
    invocation.origin.firewall?.isBlocked = true
    guard let response else { return .stop(request.fail(error)) }
    invocation.error = error
    let type: [MessageField] = response.body.map { [MessageField("Content-Type", $0.contentType)] } ?? []
    let fields: [MessageField] = response.headers.map { MessageField($0.name, $0.value) } + type
    let answer: StageAnswer = StageAnswer(status: response.status, fields: fields, body: ArraySlice((response.body?.content ?? "").utf8))
    return .stop(request.respond(invocation.named(answer)))
  }
}

extension WAFRequest {
  @inline(__always)
  fileprivate init(_ request: RoutedRequest) {
    let (view, query): (RequestView, ByteView) = (request.view, request.view.query)
    self.init(
      head: ByteView(view.exchange.methodName.start, view.wholeHead.count), method: request.method, path: view.path,
      query: query.count > 0 ? ByteView(query.start + 1, query.count - 1) : query, host: view.authority, client: view.exchange.clientAddress
    )
  }
}
