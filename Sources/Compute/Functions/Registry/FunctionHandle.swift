// What a route holds to call a function. It stays valid when the function's code or settings change, so the route is not compiled again.
import APIModel
import AWSWire
import Catalog
import Proxy
import Runtime

/// A function of one origin, and those of its versions that are ready to run.
final class RegisteredFunction: Sendable {
  struct State {
    /// Nil while the origin has no function of this name.
    var function: CatalogFunction?
    /// By version.
    var prepared: [String: PreparedFunction] = [:]
    /// An alias moves here when its versions have been prepared.
    var aliases: [String: CatalogFunction.Alias] = [:]
  }

  /// Preparing can fail for a passing reason, such as a package index that is down.
  private static let retryInterval: Duration = .seconds(5)

  let id: FunctionID
  /// Held only to read or swap values, never while a function is prepared.
  let state: Locked<State> = Locked(State())

  init(_ id: FunctionID) { self.id = id }

  /// The version for one call. A configured function has one version, which every qualifier calls.
  func version(for qualifier: String?) -> String {
    guard let qualifier, !id.origin.isConfigured else { return CatalogFunction.latest }
    return state.withLock { $0.aliases[qualifier] ?? $0.function?.aliases[qualifier] }?.choose(.random(in: 0..<1)) ?? qualifier
  }

  /// Nil if the version has to be prepared first.
  func ready(_ version: String) -> Result<LocalFunction, UnavailableFunction>? {
    state.withLock { state in
      guard let known = state.prepared[version] else {
        guard let function = state.function else { return .failure(.init(description: "no function \(id.name) has been uploaded")) }
        return function.version(version) == nil ? .failure(.init(description: "there is no function \(id.name):\(version)")) : nil
      }
      if case .failure = known.result, SystemTime().monotonic() - known.time > RegisteredFunction.retryInterval { return nil }
      return known.result
    }
  }
}

public final class FunctionHandle: FunctionInvoker {
  let target: RegisteredFunction
  /// Set if the handle calls the function as one revision of a stack has it, whatever the catalog has.
  let pinned: CatalogFunction?
  let registry: FunctionRegistry
  let qualifier: String?
  private let fallback: (any FunctionInvoker)?

  init(
    _ target: RegisteredFunction, in registry: FunctionRegistry, pinned: CatalogFunction? = nil, qualifier: String? = nil,
    fallback: (any FunctionInvoker)? = nil
  ) {
    (self.target, self.registry, self.pinned, self.qualifier, self.fallback) = (target, registry, pinned, qualifier, fallback)
  }

  public var isDebugged: Bool { (try? target.ready(target.version(for: qualifier))?.get())?.isDebugged ?? false }

  public func invoke(_ request: FunctionRequest, on worker: Worker, handler: @escaping (FunctionEvent) -> Void) -> any FunctionCall {
    if let fallback, target.state.withLock({ $0.function == nil }) { return fallback.invoke(request, on: worker, handler: handler) }
    if request.mode == .event { return enqueue(request, on: worker, handler: handler) }
    let version: String = target.version(for: request.qualifier ?? qualifier)
    let known: Result<LocalFunction, UnavailableFunction>? = target.ready(version)
    if case .success(let function)? = known { return function.invoke(request, on: worker, handler: handler) }
    let call = DeferredCall(request, handler)
    if let known {
      countFailure(of: version)
      worker.post { call.start(known, on: $0) }
    } else {
      prepare(version) { result in worker.post { call.start(result, on: $0) } }
    }
    return call
  }

  /// Starts a buffered or an `event` call without blocking. `completion` runs on any thread, and must not block.
  public func invoke(_ request: FunctionRequest, completion: @escaping @Sendable (FunctionEvent) -> Void) {
    if request.mode == .event { return enqueue(request, completion: completion) }
    let version: String = target.version(for: request.qualifier ?? qualifier)
    if case .success(let function)? = target.ready(version) { return function.invoke(request) { completion($0.executed(by: version)) } }
    prepare(version) { result in
      switch result {
      case .success(let function): function.invoke(request) { completion($0.executed(by: version)) }
      case .failure(let error): completion(.rejected(.unavailable(reason: error.description)))
      }
    }
  }

  private func prepare(_ version: String, completion: @escaping @Sendable (Result<LocalFunction, UnavailableFunction>) -> Void) {
    // A recent failure is returned without another attempt.
    let function: PackagedFunction? = target.ready(version) == nil ? target.state.withLock { $0.function?.version(version) } : nil
    registry.installRuntime(of: function) { [self] in
      registry.preparer(of: target.id.origin).queue.async { [self] in
        let result: Result<LocalFunction, UnavailableFunction> = registry.prepareForCall(target, version)
        if case .failure = result { countFailure(of: version) }
        completion(result)
      }
    }
  }

  /// Calls the function and blocks until the call has ended. Do not call it on a worker.
  public func invokeAndWait(_ request: FunctionRequest) -> [FunctionEvent] {
    if request.mode == .event { return enqueueAndWait(request) }
    let version: String = target.version(for: request.qualifier ?? qualifier)
    switch target.ready(version)
      ?? registry.preparer(of: target.id.origin).queue.sync(execute: { registry.prepareForCall(target, version) })
    {
    case .success(let function): return function.invokeAndWait(request).map { $0.executed(by: version) }
    case .failure(let error):
      countFailure(of: version)
      return [.rejected(.unavailable(reason: error.description))]
    }
  }

  /// A version that cannot run on this node has no process that would report the call to a rollout.
  private func countFailure(of version: String) { registry.versionCalls.add(function: target.id.name, version: version, failed: true) }
}

/// A call that waits until its function has been prepared.
///
/// SAFETY: (@unchecked Sendable) other threads only carry it; its state is used on the thread of the calling worker.
private final class DeferredCall: FunctionCall, @unchecked Sendable {
  private var waiting: (request: FunctionRequest, handler: (FunctionEvent) -> Void)?
  private var running: (any FunctionCall)?

  init(_ request: FunctionRequest, _ handler: @escaping (FunctionEvent) -> Void) { waiting = (request, handler) }

  func start(_ function: Result<LocalFunction, UnavailableFunction>, on worker: Worker) {
    guard let (request, handler) = waiting.take() else { return }
    switch function {
    case .success(let function): running = function.invoke(request, on: worker, handler: handler)
    case .failure(let error): handler(.rejected(.unavailable(reason: error.description)))
    }
  }

  func cancel() {
    waiting = nil
    running?.cancel()
  }

  func pause() { running?.pause() }
  func resume() { running?.resume() }
}

extension FunctionEvent {
  fileprivate func executed(by version: String) -> FunctionEvent {
    guard case .completed(var result) = self, version != CatalogFunction.latest else { return self }
    result.executedVersion = version
    return .completed(result)
  }
}
