// The read body step: collects the whole body for validators, templates and functions, and decompresses it.
import Proxy

enum ReadBodyStep {
  @inline(never)
  static func run(_ request: RoutedRequest) -> StepOutcome {
    guard request.view.exchange.hasUnreadBody else { return decode(request) }
    let (invocation, length) = (request.invocation, request.view.contentLength)
    guard invocation.streamsUpload(bytes: length) else { return collect(request) { decode($0) } }
    invocation.upload = BodyRelay(request.view.hold(), length: length, timeout: invocation.operation?.integration?.timeout ?? 0)
    return decode(request)
  }

  /// Reads the body into the request's context, then lets `completeStep` finish the step in progress.
  static func collect(_ request: RoutedRequest, then completeStep: @escaping (inout RoutedRequest) -> StepOutcome) -> StepOutcome {
    let invocation = request.invocation
    if request.view.contentLength > invocation.stage.payloadBytesMax { return .stop(.fault(.bodyTooLarge)) }
    let reply = request.view.hold()
    reply.bodyBytesMax = invocation.stage.payloadBytesMax
    if request.view.isWhole {
      invocation.body = reply.takeRequestBody()[...]
      var request = request
      return completeStep(&request)
    }
    // The connection's body timeout bounds this wait.
    let suspension = Suspension(request, timeoutNanoseconds: 0)
    reply.whenWhole {
      invocation.body = reply.takeRequestBody()[...]
      suspension.resume(completeStep)
    }
    return .waiting
  }

  private static func decode(_ request: RoutedRequest) -> StepOutcome {
    request.invocation.decodeRequestBody().map { .stop(request.respond($0)) } ?? .next
  }
}
