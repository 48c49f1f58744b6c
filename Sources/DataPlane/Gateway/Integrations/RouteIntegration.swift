// The interface between the pipeline and whatever produces responses: an HTTP backend, a mock, a function or a service.
import Proxy

/// A backend. It is compiled with the snapshot and shared by all workers.
protocol RouteIntegration: AnyObject {
  /// Sends a mapped request without blocking. Call it on the caller's worker; the sink is called there too, possibly before this returns.
  func start(_ request: BackendRequest, _ caller: IntegrationCaller, sink: any IntegrationSink)
}

/// On whose behalf an integration is called.
struct IntegrationCaller {
  let worker: Worker
  /// The exchange that waits for the response. It is charged with the latency. Without one, the integration must belong to the
  /// worker's current snapshot.
  var client: ExchangeRef?
  /// The context that records the backend's status and errors.
  var invocation: Invocation?
}

/// Receives the response of an integration. A call ends with one of `complete`, `fail` and `streamEnded`, or through `httpSink`.
protocol IntegrationSink: AnyObject {
  /// Hands over the means to cancel the call. An integration that responds at once does not call it.
  func attached(_ call: IntegrationCall)
  /// The whole response, before any response mapping.
  func complete(_ response: StageAnswer)
  func fail(_ failure: IntegrationFailure)
  /// The next piece of a function's streamed result.
  func streamData(_ piece: [UInt8])
  func streamEnded(isComplete: Bool)
  /// The receiver of an HTTP backend's response. It works at the engine's level, so that a body can reach the client without a copy.
  func httpSink(isHead: Bool, passesResponseCache: Bool) -> ResponseSink
}

/// Why an integration has no response.
enum IntegrationFailure: Error {
  case timeout
  case error(GatewayError)
}

/// A call of an integration that is not a single fetch. Use it only on the thread that started it.
protocol CancellableCall: AnyObject {
  func cancel()
  /// Asks for no more of the response until `resume`.
  func pause()
  func resume()
}

/// A call in flight. It is an enumeration so that an HTTP call needs no allocation. Use it only on the thread that started it.
enum IntegrationCall {
  case fetch(Fetch)
  case other(any CancellableCall)

  /// Ends the call. The sink may still be called in this turn of the event loop.
  func cancel(on worker: Worker) {
    switch self {
    // A fetch cannot be cancelled from within its sink, which may be the caller.
    case .fetch(let fetch): worker.after(1) { worker.cancel(fetch) }
    case .other(let call): call.cancel()
    }
  }

  /// Asks for no more of the response until `resume`. The engine asks an HTTP sink instead, through `isBlocked`.
  func pause() {
    if case .other(let call) = self { call.pause() }
  }

  func resume(on worker: Worker) {
    switch self {
    case .fetch(let fetch): worker.resume(fetch)
    case .other(let call): call.resume()
    }
  }
}
