// Runs the parts of one request to an aggregate, and sends its response. `AggregateProgress` decides what runs and what is sent.
import Proxy
import Runtime

/// Confined to its worker's thread. The completions of its parts keep it alive.
final class AggregateCall {
  private let handler: AggregateHandler
  private let reply: LocalReply
  private let started: UInt64
  private var progress: AggregateProgress
  private var calls: [CollectedCall] = []
  private var alarm: UInt64?
  /// Where the merged result is stored, if it is.
  private var entry: AggregateCache.Entry?
  /// A part may complete while it is being started.
  private var isAdvancing: Bool = false

  init(_ handler: AggregateHandler, _ invocation: Invocation, _ reply: LocalReply) {
    (self.handler, self.reply, started) = (handler, reply, reply.worker.now)
    progress = AggregateProgress(handler.plan, invocation)
  }

  /// - Parameter access: the checks that the request has passed.
  func start(behind access: AccessRules) {
    entry = handler.cache?.entry(of: progress.values, behind: access, reply.worker)
    if let entry, let merged = entry.find(reply.worker, client: reply.request) { return reply.send(progress.response(merged)) }
    calls.reserveCapacity(handler.plan.parts.count)
    reply.whenGone { [self] in cancel() }
    if handler.needsDeadline {
      alarm = reply.worker.after(handler.plan.definition.timeoutNanoseconds) { [self] in
        alarm = nil
        progress.expire()
        advance()
      }
    }
    advance()
  }

  /// Starts what can start, and responds once the outcome is decided.
  private func advance() {
    guard !isAdvancing else { return }
    isAdvancing = true
    while reply.isOpen, let part = progress.next() { start(part) }
    isAdvancing = false
    guard progress.isFinished, let client = reply.request else { return }
    client.pointee.backendElapsed = max(reply.worker.now &- started, 1)
    let merged: [UInt8]? = progress.merged
    if let merged, progress.isCacheable { entry?.store(merged[...]) }
    cancel()
    reply.send(progress.response(merged))
  }

  private func start(_ index: Int) {
    let request: BackendRequest
    do throws(PartFailure) { request = try handler.plan.parts[index].request(progress.values) } catch { return progress.fail(index, error) }
    let entry: AggregateCache.Entry? = handler.cache?.entry(of: index, request, reply.worker)
    if let json = entry?.find(reply.worker, client: nil) { return progress.succeed(index, with: PartResult(json: json[...])) }
    guard let integration = handler.integrations[index] else { return progress.fail(index, .unavailable) }
    let caller = IntegrationCaller(worker: reply.worker, client: reply.request, invocation: progress.values.invocation)
    let call: CollectedCall = integration.call(request, caller, bodyBytesMax: PartPlan.responseBytesMax) { [self] outcome in
      completed(index, outcome, entry)
      advance()
    }
    calls.append(call)
  }

  private func completed(_ index: Int, _ outcome: Result<StageAnswer, IntegrationFailure>, _ entry: AggregateCache.Entry?) {
    switch outcome {
    case .failure(.timeout): progress.fail(index, .timeout)
    case .failure(.error): progress.fail(index, .unavailable)
    case .success(let response):
      do throws(PartFailure) {
        let result: PartResult = try handler.plan.parts[index].result(response)
        if result.isCacheable { entry?.store(result.json) }
        progress.succeed(index, with: result)
      } catch { progress.fail(index, error) }
    }
  }

  private func cancel() {
    if let alarm = alarm.take() { reply.worker.cancel(alarm: alarm) }
    for call in calls { call.cancel() }
    calls = []
  }
}
