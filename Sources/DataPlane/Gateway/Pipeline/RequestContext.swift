// Attaches per-request state to the engine's exchange: the caller's identity, and the context once a step needs one.
import Proxy
import Runtime

// SAFETY: each downcast follows a comparison of the exact class, which is cheaper than a dynamic cast. Both classes are final.
extension UnsafeMutablePointer where Pointee == Exchange {
  /// The request's context, if a step has created it.
  var invocation: Invocation? {
    guard let holder, type(of: holder) == Invocation.self else { return nil }
    return unsafeDowncast(holder, to: Invocation.self)
  }

  /// What an authorizer has established about the caller. For a fetch, that of the client for whom it is made.
  public var identity: CallerIdentity? {
    guard let holder else { return requester?.identity }
    if type(of: holder) == CallerIdentity.self { return unsafeDowncast(holder, to: CallerIdentity.self) }
    return invocation?.principal.identity
  }

  func setIdentity(_ identity: CallerIdentity) {
    if let invocation { invocation.principal.identity = identity } else { replaceHolder(with: identity) }
  }
}

extension Invocation {
  /// Creates the context of a request, with the principal as far as it is known, and attaches it to the exchange.
  ///
  /// - Parameter relayed: the request of another node's client, if the exchange is that node's.
  @inline(never)
  static func attach(
    to exchange: ExchangeRef, _ plan: RoutePlanRef, _ prefix: PathPrefix, keys: Unmanaged<KeyTable>,
    relayed: (text: RequestText, question: PeerQuestion)? = nil
  ) -> Invocation {
    var origin = RequestOrigin(exchange, relayed?.question)
    origin.isNamedByEngine = plan.pointee.isPlain
    if plan.pointee.steps.contains(.firewall), let route = plan.pointee.withRoute({ $0.firewall }) {
      origin.firewall = exchange.invocation?.origin.firewall ?? FirewallContext(arn: route.firewall.arn)
    }
    let invocation = plan.pointee.withRoute { $0.stage.invocation(relayed?.text ?? RequestText(exchange), $0.operation, prefix, origin) }
    invocation.principal.identity = exchange.identity
    if plan.pointee.steps.contains(.apiKey) { invocation.principal.apiKeyName = keys.name(of: exchange) }
    exchange.replaceHolder(with: invocation)
    return invocation
  }
}

extension Unmanaged<KeyTable> {
  func name(of exchange: ExchangeRef) -> String? { _withUnsafeGuaranteedRef { $0.name(of: exchange.pointee.caller) } }
}

extension RequestText {
  init(_ exchange: ExchangeRef) {
    let head = Array(exchange.wholeHead)
    func part(_ view: ByteView) -> ArraySlice<UInt8> {
      let start = Int(bitPattern: view.start) &- Int(bitPattern: exchange.wholeHead.baseAddress)
      // The slash of an empty path is not in the head.
      return start >= 0 && start <= head.count - view.count ? head[start..<(start + view.count)] : Array(view.bytes)[...]
    }
    self.init(sharing: head, path: part(exchange.path), query: part(exchange.query).dropFirst(), host: part(exchange.authority))
  }
}

extension RequestOrigin {
  /// - Parameter question: describes the client if another node sends the request on its behalf.
  init(_ exchange: ExchangeRef, _ question: PeerQuestion? = nil) {
    self.init(
      id: exchange.pointee.requestID, trace: exchange.traceID, time: SystemTime().wall(),
      client: (question?.client ?? exchange.clientAddress).hostText, port: question?.listenerPort ?? exchange.listenerPort,
      isSecure: question?.isSecure ?? exchange.isSecure, certificate: question == nil ? exchange.clientCertificate : nil)
    isTracing = exchange.isTracing
    if exchange.pointee.isTraced { backendSpan = exchange.backendSpan }
  }
}
