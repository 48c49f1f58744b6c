// The threads on which calls run. Calls block, and a thread for each of them would take more memory than their bodies do.
import AWSWire
import Events
import Runtime

typealias ThreadPool = Events.ThreadPool

/// Counts the calls of one kind that are in progress.
final class CallLimit: Sendable {
  let maximum: Int
  private let count: Locked<Int> = Locked(0)

  init(_ maximum: Int) { self.maximum = maximum }

  /// After true, call `leave`.
  func enter() -> Bool {
    count.withLock { [maximum] count in
      guard count < maximum else { return false }
      count += 1
      return true
    }
  }

  func leave() { count.withLock { $0 -= 1 } }
}

/// Separate pools, so that slow calls of one kind do not hold up the others.
struct CallThreads: Sendable {
  private let general: ThreadPool = ThreadPool(threadsMax: 32, stackBytes: 8 << 20)
  /// They check `Invoke` calls and prepare their responses. None waits for a function.
  let invocations: ThreadPool = ThreadPool(threadsMax: 4, stackBytes: 1 << 20)
  /// A short call of CloudFormation may expand a large template from S3.
  private let templates: ThreadPool = ThreadPool(threadsMax: 2, stackBytes: 8 << 20)

  static func isInvocation(_ request: SignedRequest, _ service: ServiceName) -> Bool {
    service == .lambda && request.method == "POST" && request.path.hasSuffix("/invocations")
  }

  func close() {
    for pool in [general, invocations, templates] { pool.close() }
  }

  /// Does not block.
  func run(_ request: SignedRequest, _ service: ServiceName, _ job: @escaping ThreadPool.Job) {
    if CallThreads.isInvocation(request, service) { return invocations.run(job) }
    guard service == .cloudformation else { return general.run(job) }
    let form: String = request.body.count <= 4_096 ? String(decoding: request.body, as: UTF8.self) : ""
    let isListing: Bool = !form.contains("Template") && (form.contains("Action=Describe") || form.contains("Action=List"))
    (isListing ? general : templates).run(job)
  }
}
