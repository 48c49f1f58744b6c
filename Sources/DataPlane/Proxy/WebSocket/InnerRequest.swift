// Requests that arrive inside another protocol, such as WebSocket messages. They are served, counted and logged like a client's request.
import Runtime

/// Starts exchanges whose response goes to a sink.
public struct InnerRequest {
  private let worker: Worker

  public init(on worker: Worker) { self.worker = worker }

  /// The application that new requests go to. Nil once the worker has stopped.
  public var application: Application? { worker.isStopped ? nil : worker.live?.pointee.application.takeUnretainedValue().unwrapped }

  /// - Parameters:
  ///   - head: a whole HTTP/1.1 request head without a body.
  ///   - bodyBytes: the size of the content, for logs. The caller holds the content itself.
  ///   - decide: plays the part of `Application.decide`, and may use only plans of `application`.
  /// - Returns: false if the head does not parse or the worker has stopped. The sink is then not called.
  // SAFETY: the head is copied into the worker's buffers before this returns.
  public func start(_ head: [UInt8], bodyBytes: Int, from origin: FetchOrigin, _ sink: ResponseSink, decide: (RequestView) -> Step) -> Bool
  {
    guard let live = worker.live, !worker.isStopped else { return false }
    var head: [UInt8] = head
    return head.withUnsafeMutableBufferPointer { text in
      guard let p = text.baseAddress, worker.request.pointee.parseRequest(p, text.count, HeadLimits()) == text.count else { return false }
      let c: ConnectionRef = worker.connections.take()
      (c.pointee.role, c.pointee.isAccounted, c.pointee.sink) = (.inner, true, .passRetained(sink))
      (c.pointee.isSecure, c.pointee.listenerPort) = (origin.isSecure, origin.listenerPort)
      worker.setPeer(c, origin.client)
      let x: ExchangeRef = worker.makeExchange(c, p, text.count, isInner: true)
      (x.pointee.downstreamID, x.pointee.minor) = (Worker.innerID, 1)
      (x.pointee.requestIsComplete, x.pointee.requestEnded) = (true, true)
      x.pointee.requestBody.begin(.none, length: 0)
      x.pointee.requestID = (worker.random.next(), worker.random.next())
      x.pointee.trace = x.pointee.requestID
      x.pointee.bytesReceived = bodyBytes
      x.pointee.snapshot = live
      live.pointee.exchanges &+= 1
      sink.attached(to: Fetch(exchange: x, serial: x.pointee.serial))
      _ = worker.carryOut(decide(RequestView(head: worker.request, exchange: x, owner: .passUnretained(worker))), x, p, 0)
      return true
    }
  }

  /// Accounts for an inner exchange that ends, if it is one of these.
  static func account(_ x: ExchangeRef, on worker: Worker) {
    guard x.pointee.downstream?.pointee.isAccounted == true else { return }
    x.pointee.ended = worker.now
    if x.pointee.status == 0, let fault = x.pointee.fault { x.pointee.status = UInt16(truncatingIfNeeded: fault.status.code) }
    x.pointee.snapshot?.pointee.application._withUnsafeGuaranteedRef { $0.finished(x, worker) }
  }
}

/// An application that only adds something around another one.
public protocol ApplicationWrapper {
  var wrapped: Application { get }
}

extension Application {
  fileprivate var unwrapped: Application { (self as? any ApplicationWrapper)?.wrapped ?? self }
}
