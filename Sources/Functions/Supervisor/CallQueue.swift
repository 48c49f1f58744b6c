// The calls that wait for a process of one function.

/// A first-in, first-out queue from which any call can be removed in constant time.
///
/// `Event` calls may wait longer than others. Each kind has its own list, so that the calls to expire are always at the front.
struct CallQueue {
  private struct List {
    var first: LocalCall?
    var last: LocalCall?
  }

  private var synchronous: List = List()
  private var events: List = List()
  private(set) var count: Int = 0
  /// The size of all payloads.
  private(set) var bytes: Int = 0

  var oldestSynchronous: LocalCall? { synchronous.first }
  var oldestEvent: LocalCall? { events.first }
  var oldest: LocalCall? {
    guard let event = events.first else { return synchronous.first }
    return (synchronous.first?.queuedAt ?? .max) <= (event.queuedAt ?? .max) ? synchronous.first : event
  }

  mutating func append(_ call: LocalCall, now: UInt64) {
    call.queuedAt = now
    count += 1
    bytes += call.request.payload.count
    withList(of: call) { list in
      call.previous = list.last
      if let last = list.last { last.next = call } else { list.first = call }
      list.last = call
    }
  }

  /// `call` must be in this queue.
  mutating func remove(_ call: LocalCall) {
    count -= 1
    bytes -= call.request.payload.count
    withList(of: call) { list in
      let previous: LocalCall? = call.previous
      if let previous { previous.next = call.next } else { list.first = call.next }
      if let next = call.next { next.previous = previous } else { list.last = previous }
    }
    (call.queuedAt, call.next, call.previous) = (nil, nil, nil)
  }

  private mutating func withList(of call: LocalCall, _ change: (inout List) -> Void) {
    if call.mode == .event { change(&events) } else { change(&synchronous) }
  }
}
