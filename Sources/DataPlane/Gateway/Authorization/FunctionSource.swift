// Calls a Lambda authorizer.
import AWSWire
import Auth
import Proxy
import Runtime

struct FunctionSource: AuthorizerSource {
  struct Target: Sendable {
    let invoker: any FunctionInvoker
    let reference: FunctionReference
  }

  let kind: String = "lambda"
  let takesBearerToken: Bool = false
  private let settings: AuthorizerSettings.Function
  /// Nil if the function's address is not valid in this stage.
  private let target: Target?
  private let style: ClaimStyle
  private let takesUsageKey: Bool

  init(_ settings: AuthorizerSettings.Function, target: Target?, style: ClaimStyle, takesUsageKey: Bool) {
    (self.settings, self.target, self.style, self.takesUsageKey) = (settings, target, style, takesUsageKey)
  }

  var isDebugged: Bool { target?.invoker.isDebugged ?? false }

  /// A REQUEST event has the client's certificate, so the result may depend on it.
  func keyParts(of request: RoutedRequest) -> [ArraySlice<UInt8>] {
    guard settings.event != .token, let peer = request.view.clientCertificate else { return [] }
    return [ArraySlice(peer.certificate.pem.utf8)]
  }

  func start(_ call: AuthorizerCall, completion: @escaping AuthorizerCall.Completion) {
    guard let target else { return completion(.failed("the stage's variables make the function's address invalid"), nil) }
    let (invocation, worker): (Invocation, Worker) = (call.request.invocation, call.request.view.worker)
    let identity: [String] = call.identity.map { String(decoding: $0, as: UTF8.self) }
    let event = AuthorizerEvent(
      format: settings.event, function: target.reference, methodARN: call.scope.arn(call.request), identity: identity)
    var request = FunctionRequest(payload: event.serialized(for: invocation))
    request.qualifier = target.reference.qualifier
    request.traceID = String(decoding: invocation.identifiers.trace, as: UTF8.self)
    let started: MonotonicTime = SystemTime().monotonic()
    var alarm: UInt64 = 0
    let running: any FunctionCall = target.invoker.invoke(request, on: worker) { event in
      worker.cancel(alarm: alarm)
      let (result, bytes) = result(of: event, milliseconds: SystemTime().monotonic().nanoseconds(since: started) / 1_000_000)
      completion(result, bytes)
    }
    let timeout: Duration = call.timeout
    alarm = worker.after(UInt64(timeout.wholeNanoseconds)) {
      running.cancel()
      completion(.failed("the function did not finish within \(timeout.wholeNanoseconds / 1_000_000) ms"), nil)
    }
  }

  private func result(of event: FunctionEvent, milliseconds: UInt64) -> (AuthorizerResult, bytes: Int?) {
    switch event {
    case .completed(let result):
      do throws(AuthorizerOutput.Failure) {
        let isFlat: Bool = if case .rest = style { true } else { false }
        let output = try AuthorizerOutput(
          payload: result.payload, isFunctionError: result.isFunctionError, isSimple: settings.hasSimpleResponses, isFlat: isFlat)
        if case .simple(false) = output.verdict { return (.forbidden, 0) }
        // A parsed policy and the forms of the context take several times the space of their JSON.
        return (
          .allowed(style.identity(of: output, milliseconds: milliseconds, takesUsageKey: takesUsageKey)), 1024 + 12 * result.payload.count
        )
      } catch {
        guard case .invalid(let reason) = error else { return (.unauthorized, nil) }
        return (.failed(reason), nil)
      }
    case .rejected(.throttled): return (.failed("the function is throttled"), nil)
    case .rejected(.payloadTooLarge): return (.failed("the event is too large for Lambda"), nil)
    case .rejected(.unavailable(let reason)): return (.failed("cannot call the function: \(reason)"), nil)
    case .rejected(.service(let status, let type, _)): return (.failed("Lambda returned \(status) \(type)"), nil)
    case .streamBegan, .streamData, .streamEnded: return (.failed("the function streamed its result"), nil)
    }
  }
}
