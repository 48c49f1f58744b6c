// What rollouts need from their node, and the calls that a running hook may make of it.
import APIModel
import AWSWire
import Proxy
import Runtime

public protocol RolloutHost: Sendable {
  typealias NewVersion = (rollout: String, function: String, number: String)

  /// Asks all live nodes for the calls of new versions, and blocks for a moment. A node starts counting when it is first asked.
  /// - Returns: by rollout, and then by the id of each node's counter.
  func counts(of versions: [NewVersion]) -> [String: [String: CallCount]]

  /// Calls an uploaded function in a process of its own, whose AWS clients reach `services`. Does not block.
  func run(hook: String, _ request: FunctionRequest, services: HookServices, completion: @escaping @Sendable (FunctionEvent) -> Void)
}

/// A hook may report its result and invoke the functions of its stack. It needs no deployer's key for that, and gets no other access.
public struct HookServices: Sendable {
  let lambda: LambdaService
  let functions: Set<String>
  let keyID: String
  let scope: AccountScope
  /// The deployer's view.
  let store: RecordStore

  /// May block, but not for a function. The caller has checked that the request comes from the hook.
  public func respond(to request: SignedRequest, completion: @escaping @Sendable (LocalResponse) -> Void) {
    // SAFETY: the call passes from one thread to the next, and only one uses it at a time.
    nonisolated(unsafe) let call: ControlCall = ControlCall(request, keyID: keyID, scope: scope, store: store)
    let service: ServiceName = call.segments.isEmpty ? .codedeploy : .lambda
    let finish: @Sendable (Result<LocalResponse, any Error>) -> Void = { result in
      do { completion(try result.get()) } catch {
        let failure: ControlError = error as? ControlError ?? ControlError(500, "InternalFailure", "\(error)")
        completion(ControlDispatcher.refusal(failure, of: call, service).response)
      }
    }
    let handled: Result<LocalResponse, any Error> = Result { try handle(call, service) }
    if let invocation = call.invocation.take() { invocation.start(completion: finish) } else { finish(handled) }
  }

  private func handle(_ call: ControlCall, _ service: ServiceName) throws -> LocalResponse {
    switch (service, ControlOperation(call, service).name) {
    case (.codedeploy, CodeDeployService.reportOperation): return try CodeDeployService().handle(call)
    case (.lambda, "Invoke") where functions.contains(FunctionReference(call.segments[2])?.name ?? ""): return try lambda.handle(call)
    case _: throw ControlError(403, "AccessDeniedException", "A hook can only report its status and invoke the functions of its stack.")
    }
  }
}
