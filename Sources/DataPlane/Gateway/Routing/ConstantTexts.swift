// Bytes that workers read for every request, outside arrays so that reading them counts no shared references.
import Proxy

/// SAFETY: (@unchecked Sendable) it is filled while a snapshot is compiled. What it returns is valid until it is released.
final class ConstantTexts: @unchecked Sendable {
  private var allocations: [UnsafeMutableRawPointer] = []

  deinit {
    for allocation in allocations { allocation.deallocate() }
  }

  func store<Value: BitwiseCopyable>(_ values: [Value]) -> UnsafeBufferPointer<Value> {
    let copy = UnsafeMutablePointer<Value>.allocate(capacity: max(values.count, 1))
    copy.initialize(from: values, count: values.count)
    allocations.append(copy)
    return UnsafeBufferPointer(start: copy, count: values.count)
  }

  func text(_ bytes: some Sequence<UInt8>) -> ByteView {
    let stored = store(Array(bytes))
    return ByteView(stored.baseAddress!, stored.count)
  }
}
