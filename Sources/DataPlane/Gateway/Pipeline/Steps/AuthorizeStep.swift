// The authorize step: asks the route's authorizers in order, and records the caller's identity.
import Proxy

enum AuthorizeStep {
  @inline(never)
  static func run(_ request: inout RoutedRequest) -> StepOutcome { check(&request, with: request.plan.withRoute { $0.authorizers }) }

  /// Runs the checks that the request has not passed yet.
  @inline(__always)
  static func check(_ request: inout RoutedRequest, with checks: [any Authorizer]) -> StepOutcome {
    while request.progress.checksPassed < checks.count {
      let decision = checks[Int(request.progress.checksPassed)].authorize(request)
      if let outcome = carryOut(decision, &request) { return outcome }
    }
    request.progress.checksPassed = 0
    return .next
  }

  /// Continues after a wait with the decision of the check that suspended the request.
  static func apply(_ decision: Authorization, to request: inout RoutedRequest) -> StepOutcome {
    carryOut(decision, &request) ?? rerun(&request)
  }

  private static func rerun(_ request: inout RoutedRequest) -> StepOutcome {
    request.progress.steps.first == .accessPolicy ? AccessPolicyStep.run(&request) : run(&request)
  }

  /// - Returns: nil if the next check is due.
  @inline(__always)
  private static func carryOut(_ decision: Authorization, _ request: inout RoutedRequest) -> StepOutcome? {
    switch decision {
    case .allow(let identity):
      if let identity { request.view.exchange.setIdentity(identity) }
      request.progress.checksPassed &+= 1
      return nil
    case .deny(let error): return .stop(request.fail(error))
    case .respond(let answer): return .stop(request.respond(answer))
    case .readBody: return request.body == nil ? ReadBodyStep.collect(request, then: rerun) : .stop(.fault(.internalError))
    case .wait: return .waiting
    }
  }

  /// Whether the caller may replace a stage's cached response.
  static func permitsCacheInvalidation(_ request: RoutedRequest) -> Bool {
    request.plan.withRoute { $0.policies + $0.authorizers }.contains { $0.permitsCacheInvalidation(request) }
  }
}
