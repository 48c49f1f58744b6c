// The mirror step: lets a route copy an admitted request to other upstreams.

enum MirrorStep {
  @inline(never)
  static func run(_ request: RoutedRequest) -> StepOutcome {
    request.plan.withRoute { for mirror in $0.mirrors { mirror.copy(request) } }
    return .next
  }
}
