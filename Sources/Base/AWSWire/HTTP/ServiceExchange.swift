// Connects one operation to one fetch of the engine, and enforces its deadline.
import Proxy
import Runtime

/// Confined to the client's thread.
///
/// SAFETY: `plan` is freed with this object, which the engine retains as the sink for as long as it reads the plan.
final class ServiceExchange: ResponseSink {
  private unowned let worker: Worker
  private let endpoint: ServiceEndpoint
  private let plan: UnsafeMutablePointer<ForwardPlan> = .allocate(capacity: 1)
  private let ended: () -> Void
  /// Nil once it was sent.
  private var request: ServiceRequest?
  /// Nil once it has finished.
  private var operation: (any ServiceOperation)?
  private var fetch: Fetch?
  private var alarm: UInt64 = 0

  init(_ request: ServiceRequest, _ operation: any ServiceOperation, on worker: Worker, ended: @escaping () -> Void) {
    (self.request, self.operation, self.ended, endpoint) = (request, operation, ended, request.endpoint)
    self.worker = worker
    super.init()
    let timeout: Duration = request.timeout
    alarm = worker.after(UInt64(timeout.wholeNanoseconds)) { [self] in
      abort(AWSFailure("\(endpoint.origin) did not complete its response within \(timeout.components.seconds) s"))
    }
  }

  deinit { plan.deallocate() }

  func send(upstream: Int) {
    guard let request = request.take() else { return }
    let head: [UInt8]
    do { head = try request.head() } catch { return finish(error) }
    plan.initialize(to: ForwardPlan(upstream: Int32(upstream)))
    plan.pointee.isVerbatim = true
    fetch = request.body.withUnsafeBytes { worker.fetchAlone(head, body: $0, by: plan, self) }
    if fetch == nil { finish(AWSFailure("the request to \(endpoint.origin) is not valid HTTP")) }
  }

  func resume() { if let fetch { worker.resume(fetch) } }

  func abort(_ failure: AWSFailure) {
    guard operation != nil else { return }
    // The engine does not allow cancelling a fetch from within its sink.
    if let fetch { worker.post { $0.cancel(fetch) } }
    finish(failure)
  }

  override func head(_ head: UnsafeRawBufferPointer, status: Int, hasBody: Bool, _ worker: Worker) -> Choice {
    operation?.receive(head: ServiceResponse(status: status, head: head))
    return .take
  }

  override func body(_ bytes: UnsafeRawBufferPointer, _ worker: Worker) {
    do { try operation?.receive(body: bytes) } catch { abort(AWSFailure("\(endpoint.origin): \(error)")) }
  }

  override func isBlocked(_ worker: Worker) -> Bool { operation?.isBlocked ?? false }

  override func mayBeCutShort() { finish(AWSFailure("\(endpoint.origin) closed the connection, and the response may be incomplete")) }

  override func end(_ fault: Fault?, _ worker: Worker) { finish(fault.map { AWSFailure(describe($0)) }) }

  private func describe(_ fault: Fault) -> String {
    switch fault {
    case .upstreamUnreachable, .connectTimeout, .noHealthyEndpoint:
      "cannot connect to \(endpoint.origin)" + (latestConnectFailure.map { ": \($0)" } ?? "")
    case .upstreamReset: "\(endpoint.origin) closed the connection before its response was complete"
    case .circuitOpen, .pendingTimeout, .overloaded: "too many requests to \(endpoint.origin) are in flight"
    case _: "the request to \(endpoint.origin) failed: \(fault.label)"
    }
  }

  private var latestConnectFailure: ConnectFailure? {
    let addresses: [EndpointReport] = worker.report().upstreams.first { $0.name == endpoint.origin }?.endpoints ?? []
    return addresses.filter { $0.connectFailure != nil }.min { $0.connectFailureAge < $1.connectFailureAge }?.connectFailure
  }

  private func finish(_ failure: AWSFailure?) {
    guard let operation = operation.take() else { return }
    request = nil
    worker.cancel(alarm: alarm)
    ended()
    operation.finish(failure)
  }
}
