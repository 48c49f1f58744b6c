// The handle through which workers and commands call a function that runs on this node.
import AWSWire
import Foundation
import Proxy
import Runtime

/// One version of a function. `FunctionHost.function` creates it.
public final class LocalFunction: FunctionInvoker {
  let pool: FunctionPool
  private let inbox: SupervisorInbox

  public var deployment: FunctionDeployment { pool.deployment }
  public var isDebugged: Bool { pool.isDebugged }

  init(pool: FunctionPool, inbox: SupervisorInbox) {
    self.pool = pool
    self.inbox = inbox
  }

  public func invoke(_ request: FunctionRequest, on worker: Worker, handler: @escaping (FunctionEvent) -> Void) -> any FunctionCall {
    let call: LocalCall = LocalCall(request, inbox: inbox, worker: worker, handler: handler)
    if !inbox.post(.invoke(call, pool)) { worker.post { _ in call.deliver(.rejected(Supervisor.stopping)) } }
    return call
  }

  /// Starts a buffered call from any thread. `completion` must not block.
  func invoke(_ request: FunctionRequest, completion: @escaping @Sendable (FunctionEvent) -> Void) {
    let call: LocalCall = LocalCall(request, inbox: inbox, worker: nil, handler: completion)
    if !inbox.post(.invoke(call, pool)) { completion(.rejected(Supervisor.stopping)) }
  }

  /// Calls the function and blocks until the call has ended. Do not call it on a worker.
  public func invokeAndWait(_ request: FunctionRequest) -> [FunctionEvent] {
    let done: DispatchSemaphore = DispatchSemaphore(value: 0)
    let events: Locked<[FunctionEvent]> = Locked([])
    let call: LocalCall = LocalCall(request, inbox: inbox, worker: nil) { event in
      events.withLock { $0.append(event) }
      if event.endsCall { done.signal() }
    }
    guard inbox.post(.invoke(call, pool)) else { return [.rejected(Supervisor.stopping)] }
    done.wait()
    return events.withLock { $0 }
  }
}
