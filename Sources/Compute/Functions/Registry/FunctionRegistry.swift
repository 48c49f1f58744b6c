// Runs the functions of the catalog, whatever their origin, and gives routes the handles by which they call them.
import APIModel
import AWSWire
import Catalog
import Foundation
import Runtime

/// Any thread but a worker may use it; workers use only handles.
///
/// Functions that routes call, `$LATEST` and aliases are prepared when they change. The others are prepared at their first call.
public final class FunctionRegistry: Sendable {
  private struct Reference { weak var function: RegisteredFunction? }

  private struct State {
    /// Every function that the catalog or a handle has. A route can name a function before it exists.
    var known: [FunctionID: Reference] = [:]
    /// The functions of the catalog.
    var served: [FunctionID: RegisteredFunction] = [:]
    /// The functions that served revisions of stacks call.
    var pinned: [RegisteredFunction] = []
    /// The configured functions that served routes call.
    var called: Set<FunctionID> = []
  }

  private static let checkedMax: Int = 64
  private static let checkedLifetime: Duration = .seconds(60)

  /// For the functions of configuration files and their stacks.
  public let configured: FunctionPreparer
  /// For the functions of the Lambda API.
  public let uploaded: FunctionPreparer
  public let versionCalls: VersionCalls
  /// Takes the `Event` calls of local functions.
  public let eventSink: LockedCallback<EventSink> = LockedCallback()
  private let catalog: SharedCatalog
  private let host: SharedFunctionHost
  private let state: Locked<State> = Locked(State())
  private let installer: DispatchQueue = DispatchQueue(label: "runtime-installer")
  private let client: Locked<LambdaClient?> = Locked(nil)
  private let makeClient: @Sendable () -> LambdaClient
  private let onFailure: @Sendable (FunctionID, _ version: String, UnavailableFunction) -> Void

  /// - Parameters:
  ///   - makeClient: called when the first function at AWS is needed.
  ///   - onFailure: called when a function of the catalog cannot be prepared.
  public init(
    _ catalog: SharedCatalog, options: FunctionHostOptions, code: CodeStore, uploadedCode: CodeStore, usesWorkingCopies: Bool,
    makeClient: @escaping @Sendable () -> LambdaClient,
    onFailure: @escaping @Sendable (FunctionID, _ version: String, UnavailableFunction) -> Void
  ) {
    (self.catalog, self.makeClient, self.onFailure, host) = (catalog, makeClient, onFailure, SharedFunctionHost(options))
    versionCalls = options.versionCalls
    configured = FunctionPreparer("configured-functions", code: code, host: host, usesWorkingCopies: usesWorkingCopies)
    uploaded = FunctionPreparer("uploaded-functions", code: uploadedCode, host: host, usesWorkingCopies: false)
  }

  public var hasHost: Bool { host.running != nil }

  public func status() -> [FunctionStatus] { host.running?.status() ?? [] }

  /// How many calls a version or an alias can take without a cold start, and why one of its versions cannot start.
  public func warmCapacity(of id: FunctionID, qualifier: String) -> (calls: Int, failure: String?) {
    let state: RegisteredFunction.State = registered(id).state.withLock { $0 }
    var (calls, failure): (Int, String?) = (0, nil)
    for version in state.function?.aliases[qualifier]?.versions ?? [qualifier] {
      switch state.prepared[version]?.result {
      case .success(let function):
        let status: FunctionStatus = function.pool.publishedStatus.withLock { $0 }
        calls += status.initialized * function.deployment.definition.callsPerProcess
        if status.coldStarts == 0 { failure = failure ?? status.lastError }
      case .failure(let error): failure = error.description
      case nil: break
      }
    }
    return (calls, failure)
  }

  func preparer(of origin: ResourceOrigin) -> FunctionPreparer { origin.isConfigured ? configured : uploaded }

  // MARK: Handles

  /// - Parameter fallback: is called while the origin has no such function.
  public func handle(_ id: FunctionID, qualifier: String? = nil, fallback: (any FunctionInvoker)? = nil) -> FunctionHandle {
    FunctionHandle(registered(id), in: self, qualifier: qualifier, fallback: fallback)
  }

