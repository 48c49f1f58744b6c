// Lets a published route call the function of a later revision without being compiled again.
import AWSWire
import Proxy
import Runtime

/// What a route holds to call a function of its stack. Revisions with the same routes share it.
public final class FunctionSlot: FunctionInvoker {
  private let target: Locked<any FunctionInvoker>

  public init(_ target: any FunctionInvoker) { self.target = Locked(target) }

  public var isDebugged: Bool { target.withLock { $0 }.isDebugged }

  public func point(at invoker: any FunctionInvoker) { target.withLock { $0 = invoker } }

  public func invoke(_ request: FunctionRequest, on worker: Worker, handler: @escaping (FunctionEvent) -> Void) -> any FunctionCall {
    target.withLock { $0 }.invoke(request, on: worker, handler: handler)
  }
}
