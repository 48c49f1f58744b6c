// An `Invoke` call that has passed its checks. It holds no thread while its function runs.
import AWSWire
import Catalog
import Proxy

struct PendingInvocation: Sendable {
  let runner: any FunctionRunner
  let function: FunctionID
  let request: FunctionRequest
  let version: String

  /// `completion` runs on any thread, and must not block.
  func start(completion: @escaping @Sendable (Result<LocalResponse, any Error>) -> Void) {
    runner.invoke(function.name, from: function.origin, request) { [version, hidesReason = function.origin.isConfigured] event in
      completion(Result<LocalResponse, any Error> { try LambdaService.response(to: event, version: version, hidesReason: hidesReason) })
    }
  }
}