  /// A handle of exactly this function. A revision of a stack's API includes its functions, so both change at the same moment.
  public func handle(
    pinning function: PackagedFunction, from origin: ResourceOrigin, in context: FunctionContext
  ) throws(UnavailableFunction) -> FunctionHandle {
    let prepared: PreparedFunction = configured.queue.sync { configured.prepare(function, in: context) }
    _ = try prepared.result.get()
    let target = RegisteredFunction(FunctionID(function.definition.name, from: origin))
    target.state.withLock { $0 = .init(function: CatalogFunction(function), prepared: [CatalogFunction.latest: prepared]) }
    return FunctionHandle(target, in: self, pinned: CatalogFunction(function))
  }

  public func function(atAWS reference: FunctionReference) -> RemoteFunction {
    client.withLock { client in
      let running: LambdaClient = client ?? makeClient()
      client = running
      return running.function(reference)
    }
  }

  /// Starts a call that is not streamed. `completion` runs on any thread, and must not block.
  public func invoke(_ id: FunctionID, _ request: FunctionRequest, completion: @escaping @Sendable (FunctionEvent) -> Void) {
    if let remote = remote(id) { return remote.invoke(request, completion: completion) }
    handle(id).invoke(request, completion: completion)
  }

  /// Calls a function of the catalog, and blocks until the call has ended.
  public func invokeAndWait(_ id: FunctionID, _ request: FunctionRequest) -> [FunctionEvent] {
    remote(id)?.invokeAndWait(request) ?? handle(id).invokeAndWait(request)
  }

  private func remote(_ id: FunctionID) -> RemoteFunction? {
    let reference: FunctionReference? = catalog.read { $0.functions[id.name, from: id.origin]?.remote }.flatMap { FunctionReference($0) }
    return reference.map { function(atAWS: $0) }
  }

  /// Calls a function in a process of its own, which has further variables unless the function sets them. Blocks until the call has ended.
  public func invokeAndWait(_ id: FunctionID, _ request: FunctionRequest, adding variables: [String: String]) -> [FunctionEvent] {
    guard var function = catalog.read({ $0.functions[id.name, from: id.origin] })?.version(request.qualifier ?? CatalogFunction.latest)
    else { return [.rejected(.unavailable(reason: "there is no such function or version"))] }
    function.definition.environment.merge(variables) { own, _ in own }
    let preparer: FunctionPreparer = preparer(of: id.origin)
    switch preparer.queue.sync(execute: { prepare(function, by: preparer, in: preparer.context.withLock { $0 }, waits: true) }).result {
    case .success(let local): return local.invokeAndWait(request)
    case .failure(let error): return [.rejected(.unavailable(reason: error.description))]
    }
  }

  private func registered(_ id: FunctionID) -> RegisteredFunction {
    state.withLock { state in
      if let function = state.known[id]?.function { return function }
      // Sweeping only when the table would grow takes constant time for each insertion.
      if state.known.count == state.known.capacity { state.known = state.known.filter { $0.value.function != nil } }
      let function = RegisteredFunction(id)
      state.known[id] = Reference(function: function)
      return function
    }
  }

  // MARK: Changes

  /// Prepares a function without serving it, and throws the reason why it cannot run. Call it on the preparer's queue.
  @discardableResult
  public func check(
    _ function: PackagedFunction, by preparer: FunctionPreparer, in context: FunctionContext
  ) throws(UnavailableFunction) -> LocalFunction {
    let prepared: PreparedFunction = prepare(function, by: preparer, in: context, waits: true)
    let local: LocalFunction = try prepared.result.get()
    preparer.checked.withLock { $0 = $0.suffix(FunctionRegistry.checkedMax - 1) + [prepared] }
    return local
  }

