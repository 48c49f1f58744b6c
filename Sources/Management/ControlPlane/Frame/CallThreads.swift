// The threads on which calls run. Calls block, and a thread for each of them would take more memory than their bodies do.
import AWSWire
import Events
import Runtime

typealias ThreadPool = Events.ThreadPool

/// Separate pools, so that slow calls of one kind do not hold up the others.
struct CallThreads: Sendable {
  private let general: ThreadPool = ThreadPool(threadsMax: 32, stackBytes: 8 << 20)
  /// `Invoke` only waits for its function, but for as long as that runs.
  private let invocations: ThreadPool = ThreadPool(threadsMax: ControlDispatcher.concurrentCallsMax, stackBytes: 1 << 20)
  /// A short call of CloudFormation may expand a large template from S3.
  private let templates: ThreadPool = ThreadPool(threadsMax: 2, stackBytes: 8 << 20)

  /// Does not block.
  func run(_ request: SignedRequest, _ service: ServiceName, _ job: @escaping ThreadPool.Job) {
    if service == .lambda && request.path.hasSuffix("/invocations") { return invocations.run(job) }
    guard service == .cloudformation else { return general.run(job) }
    let form: String = request.body.count <= 4_096 ? String(decoding: request.body, as: UTF8.self) : ""
    let isListing: Bool = !form.contains("Template") && (form.contains("Action=Describe") || form.contains("Action=List"))
    (isListing ? general : templates).run(job)
  }
}
