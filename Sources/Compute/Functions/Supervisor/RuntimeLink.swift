// How events reach the runtime of one process: through its pipe, as responses of the Runtime API, or as requests to its web server.
import AWSWire
import Proxy
import Runtime

/// Lives on the supervisor's thread.
final class RuntimeLink {
  var web: WebServer?
  /// Set once the bootstrap has chosen the pipe. A streaming handler uses the Runtime API instead.
  private(set) var pipe: EventPipe?

  private let offeredPipe: EventPipe?
  private let pool: FunctionPool
  /// The pending requests `GET invocation/next`.
  private var requests: [LocalReply] = []
  /// How many more calls the bootstrap will read from the pipe without finishing one first.
  private var credit: Int = 0
  private var lastNumber: UInt32 = 0

  /// Whether the runtime waits for an event.
  var isWaiting: Bool {
    if pipe != nil { return credit > 0 }
    while requests.last?.isOpen == false { requests.removeLast() }
    return web?.isReady ?? !requests.isEmpty
  }

  init(_ pool: FunctionPool, offering pipe: EventPipe?) { (self.pool, offeredPipe) = (pool, pipe) }

  func add(_ request: LocalReply) {
    if requests.count >= pool.plan.callsPerProcess { requests.removeAll { !$0.isOpen } }
    if requests.count >= pool.plan.callsPerProcess { requests.removeFirst().refuse(.invalidState) }
    requests.append(request)
  }

  func usePipe() { (pipe, credit) = (offeredPipe, pool.plan.callsPerProcess) }
  func callStarted() { credit -= 1 }
  func resultArrived() { credit += 1 }

  /// - Parameter remaining: the nanoseconds until the call's deadline.
  @discardableResult
  func send(_ call: LocalCall, remaining: UInt64) -> CallContext {
    let (head, time): (InvocationHead, WallTime) = (pool.supervisor.head, pool.supervisor.wallTime)
    if call.traceID.isEmpty { call.traceID = head.traceID(given: call.request.traceID, now: time) }
    let context: CallContext = CallContext(
      requestID: call.requestID, arn: call.request.qualifier.map { "\(pool.arn):\($0)" } ?? pool.arn, traceID: call.traceID,
      deadline: time.advanced(byNanoseconds: remaining), tenantID: call.request.tenantID)
    if let pipe {
      lastNumber &+= 1
      call.number = lastNumber
      if pipe.isEmpty { pool.supervisor.flushAtEndOfTurn(pipe) }
      pipe.append(call, head: head.write(context, clientContext: call.request.clientContext, as: .lines))
    } else if let web {
      web.begin(call, context)
    } else {
      let fields: [UInt8] = Array(head.write(context, clientContext: call.request.clientContext, as: .http))
      requests.popLast()?.send(status: 200, head: fields, body: call.request.payload)
    }
    return context
  }

  /// Call it when the process has exited.
  func close() {
    pipe?.close()
    while let request = requests.popLast() { request.fail(.draining) }
  }
}