  /// Makes these the catalog's functions of configuration files and stacks, and serves them.
  /// - Parameters:
  ///   - declared: those of this node's files. What a served revision has pinned takes the place of its stack's entry.
  ///   - handles: those that served routes hold.
  ///   - context: set if it has changed, which prepares all functions again.
  public func serve(_ declared: [CatalogEntry<CatalogFunction>], calledThrough handles: [FunctionHandle], context: FunctionContext?) {
    if let context { configured.context.withLock { $0 = context } }
    var functions: [FunctionID: CatalogFunction] = [:]
    for entry in declared { functions[FunctionID(entry.id, from: entry.origin)] = entry.value }
    for handle in handles where handle.pinned != nil { functions[handle.target.id] = handle.pinned }
    let entries: [CatalogEntry<CatalogFunction>] = functions.map { CatalogEntry(id: $0.name, origin: $0.origin, value: $1) }
    let names: Set<String> = catalog.update { $0.functions.replace(from: \.isConfigured, with: entries) }
    let (called, pinned): (Set<FunctionID>, [RegisteredFunction]) = (
      Set(handles.map(\.target.id)), handles.filter { $0.pinned != nil }.map(\.target)
    )
    let (changed, isRepinned): (Set<FunctionID>, Bool) = state.withLock { state in
      defer { (state.called, state.pinned) = (called, pinned) }
      let isSame: Bool = context == nil && names.isEmpty
      let all: [FunctionID] = isSame ? [] : state.served.keys.filter(\.origin.isConfigured) + functions.keys
      return (
        called.symmetricDifference(state.called).union(all.filter { context != nil || names.contains($0.name) }),
        !state.pinned.elementsEqual(pinned, by: ===)
      )
    }
    if !changed.isEmpty { configured.queue.sync { changed.forEach(replace) } }
    if isRepinned || !changed.isEmpty { activate() }
  }

  /// Takes over a function from the catalog without preparing it. Calls that need it wait for the preparer's queue.
  public func adopt(_ id: FunctionID) {
    let target: RegisteredFunction = registered(id)
    let function: CatalogFunction? = catalog.read { $0.functions[id.name, from: id.origin] }.flatMap { $0.remote == nil ? $0 : nil }
    // Requests of the previous configuration may still call a function that has left it.
    if function != nil || !id.origin.isConfigured { target.state.withLock { $0.function = function } }
    state.withLock { $0.served[id] = function == nil ? nil : target }
  }

  /// Takes over a function from the catalog. Its previous code serves until the new one is ready. Call it on the preparer's queue.
  public func refresh(_ id: FunctionID) {
    replace(id)
    activate()
  }

  private func replace(_ id: FunctionID) {
    adopt(id)
    let target: RegisteredFunction = registered(id)
    let (isServed, isCalled): (Bool, Bool) = state.withLock { ($0.served[id] != nil, $0.called.contains(id)) }
    guard isServed || !id.origin.isConfigured else { return }
    let before: RegisteredFunction.State = target.state.withLock { $0 }
    var needed: [String] = []
    if let function = before.function, !id.origin.isConfigured || isCalled || function.current.definition.concurrencyMin > 0 {
      needed = Set([CatalogFunction.latest] + function.aliases.values.flatMap(\.versions) + function.provisionedVersions).sorted()
    }
    // Versions that were only called once come last, because the others may need their disk space.
    let aliased: Set<String> = Set(needed + before.aliases.values.flatMap(\.versions))
    let others: [String] = id.origin.isConfigured ? [] : before.prepared.keys.filter { !aliased.contains($0) }
    var prepared: [String: PreparedFunction] = [:]
    for version in needed + others where needed.contains(version) || target.state.withLock({ $0.prepared[version] != nil }) {
      prepared[version] = prepare(target, version, waits: false)
    }
    target.state.withLock { [prepared] in ($0.prepared, $0.aliases) = (prepared, before.function?.aliases ?? [:]) }
  }

  /// Installs a function's runtime in the background. That can take many seconds, which the preparer's queue must not spend waiting.
  public func installRuntime(of function: PackagedFunction?, then next: @escaping @Sendable () -> Void = {}) {
    guard let function, function.blockers.isEmpty, Runtimes.mayNeedInstallation(function.definition) else { return next() }
    installer.async { [host] in
      try? host.start().runtimes.install(for: function.definition)
      next()
    }
  }

  /// Call it on the preparer's queue.
  func prepareForCall(_ target: RegisteredFunction, _ version: String) -> Result<LocalFunction, UnavailableFunction> {
    if let known = target.ready(version) { return known }
    let prepared: PreparedFunction? = prepare(target, version, waits: true)
    target.state.withLock { $0.prepared[version] = prepared }
    activate()
    return prepared?.result ?? .failure(UnavailableFunction(description: "there is no function \(target.id.name):\(version)"))
  }

