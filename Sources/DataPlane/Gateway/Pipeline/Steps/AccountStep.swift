// The account step: counts and logs a request that has ended, and releases what it held.
import Proxy
import Runtime

extension GatewayApplication {
  @inline(__always)
  func account(for exchange: ExchangeRef, _ worker: Worker) {
    if exchange.pointee.places != 0 { limiters?.release(exchange.pointee.places) }
    // The client's node logs and counts the request. This one only knows how it was executed.
    if exchange.isOfPeer {
      observer._withUnsafeGuaranteedRef { $0.peerExchangeEnded(exchange, worker, self) }
      return cache?.metrics.note(answered: exchange, worker) ?? ()
    }
    if isRecording { exchange.trace?.finish(exchange) }
    let meter = exchange.pointee.meter
    if meter >= 0 {
      let record = record(meter)
      record.pointee.meter.count(exchange, worker.cells)
      if exchange.pointee.status >= 400 { services.recentErrors?.record(exchange, record.pointee.plan) }
    } else if exchange.pointee.status >= 400 && exchange.pointee.route >= 0 {
      // The events of a WebSocket API count themselves.
      services.recentErrors?.record(exchange, record(exchange.pointee.route).pointee.plan)
    }
    observer._withUnsafeGuaranteedRef { $0.exchangeEnded(exchange, worker, self) }
  }
}

extension AccessRecord {
  /// The stage of an exchange, if it has an access log format of its own.
  public static func stage(loggedBy exchange: ExchangeRef) -> StageIdentity? {
    exchange.invocation.flatMap { $0.stage.hasAccessLog ? $0.stage.identity : nil }
  }

  /// Writes the access log line of the exchange that this record describes, in its API's format or else in the default one.
  public func writeLine(of exchange: ExchangeRef, to line: inout TextBuffer, date: inout RFC3339Writer) {
    guard let invocation = exchange.invocation, let format = invocation.stage.accessLog else {
      return AccessLogFormat.standard.write(self, to: &line, date: &date)
    }
    let outcome = RequestOutcome(exchange)
    if invocation.origin.isNamedByEngine { invocation.adoptOutcome(outcome, of: exchange) }
    format.write(self, context: (invocation, outcome), to: &line, date: &date)
  }
}

extension Invocation {
  /// The engine reports what became of a plain route's request only through the exchange.
  fileprivate func adoptOutcome(_ outcome: RequestOutcome, of exchange: ExchangeRef) {
    // If the response broke off, the client has the backend's status and no error of the gateway's.
    if error == nil, let fault = exchange.pointee.fault, outcome.status == fault.status.code {
      (error, messageRead) = (GatewayError(fault), "\(fault.message)")
    } else if backendStatus == nil, outcome.backendMilliseconds != nil {
      answered(outcome.status, [])
    }
  }
}

extension RequestOutcome {
  init(_ x: ExchangeRef) {
    self.init(
      status: Int(x.pointee.status), received: x.pointee.bytesReceived, sent: x.pointee.bytesSent,
      milliseconds: (x.pointee.ended &- x.pointee.started) / 1_000_000,
      backendMilliseconds: x.pointee.cacheOutcome == .hit ? nil : x.integrationElapsed.map { $0 / 1_000_000 })
    isComplete = x.isComplete
  }
}
