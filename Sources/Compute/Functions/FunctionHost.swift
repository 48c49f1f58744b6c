// The entry point of the module: prepares functions and owns the thread that supervises their processes.
import Foundation
import Runtime

/// Runs Lambda functions as processes on this machine. All methods may be called from any thread.
public final class FunctionHost: Sendable {
  private struct Entry: Sendable {
    weak var function: LocalFunction?
    /// Outlives `function` while it has calls or processes.
    weak var pool: FunctionPool?
  }

  private struct Registry: Sendable {
    var entries: [FunctionDeployment: Entry] = [:]
    var active: [LocalFunction] = []
  }

  let runtimes: Runtimes
  private let options: FunctionHostOptions
  private let folder: HostFolder
  /// Its lock also serializes `function`.
  private let planner: Locked<LaunchPlanner>
  private let imagePlanner: Locked<ImagePlanner>
  private let supervisor: Supervisor
  private let registry: Locked<Registry> = Locked(Registry())

  /// Checks that the isolation works on this machine, and starts the supervisor's thread.
  public init(_ options: FunctionHostOptions) throws(FunctionError) {
    try ProcessTree.checkSupport()
    let folder: HostFolder = try HostFolder(in: options.stateFolder)
    let sandbox: Sandbox? = options.isolation == .bubblewrap ? try Sandbox(options) : nil
    self.options = options
    self.folder = folder
    let planner: LaunchPlanner = LaunchPlanner(options: options, folder: folder, sandbox: sandbox)
    runtimes = planner.runtimes
    self.planner = Locked(planner)
    imagePlanner = Locked(ImagePlanner(options: options, folder: folder, runtimes: planner.runtimes))
    supervisor = try Supervisor(options, launcher: Launcher(folder: folder, cgroup: MemoryCgroup.delegated()))
    supervisor.start()
  }

  deinit { supervisor.inbox.post(.shutdown) }

  /// Prepares a function without starting a process of it. It may run an interpreter or pip, so do not call it on a worker.
  ///
  /// Equal deployments return the same object while that object is alive.
  public func function(_ deployment: FunctionDeployment) throws(FunctionError) -> LocalFunction {
    if registry.withLock({ $0.entries[deployment]?.pool == nil }) { runtimes.install(for: deployment.definition) }
    return try planner.withLock { (planner) throws(FunctionError) -> LocalFunction in
      let known: Entry? = registry.withLock { $0.entries[deployment] }
      if let function = known?.function { return function }
      let pool: FunctionPool
      if let running = known?.pool {
        pool = running
      } else {
        var (adjusted, options): (FunctionDeployment, FunctionHostOptions) = (deployment, options)
        if Int(adjusted.definition.version) != nil { options.observer = VersionObserver(adjusted.definition.version, options: options) }
        options.debugger(for: deployment.definition)?.adjust(&adjusted.definition)
        let forImage: LaunchPlan? = try imagePlanner.withLock { [adjusted] (images) throws(FunctionError) -> LaunchPlan? in
          try images.plan(adjusted)
        }
        let plan: LaunchPlan = if let forImage { forImage } else { try planner.plan(adjusted) }
        pool = FunctionPool(adjusted, plan: plan, options: options, supervisor: supervisor)
      }
      let function: LocalFunction = LocalFunction(pool: pool, inbox: supervisor.inbox)
      registry.withLock {
        $0.entries = $0.entries.filter { $0.value.pool != nil }
        $0.entries[deployment] = Entry(function: function, pool: pool)
      }
      return function
    }
  }

  /// Sets the functions that are served, and starts their minimum number of processes.
  ///
  /// Any other function still handles its calls, but its processes end as soon as they are idle.
  public func activate(_ functions: [LocalFunction]) {
    registry.withLock {
      $0.active = functions
      supervisor.inbox.post(.activate(functions.map(\.pool)))
    }
  }

  /// The functions that are active or still have work, sorted by name. It does not wait for the supervisor.
  public func status() -> [FunctionStatus] {
    let (active, all): ([FunctionPool], [FunctionPool]) = registry.withLock {
      ($0.active.map(\.pool), $0.entries.values.compactMap(\.pool))
    }
    let activeIDs: Set<ObjectIdentifier> = Set(active.map { ObjectIdentifier($0) })
    var byName: [String: FunctionStatus] = [:]
    for pool in all {
      var status: FunctionStatus = pool.publishedStatus.withLock { $0 }
      let isActive: Bool = activeIDs.contains(ObjectIdentifier(pool))
      guard isActive || status.processes + status.queued > 0 else { continue }
      if let other = byName[status.name] {
        if !isActive { (status.runtime, status.lastError) = (other.runtime, other.lastError) }
        status.processes += other.processes
        status.initialized += other.initialized
        status.coldStarts += other.coldStarts
        status.busy += other.busy
        status.queued += other.queued
      }
      byName[status.name] = status
    }
    return byName.values.sorted { $0.name < $1.name }
  }

  /// The code and layer folders of all functions that can still be called or still have a process.
  public func foldersInUse() -> Set<String> {
    registry.withLock { registry in
      Set(
        registry.entries.filter { $0.value.pool != nil }.keys.flatMap {
          [$0.codeFolder, $0.layersFolder, $0.image?.root].compactMap { $0 }
        })
    }
  }

  /// Rejects all calls, kills all processes and waits until they are gone.
  public func shutdown() {
    supervisor.inbox.post(.shutdown)
    supervisor.waitUntilStopped()
    registry.withLock { $0.active = [] }
    folder.remove()
    if options.isStopping() { runtimes.waitForCleanup() }
  }
}
