// `Event` calls, which go to the node's durable queue instead of a process.
import AWSWire
import Catalog
import Foundation
import Proxy
import Runtime

/// Stores an event without blocking, and calls `completion` once on any thread.
public typealias EventSink = @Sendable (FunctionID, FunctionRequest, _ completion: @escaping @Sendable (FunctionEvent) -> Void) -> Void

extension FunctionHandle {
  func enqueue(_ request: FunctionRequest, on worker: Worker, handler: @escaping (FunctionEvent) -> Void) -> any FunctionCall {
    let call: QueuedCall = QueuedCall(handler)
    enqueue(request) { event in worker.post { _ in call.finish(event) } }
    return call
  }

  func enqueueAndWait(_ request: FunctionRequest) -> [FunctionEvent] {
    let done: DispatchSemaphore = DispatchSemaphore(value: 0)
    let events: Locked<[FunctionEvent]> = Locked([])
    enqueue(request) { event in
      events.withLock { $0 = [event] }
      done.signal()
    }
    done.wait()
    return events.withLock { $0 }
  }

  func enqueue(_ given: FunctionRequest, completion: @escaping @Sendable (FunctionEvent) -> Void) {
    var request: FunctionRequest = given
    request.qualifier = target.id.origin.isConfigured ? nil : given.qualifier ?? qualifier
    let version: String = request.qualifier ?? CatalogFunction.latest
    guard target.id.origin.isConfigured || target.state.withLock({ $0.function?.version(version) != nil }) else {
      return completion(.rejected(.unavailable(reason: "there is no function \(target.id.name):\(version)")))
    }
    let isolatesTenants: Bool = target.state.withLock { $0.function?.version(version)?.definition.isolatesTenants == true }
    if !TenantID.isValid(request.tenantID) {
      if isolatesTenants { return completion(.rejected(TenantID.missing)) }
      request.tenantID = nil
    }
    guard let sink = registry.eventSink.function else { return runUnqueued(request, completion: completion) }
    sink(target.id, request, completion)
  }

  /// For a process without a queue, such as one that has handed it over in an upgrade. Only a success gets status 202.
  public func runUnqueued(_ given: FunctionRequest, completion: @escaping @Sendable (FunctionEvent) -> Void) {
    var request: FunctionRequest = given
    request.mode = .buffered
    invoke(request) { event in
      guard case .completed(let result) = event else { return completion(event) }
      let accepted: FunctionResult = FunctionResult(status: 202, payload: [], requestID: result.requestID)
      completion(result.isFunctionError ? .rejected(.unavailable(reason: "the event failed and cannot be stored")) : .completed(accepted))
    }
  }
}

/// SAFETY: (@unchecked Sendable) other threads only carry it; `handler` is used on the thread of the calling worker.
private final class QueuedCall: FunctionCall, @unchecked Sendable {
  private var handler: ((FunctionEvent) -> Void)?

  init(_ handler: @escaping (FunctionEvent) -> Void) { self.handler = handler }

  func finish(_ event: FunctionEvent) { handler.take()?(event) }
  func cancel() { handler = nil }
  func pause() {}
  func resume() {}
}
