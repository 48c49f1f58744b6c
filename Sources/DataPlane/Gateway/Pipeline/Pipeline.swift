// Runs a request through the steps of its route plan, and resumes it after a wait.
import Proxy

/// What a step did with a request.
enum StepOutcome {
  case next
  /// The step has responded, handed the request to the engine, or suspended it.
  case stop(Step)

  static var waiting: StepOutcome { .stop(.held) }
}

enum Pipeline {
  /// Runs the steps that the request has not passed yet.
  @inline(__always)
  static func run(_ request: inout RoutedRequest, trace: RequestTrace? = nil) -> Step {
    while let step = request.progress.steps.first {
      trace?.begins(step)
      if case .stop(let result) = perform(step, &request) { return result }
      request.progress.steps.removeFirst()
    }
    preconditionFailure("a route plan has no integrate step")
  }

  /// A copy of `run` for recorded requests, so that the others do not test for a trace at each step.
  @inline(never)
  static func runRecorded(_ request: RoutedRequest) -> Step {
    var request: RoutedRequest = request
    request.progress.isRecorded = true
    return run(&request, trace: request.view.exchange.trace)
  }

  @inline(__always)
  private static func perform(_ step: PipelineStep, _ request: inout RoutedRequest) -> StepOutcome {
    switch step {
    case .routeRules: RouteRulesStep.run(request)
    case .firewall: FirewallStep.run(request)
    case .accessPolicy: AccessPolicyStep.run(&request)
    case .cors: CORSStep.run(request)
    case .authorize: AuthorizeStep.run(&request)
    case .apiKey: APIKeyStep.run(&request)
    case .throttle: ThrottleStep.run(request)
    case .setHeaders: SetHeadersStep.run(request)
    case .mirror: MirrorStep.run(request)
    case .readBody: ReadBodyStep.run(request)
    case .validate: ValidateStep.run(request)
    case .cache: CacheStep.run(request)
    case .mapRequest: MapRequestStep.run(request)
    case .integrate: .stop(IntegrateStep.run(request))
    case .mapResponse, .account: preconditionFailure("a request went past its integrate step")
    }
  }
}

/// A request that waits in the middle of a step. This is the only way back into the pipeline.
struct Suspension: Sendable {
  private let worker: Worker
  private let pending: PendingDecision
  private let progress: RequestProgress

  /// Parks the request. Its body stays unread unless the step holds the request.
  ///
  /// - Parameter timeoutNanoseconds: after this long the request fails; 0 if the step has its own timeout.
  init(_ request: RoutedRequest, timeoutNanoseconds: UInt64) {
    worker = request.view.worker
    pending = request.view.postpone(timeoutNanoseconds: timeoutNanoseconds)
    progress = request.progress
  }

  /// Completes the step and runs the remaining ones. Call it on the request's worker. It does nothing if the request has ended.
  func resume(_ completeStep: (inout RoutedRequest) -> StepOutcome) {
    worker.decide(pending) { view in
      var request = RoutedRequest(view: view, progress: progress)
      if case .stop(let result) = completeStep(&request) { return result }
      request.progress.steps.removeFirst()
      return progress.isRecorded ? Pipeline.runRecorded(request) : Pipeline.run(&request)
    }
  }

  /// The same from any thread.
  func post(_ completeStep: @escaping @Sendable (inout RoutedRequest) -> StepOutcome) {
    worker.post { _ in resume(completeStep) }
  }
}
