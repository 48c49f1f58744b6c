// The access policy step: checks that need no credentials, such as address lists and resource policies.

enum AccessPolicyStep {
  @inline(never)
  static func run(_ request: inout RoutedRequest) -> StepOutcome {
    AuthorizeStep.check(&request, with: request.plan.withRoute { $0.policies })
  }
}
