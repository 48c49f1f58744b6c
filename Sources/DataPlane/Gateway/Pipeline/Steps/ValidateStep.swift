// The validate step: checks required parameters and the body's model.

enum ValidateStep {
  @inline(never)
  static func run(_ request: RoutedRequest) -> StepOutcome {
    request.invocation.validateRequest().map { .stop(request.respond($0)) } ?? .next
  }
}
