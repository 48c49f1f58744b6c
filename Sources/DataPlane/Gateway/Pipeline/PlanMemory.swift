// The memory of the route plans of one API or route group.
import Proxy

/// SAFETY: (@unchecked Sendable) only the thread that compiles the snapshot changes it. Everything that it allocates is freed with it.
final class PlanMemory: @unchecked Sendable {
  var records: [UnsafePointer<RouteRecord>] = []
  /// By record.
  private(set) var numbers: [Int32] = []
  private var objects: [AnyObject] = []
  private var allocations: [UnsafeMutableRawPointer] = []

  deinit {
    for allocation in allocations { allocation.deallocate() }
  }

  /// Copies values that hold no counted references to memory that lives as long as the plans.
  func store<Value>(_ values: [Value]) -> UnsafePointer<Value> {
    let copy: UnsafeMutablePointer<Value> = .allocate(capacity: max(values.count, 1))
    copy.initialize(from: values, count: values.count)
    allocations.append(copy)
    return UnsafePointer(copy)
  }

  func store(text: [UInt8]) -> ByteView { text.isEmpty ? ByteView("") : ByteView(store(text), text.count) }

  /// Keeps an object alive as long as the plans.
  @discardableResult
  func keep<Object: AnyObject>(_ object: Object) -> Unmanaged<Object> {
    objects.append(object)
    return .passUnretained(object)
  }

  /// Gives each plan its number. Call it once, before a worker sees the plans.
  func number(by next: (UnsafePointer<RouteRecord>) -> Int32) {
    numbers = records.map { record in
      let (number, plan) = (next(record), record.pointee.plan)
      if plan.pointee.withRoute(\.series) != nil { plan.pointee.meter = number }
      if case .unmatched = plan.pointee.target { return number }
      plan.pointee.number = number
      return number
    }
  }
}
