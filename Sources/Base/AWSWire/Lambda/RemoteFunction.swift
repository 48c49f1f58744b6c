// A function at AWS, and the delivery of its events to the calling worker.
import Dispatch
import Proxy
import Runtime

/// Calls a function through the Lambda Invoke API. A call that may have reached Lambda is never repeated.
public final class RemoteFunction: FunctionInvoker {
  public let reference: FunctionReference
  private let provider: CredentialProvider

  init(_ reference: FunctionReference, provider: CredentialProvider) { (self.reference, self.provider) = (reference, provider) }

  public func invoke(_ request: FunctionRequest, on worker: Worker, handler: @escaping (FunctionEvent) -> Void) -> any FunctionCall {
    let call = RemoteCall(handler)
    let invocation = RemoteInvocation(request, to: reference, provider: provider) { invocation, events in
      worker.post { _ in
        for event in events { call.deliver(event) }
        invocation.consumed(events)
      }
    }
    call.invocation = invocation
    invocation.start()
    return call
  }

  /// Starts a call that is not streamed. `completion` runs on any thread, and must not block.
  public func invoke(_ request: FunctionRequest, completion: @escaping @Sendable (FunctionEvent) -> Void) {
    let invocation = RemoteInvocation(request, to: reference, provider: provider) { invocation, events in
      invocation.consumed(events)
      if let last = events.first(where: \.endsRemoteCall) { completion(last) }
    }
    invocation.start()
  }

  /// Calls the function and blocks until the call has ended. For commands; never call it on a worker.
  public func invokeAndWait(_ request: FunctionRequest) -> [FunctionEvent] {
    let collected: Locked<[FunctionEvent]> = Locked([])
    let done = DispatchSemaphore(value: 0)
    let invocation = RemoteInvocation(request, to: reference, provider: provider) { invocation, events in
      collected.withLock { $0 += events }
      invocation.consumed(events)
      if events.contains(where: \.endsRemoteCall) { done.signal() }
    }
    invocation.start()
    done.wait()
    return collected.withLock { $0 }
  }
}

/// SAFETY: (@unchecked Sendable) other threads only carry the reference. Its properties are used on the calling worker's thread.
private final class RemoteCall: FunctionCall, @unchecked Sendable {
  /// Nil once the call has ended or was cancelled.
  var invocation: RemoteInvocation?
  private var handler: ((FunctionEvent) -> Void)?

  init(_ handler: @escaping (FunctionEvent) -> Void) { self.handler = handler }

  func deliver(_ event: FunctionEvent) {
    guard let handler else { return }
    if event.endsRemoteCall { (self.handler, invocation) = (nil, nil) }
    handler(event)
  }

  func cancel() {
    handler = nil
    invocation.take()?.cancel()
  }

  func pause() { invocation?.setPaused(true) }

  func resume() { invocation?.setPaused(false) }
}

extension FunctionEvent {
  fileprivate var endsRemoteCall: Bool {
    switch self {
    case .completed, .rejected, .streamEnded: true
    case .streamBegan, .streamData: false
    }
  }
}