  private func prepare(_ target: RegisteredFunction, _ version: String, waits: Bool) -> PreparedFunction? {
    guard let function = target.state.withLock({ $0.function }), let code = function.version(version) else { return nil }
    // Routes and the Lambda API share a function's processes.
    for pinned in state.withLock({ $0.pinned }) where pinned.id == target.id {
      if let prepared = pinned.state.withLock({ $0.function == function ? $0.prepared[version] : nil }) { return prepared }
    }
    let preparer: FunctionPreparer = preparer(of: target.id.origin)
    let prepared: PreparedFunction = prepare(code, by: preparer, in: preparer.context.withLock { $0 }, waits: waits)
    if case .failure(let error) = prepared.result { onFailure(target.id, version, error) }
    return prepared
  }

  /// If an uploaded function reaches the disk limit, it deletes what is not served, and tries again.
  /// - Parameter waits: whether to give the processes of replaced functions a moment to end, which frees their code.
  private func prepare(
    _ function: PackagedFunction, by preparer: FunctionPreparer, in context: FunctionContext, waits: Bool
  ) -> PreparedFunction {
    var prepared: PreparedFunction = preparer.prepare(function, in: context)
    guard prepared.isOverDiskLimit, preparer === uploaded else { return prepared }
    // Versions without an alias are unpacked again at their next call.
    for served in state.withLock({ Array($0.served.values) }) {
      served.state.withLock { state in
        let needed: Set<String> = Set([CatalogFunction.latest] + state.aliases.values.flatMap(\.versions))
          .union(state.function?.provisionedVersions ?? [])
        state.prepared = state.prepared.filter { needed.contains($0.key) }
      }
    }
    activate()
    for round in 0..<(waits ? 6 : 1) where prepared.isOverDiskLimit {
      if round > 0 { Thread.sleep(forTimeInterval: 0.2) }
      // The archives stay, because the caller may have stored one that no record has yet.
      preparer.prune(keeping: nil)
      prepared = preparer.prepare(function, in: context)
    }
    return prepared
  }

  /// Starts the minimum processes of served functions. Replaced functions stop when their calls have ended.
  private func activate() {
    state.withLock { state in
      let all: [RegisteredFunction] = state.served.values + state.pinned
      host.running?.activate(all.flatMap { $0.state.withLock { $0.prepared.values.compactMap(\.function) } })
    }
  }

  // MARK: Cleaning up

  /// Deletes the code of configured functions that nothing needs any more.
  /// - Parameter archives: those of stored revisions and of the configuration. Nil if they are not known right now.
  public func pruneConfigured(keeping archives: Set<SHA256Digest>?) {
    configured.queue.sync {
      configured.checked.withLock { $0 = [] }
      configured.prune(keeping: archives)
    }
  }

  /// Deletes the code of uploaded functions that is neither prepared nor just checked. Call it on `uploaded.queue`.
  public func pruneUploaded() {
    let functions: [RegisteredFunction] = state.withLock { $0.served.values.filter { !$0.id.origin.isConfigured } }
    let served: Set<[SHA256Digest]> = Set(functions.flatMap { $0.state.withLock { $0.prepared.values.map(\.archives) } })
    let recent: [[SHA256Digest]] = uploaded.checked.withLock { checked in
      checked.removeAll { served.contains($0.archives) || SystemTime().monotonic() - $0.time > FunctionRegistry.checkedLifetime }
      return checked.map(\.archives)
    }
    uploaded.prune(keeping: Set(served.joined()).union(recent.joined()))
  }

  /// Stops all function processes and deletes the unpacked code. Call it when no worker serves any more.
  public func stop() {
    eventSink.set(nil)
    host.shutdown()
    client.withLock { $0.take() }?.shutdown()
    state.withLock { $0 = State() }
    for preparer in [configured, uploaded] {
      preparer.checked.withLock { $0 = [] }
      preparer.context.withLock { $0 = FunctionContext() }
      preparer.code.close()
    }
  }
}

extension CatalogFunction {
  /// Their processes run before the first call, so they stay prepared even without an alias.
  fileprivate var provisionedVersions: [String] { versions.filter { $0.value.definition.concurrencyMin > 0 }.map(\.key) }
}
