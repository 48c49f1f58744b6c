// Owns the answer to a request of the gateway's own that is wanted whole or not at all: of another node, or of a service.
import Proxy
import Runtime

/// Collects an answer. Confined to its worker's thread.
/// SAFETY: the plan is this object's own, and freed with it; who fetches by it holds this object as the sink.
public final class WholeAnswer: ResponseSink {
  private let bytesMax: Int
  private let told: @Sendable ((status: Int, body: [UInt8])?) -> Void
  private var status = 0
  private var bytes: [UInt8] = []
  public private(set) var hasEnded = false
  /// Rings when the answer has taken too long.
  public var alarm: UInt64?
  /// Called with the head of the final response, which is valid only during the call.
  public var onHead: ((UnsafeRawBufferPointer) -> Void)?
  private var own: UnsafeMutablePointer<ForwardPlan>?

  /// - Parameters:
  ///   - bytesMax: of the body; a longer one is no answer.
  ///   - told: called once, with nil where no whole answer came.
  public init(bytesMax: Int, _ told: @escaping @Sendable ((status: Int, body: [UInt8])?) -> Void) {
    self.bytesMax = bytesMax
    self.told = told
    super.init()
  }

  deinit { own?.deallocate() }

  /// A plan that sends the head as it is, and lives as long as this.
  public func plan(upstream: Int32) -> UnsafePointer<ForwardPlan> {
    let plan = UnsafeMutablePointer<ForwardPlan>.allocate(capacity: 1)
    plan.initialize(to: ForwardPlan(upstream: upstream))
    plan.pointee.isVerbatim = true
    own = plan
    return UnsafePointer(plan)
  }

  public override func head(_ head: UnsafeRawBufferPointer, status: Int, hasBody: Bool, _ worker: Worker) -> Choice {
    self.status = status
    onHead?(head)
    return .take
  }

  public override func body(_ piece: UnsafeRawBufferPointer, _ worker: Worker) {
    if bytes.count + piece.count > bytesMax { status = 0 }
    if status != 0 { bytes += piece }
  }

  public override func end(_ fault: Fault?, _ worker: Worker) {
    if hasEnded { return }
    hasEnded = true
    if let alarm { worker.cancel(alarm: alarm) }
    told(fault == nil && status != 0 ? (status, bytes) : nil)
  }

  public func giveUp(_ fetch: Fetch, _ worker: Worker) {
    if hasEnded { return }
    hasEnded = true
    worker.cancel(fetch)
    told(nil)
  }
}
