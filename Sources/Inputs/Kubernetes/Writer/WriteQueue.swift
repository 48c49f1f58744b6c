// Runs the writer's jobs a few at a time, retries those that fail, and slows down those that another writer keeps undoing.
import Runtime

/// Each job compares the latest desired state with the stored object, so one run serves any number of changes.
enum WriteJob: Hashable, Sendable {
  case service(ObjectKey)
  case status(ObjectKey)
  case events(ObjectKey)

  var key: ObjectKey {
    switch self {
    case .service(let key), .status(let key), .events(let key): key
    }
  }
}

enum WriteOutcome: Equatable, Sendable {
  typealias Completion = @Sendable (WriteOutcome) -> Void

  case unchanged, written, conflict
  case failed(String)

  init(_ response: APIResponse) { self = response.isSuccess ? .written : response.status == 409 ? .conflict : .failed(response.error) }

  var isSuccess: Bool { self == .unchanged || self == .written }

  var label: String {
    switch self {
    case .unchanged: "unchanged"
    case .written: "written"
    case .conflict: "conflict"
    case .failed: "failed"
    }
  }
}

/// SAFETY: (@unchecked Sendable) confined to the client's queue.
final class WriteQueue: @unchecked Sendable {
  private static let runningMax: Int = 4
  /// How often one desired state is written before further writes are delayed.
  private static let undelayedWrites: Int = 3

  var isSuspended: Bool = true { didSet { runNext() } }
  private let client: APIClient
  private let lease: LeaseHolder
  private let run: (WriteJob, @escaping WriteOutcome.Completion) -> Void
  /// The first lane is for Gateways and their Services, which must not wait behind thousands of routes.
  private var lanes: [ArraySlice<WriteJob>] = [[], []]
  private var pending: Set<WriteJob> = []
  private var running: Set<WriteJob> = []
  /// Until when each job rests.
  private var resting: [WriteJob: MonotonicTime] = [:]
  private var attempts: [WriteJob: Int] = [:]
  private var loggedAt: MonotonicTime = .zero

  init(client: APIClient, lease: LeaseHolder, run: @escaping (WriteJob, @escaping WriteOutcome.Completion) -> Void) {
    (self.client, self.lease, self.run) = (client, lease, run)
  }

  func add(_ job: WriteJob) { if pending.insert(job).inserted && !running.contains(job) && resting[job] == nil { enqueue(job) } }

  /// The job has a new desired state, to which earlier failures do not apply.
  func reset(_ job: WriteJob) {
    attempts[job] = nil
    wake(job)
  }

  func forgetAttempts() { attempts = attempts.filter { resting[$0.key] != nil } }

  func runNext() {
    while !isSuspended, lease.isHeld, running.count < Self.runningMax, let job = lanes[0].popFirst() ?? lanes[1].popFirst() {
      pending.remove(job)
      running.insert(job)
      run(job) { [self] outcome in client.soon { [self] in finish(job, outcome) } }
    }
    if pending.isEmpty { (lanes, pending) = ([[], []], []) }
    client.monitor.set(.pendingWrites, to: lease.isHeld ? pending.count + running.count : 0)
  }

  private func enqueue(_ job: WriteJob) { lanes[[.service, .gateway, .gatewayClass].contains(job.key.kind) ? 0 : 1].append(job) }

  private func wake(_ job: WriteJob) { if resting.removeValue(forKey: job) != nil && pending.contains(job) { enqueue(job) } }

  private func finish(_ job: WriteJob, _ outcome: WriteOutcome) {
    defer { runNext() }
    running.remove(job)
    client.monitor.add(.writes, outcome.label)
    let now: MonotonicTime = SystemTime().monotonic()
    if case .failed(let error) = outcome, now >= loggedAt + .seconds(1) {
      loggedAt = now
      client.monitor.warn("cannot write to the Kubernetes API server; retrying", ["object": "\(job.key)", "error": .string(error)])
    }
    if !outcome.isSuccess { pending.insert(job) }
    if outcome != .unchanged { attempts[job, default: 0] += 1 }
    let excess: Int = attempts[job, default: 0] - (outcome == .written || outcome == .conflict ? Self.undelayedWrites : 0)
    guard outcome != .unchanged, excess > 0 else {
      if pending.contains(job) { enqueue(job) }
      return
    }
    let delay: Duration = APIClient.backoff(failures: excess, limit: .seconds(30))
    resting[job] = now + delay
    client.after(delay) { [self] in
      if resting[job] == now + delay { wake(job) }
      runNext()
    }
  }
}
