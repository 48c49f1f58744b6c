// The API key step: finds the caller's key and the usage plan that admits it to this API.
import Proxy

enum APIKeyStep {
  @inline(__always)
  static func run(_ request: inout RoutedRequest) -> StepOutcome {
    guard let admission = request.plan.admission else { return .next }
    request.progress.usagePlan = identify(request, admission)
    if request.progress.usagePlan >= 0 { return .next }
    admission._withUnsafeGuaranteedRef { $0.countRefusedKey(request.view) }
    return .stop(.fault(.keyRefused))
  }

  /// Records the caller's key in the principal.
  ///
  /// - Returns: the usage plan that admits the key, or -1.
  @inline(__always)
  static func identify(_ request: RoutedRequest, _ admission: Unmanaged<Admission>) -> Int32 {
    let view = request.view
    let usagePlan =
      request.plan.takesKeyFromAuthorizer
      ? usagePlanOfAuthorizerKey(request, admission)
      : admission._withUnsafeGuaranteedRef { $0.usagePlan(of: view.first("x-api-key"), view, in: request.keys) }
    if let invocation = view.exchange.invocation { invocation.principal.apiKeyName = request.keys.name(of: view.exchange) }
    return usagePlan
  }

  // SAFETY: the key is only hashed during the call.
  @inline(never)
  private static func usagePlanOfAuthorizerKey(_ request: RoutedRequest, _ admission: Unmanaged<Admission>) -> Int32 {
    (request.identity?.usageKey ?? []).withUnsafeBufferPointer { key in
      admission._withUnsafeGuaranteedRef {
        $0.usagePlan(of: key.baseAddress.map { ByteView($0, key.count) }, request.view, in: request.keys)
      }
    }
  }
}
