// The calls that wait for a process of one function.

/// A queue in the order of arrival, from which any call can be removed in constant time.
struct CallQueue {
  private(set) var oldest: LocalCall?
  private var newest: LocalCall?
  private(set) var count: Int = 0
  /// The size of all payloads.
  private(set) var bytes: Int = 0

  mutating func append(_ call: LocalCall) { insert(call, between: newest, and: nil) }

  /// For a call that a process has given back.
  mutating func prepend(_ call: LocalCall) { insert(call, between: nil, and: oldest) }

  /// `call` must be in this queue.
  mutating func remove(_ call: LocalCall) {
    count -= 1
    bytes -= call.request.payload.count
    let (previous, next): (LocalCall?, LocalCall?) = (call.previous, call.next)
    if let previous { previous.next = next } else { oldest = next }
    if let next { next.previous = previous } else { newest = previous }
    (call.isQueued, call.next, call.previous) = (false, nil, nil)
  }

  private mutating func insert(_ call: LocalCall, between previous: LocalCall?, and next: LocalCall?) {
    count += 1
    bytes += call.request.payload.count
    (call.isQueued, call.next, call.previous) = (true, next, previous)
    if let previous { previous.next = call } else { oldest = call }
    if let next { next.previous = call } else { newest = call }
  }
}
