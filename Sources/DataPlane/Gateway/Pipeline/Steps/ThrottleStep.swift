// The throttle step: applies the rate limits and the quota. It waits if another node has to decide.
import Proxy

enum ThrottleStep {
  /// The limiter reports a verdict long before this, also if the other node does not respond.
  private static let timeoutNanoseconds: UInt64 = 10_000_000_000

  @inline(never)
  static func run(_ request: RoutedRequest) -> StepOutcome {
    guard let admission = request.plan.admission else { return .next }
    return admission._withUnsafeGuaranteedRef { admission in
      var passage = admission.begin(request.view, usagePlan: request.progress.usagePlan, in: request.keys)
      return proceed(request, admission, &passage)
    }
  }

  @inline(__always)
  private static func proceed(_ request: RoutedRequest, _ admission: Admission, _ passage: inout Passage) -> StepOutcome {
    switch admission.judge(request.view, &passage) {
    case .pass: .next
    case .refuse(let fault): .stop(.fault(fault))
    case .ask(let key, let decider): wait(request, admission, passage, key: key, decider: decider)
    }
  }

  @inline(never)
  private static func wait(
    _ request: RoutedRequest, _ admission: Admission, _ passage: Passage, key: UInt64, decider: UInt64
  ) -> StepOutcome {
    let suspension = Suspension(request, timeoutNanoseconds: timeoutNanoseconds)
    admission.ask(decider, about: key, passage, request.view) { verdict in
      suspension.post { request in
        var passage = passage
        if let fault = admission.record(verdict, about: key, &passage, request.view) { return .stop(.fault(fault)) }
        return proceed(request, admission, &passage)
      }
    }
    return .waiting
  }
}
