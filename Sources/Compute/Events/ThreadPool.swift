// Threads for work that blocks.
import Dispatch
import Glibc
import Runtime

/// Starts threads as they are needed. The thread that became idle last gets the next job, because malloc holds on to what a thread has
/// freed: large jobs that ran on different threads in turn would add up.
public final class ThreadPool: Sendable {
  public typealias Job = @Sendable () -> Void

  private final class Member: Sendable {
    let pool: ThreadPool
    let job: LockedCallback<Job>
    let wake: DispatchSemaphore = DispatchSemaphore(value: 0)

    init(_ pool: ThreadPool, _ first: @escaping Job) {
      self.pool = pool
      job = LockedCallback(first)
    }
  }

  private struct State {
    var threads: Int = 0
    var idle: [Member] = []
    /// The caller bounds its length.
    var queued: [Job] = []
    var isClosed: Bool = false
  }

  private static let idleTimeout: DispatchTimeInterval = .seconds(30)

  private let threadsMax: Int
  private let stackBytes: Int
  private let state: Locked<State> = Locked(State())

  public init(threadsMax: Int, stackBytes: Int) { (self.threadsMax, self.stackBytes) = (threadsMax, stackBytes) }

  public func run(_ job: @escaping Job) {
    let needsThread: Bool = state.withLock { state in
      if let member = state.idle.popLast() {
        member.job.set(job)
        member.wake.signal()
        return false
      }
      guard state.threads < threadsMax else {
        state.queued.append(job)
        return false
      }
      state.threads += 1
      return true
    }
    if needsThread { start(Member(self, job)) }
  }

  /// Ends each thread as soon as it has no job, instead of after the idle timeout. Queued and later jobs still run.
  public func close() {
    state.withLock { state in
      state.isClosed = true
      for member in state.idle { member.wake.signal() }
      state.idle = []
    }
  }

  // SAFETY: the thread takes over the reference that is passed to it. If it cannot start, the reference is released here.
  private func start(_ member: Member) {
    var (attributes, thread): (pthread_attr_t, pthread_t) = (pthread_attr_t(), pthread_t())
    pthread_attr_init(&attributes)
    defer { pthread_attr_destroy(&attributes) }
    pthread_attr_setstacksize(&attributes, stackBytes)
    let reference: Unmanaged<Member> = .passRetained(member)
    let result: Int32 = pthread_create(
      &thread, &attributes,
      { argument in
        let member: Member = Unmanaged<Member>.fromOpaque(argument!).takeRetainedValue()
        member.pool.work(as: member)
        return nil
      }, reference.toOpaque())
    if result == 0 {
      pthread_detach(thread)
    } else {
      // Dispatch waits until a thread can be had.
      reference.release()
      DispatchQueue(label: "control-call").async { member.pool.work(as: member) }
    }
  }

  private func work(as member: Member) {
    while runJob(of: member), waitForJob(member) {}
  }

  /// False if the thread must end.
  private func runJob(of member: Member) -> Bool {
    let job: Job? = member.job.take()
    job?()
    // Releasing the job frees its share of the budget. The call that gets the share should find this thread idle.
    return withExtendedLifetime(job) {
      state.withLock { state in
        guard !state.queued.isEmpty else {
          if state.isClosed { state.threads -= 1 } else { state.idle.append(member) }
          return !state.isClosed
        }
        let next: Job = state.queued.removeFirst()
        member.job.set(next)
        member.wake.signal()
        return true
      }
    }
  }

  /// False if the thread has been idle for long enough to end.
  private func waitForJob(_ member: Member) -> Bool {
    while member.wake.wait(timeout: .now() + ThreadPool.idleTimeout) == .timedOut {
      let hasLeft: Bool = state.withLock { state in
        guard let index = state.idle.firstIndex(where: { $0 === member }) else { return false }
        state.idle.remove(at: index)
        state.threads -= 1
        return true
      }
      if hasLeft { return false }
    }
    return true
  }
}
