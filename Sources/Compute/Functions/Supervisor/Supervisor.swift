// The thread that owns all function processes: it runs the commands of other threads, the timer, and the delivery of results.
import AWSWire
import CEpoll
import Foundation
import Proxy
import Runtime

/// SAFETY: (@unchecked Sendable) other threads use only `inbox`, `start` and `waitUntilStopped`. The rest belongs to the worker's thread.
final class Supervisor: @unchecked Sendable {
  static let stopping: FunctionRejection = .unavailable(reason: "the node is shutting down")

  private struct Delivery: Sendable {
    let call: LocalCall
    let event: FunctionEvent
  }

  private final class TurnEnd: TurnObserver {
    weak var supervisor: Supervisor?

    override func turnEnds() { supervisor?.flush() }
  }

  let options: FunctionHostOptions
  let launcher: Launcher
  let worker: Worker
  let inbox: SupervisorInbox = SupervisorInbox()
  let api: RuntimeAPI = RuntimeAPI()
  let head: InvocationHead = InvocationHead(generator: .fromSystem())
  /// For reading the output of processes.
  var readBuffer: [UInt8] = [UInt8](repeating: 0, count: 64 << 10)
  /// The size of the payloads in all queues.
  var queuedBytes: Int = 0
  private(set) lazy var webUpstreams: WebUpstreams = WebUpstreams(worker: worker, api: api)
  private(set) var isStopping: Bool = false

  private let running: DispatchGroup = DispatchGroup()
  /// The pools that are active or have work.
  private var pools: [ObjectIdentifier: FunctionPool] = [:]
  private var changedPools: [FunctionPool] = []
  private var unflushedPipes: [EventPipe] = []
  /// The events of this turn, by the worker that receives them.
  private var outbox: [(worker: Worker?, deliveries: [Delivery])] = []
  private var timer: (alarm: UInt64, due: UInt64)?

  var wallTime: WallTime { SystemTime().wall() }

  init(_ options: FunctionHostOptions, launcher: Launcher) throws(FunctionError) {
    self.options = options
    self.launcher = launcher
    var random: SeededRandom = .fromSystem()
    do {
      worker = try Worker(
        WorkerOptions(index: 0, count: 1, seed: random.next(), cells: MetricCells(), metrics: EngineMetrics(MetricRegistry())))
    } catch {
      throw FunctionError("cannot start the supervisor of functions: \(error)")
    }
  }

  func start() {
    let turnEnd: TurnEnd = TurnEnd()
    turnEnd.supervisor = self
    worker.observe(turnEnd)
    worker.post { [api] in $0.adopt(api.snapshot(upstreams: []), listings: []) }
    let takeCommands: @Sendable (Worker) -> Void = { [self] _ in inbox.take().forEach(run) }
    inbox.open { [worker] in worker.post(takeCommands) }
    running.enter()
    // The thread inherits this mask, so it never receives a signal that the node waits for elsewhere.
    var (blocked, previous): (sigset_t, sigset_t) = (sigset_t(), sigset_t())
    sigfillset(&blocked)
    for fault in [SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP, SIGABRT] { sigdelset(&blocked, fault) }
    pthread_sigmask(SIG_BLOCK, &blocked, &previous)
    Thread.detachNewThread { [self] in
      _ = tg_name_thread("functions")
      worker.run()
      running.leave()
    }
    pthread_sigmask(SIG_SETMASK, &previous, nil)
  }

  func waitUntilStopped() { running.wait() }

  /// Sends an event to the caller at the end of this turn.
  func send(_ event: FunctionEvent, to call: LocalCall) {
    guard call.wantsEvents else { return }
    call.wantsEvents = !event.endsCall
    let delivery: Delivery = Delivery(call: call, event: event)
    if let index = outbox.firstIndex(where: { $0.worker === call.worker }) {
      outbox[index].deliveries.append(delivery)
    } else {
      outbox.append((call.worker, [delivery]))
    }
  }

  /// Sends a piece of a streamed response.
  func stream(_ bytes: [UInt8], to call: LocalCall) {
    call.unconsumedBytes += bytes.count
    send(.streamData(bytes), to: call)
  }

  /// Whether the caller of a stream needs the function to wait.
  func isBehind(_ call: LocalCall) -> Bool {
    call.wantsEvents && (call.isPaused || call.unconsumedBytes >= options.limits.streamWindowBytes)
  }

  /// Whether a replaced version of the function still holds a port that the new one will need.
  func isPortHeld(against pool: FunctionPool) -> Bool {
    pools.values.contains { $0 !== pool && $0.name == pool.name && !$0.isActive && $0.holdsFixedPort }
  }

  /// Publishes the pool's status at the end of this turn.
  func noteChange(of pool: FunctionPool) {
    guard !pool.isChanged else { return }
    pool.isChanged = true
    changedPools.append(pool)
  }

  /// All events of one turn reach a process in one write.
  func flushAtEndOfTurn(_ pipe: EventPipe) { unflushedPipes.append(pipe) }

  /// Makes sure that every pool's `tick` runs at `due` or earlier.
  func wake(by due: UInt64) {
    guard due < timer?.due ?? .max else { return }
    if let timer { worker.cancel(alarm: timer.alarm) }
    let alarm: UInt64 = worker.after(max(due, worker.now + 1) - worker.now) { [unowned self] in
      timer = nil
      for pool in pools.values { pool.tick() }
    }
    timer = (alarm, due)
  }

  private func run(_ command: SupervisorCommand) {
    switch command {
    case .invoke(let call, let pool):
      guard !isStopping else { return send(.rejected(Supervisor.stopping), to: call) }
      if !pool.isActive { pools[ObjectIdentifier(pool)] = pool }
      pool.submit(call)
    case .cancel(let call):
      call.wantsEvents = false
      if call.isQueued { call.pool?.drop(call) }
      call.upload?.applyBackPressure()
    case .pause(let call, let isPaused):
      call.isPaused = isPaused
      call.upload?.applyBackPressure()
    case .consumed(let call, let count):
      call.unconsumedBytes -= count
      call.upload?.applyBackPressure()
    case .activate(let active):
      guard !isStopping else { return }
      let identifiers: Set<ObjectIdentifier> = Set(active.map { ObjectIdentifier($0) })
      for pool in active { pools[ObjectIdentifier(pool)] = pool }
      // Replaced versions come first, so that their successors see which ports they still hold.
      for (identifier, pool) in pools where !identifiers.contains(identifier) { pool.setActive(false) }
      for pool in active { pool.setActive(true) }
    case .shutdown:
      isStopping = true
      inbox.close()
      inbox.take().forEach(run)
      for pool in pools.values { pool.shutDown() }
    }
  }

  /// Statuses are published before results, so that a caller never sees its finished call as running.
  private func flush() {
    for pool in changedPools {
      pool.endTurn()
      pool.isChanged = false
      if pool.isUnused { pools[ObjectIdentifier(pool)] = nil }
    }
    changedPools.removeAll(keepingCapacity: true)
    while let pipe = unflushedPipes.popLast() { pipe.flush() }
    for (worker, deliveries) in outbox {
      let deliver: @Sendable (Worker) -> Void = { _ in for delivery in deliveries { delivery.call.deliver(delivery.event) } }
      if let worker { worker.post(deliver) } else { deliver(self.worker) }
    }
    outbox.removeAll(keepingCapacity: true)
    if isStopping && pools.isEmpty { worker.stop() }
  }
}
