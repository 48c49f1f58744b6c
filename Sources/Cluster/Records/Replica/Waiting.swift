// Blocking waits, for the threads of management calls and of background work. Workers must not use them.
import Dispatch
import Runtime

enum Waiting {
  static var now: MonotonicTime { SystemTime().monotonic() }

  static func deadline(after duration: Duration) -> DispatchTime { .now() + .nanoseconds(Int(duration.wholeNanoseconds)) }

  static func pause(_ duration: Duration) { _ = DispatchSemaphore(value: 0).wait(timeout: deadline(after: duration)) }

  /// - Returns: whether the condition came true in time.
  @discardableResult
  static func until(within timeout: Duration, every step: Duration = .milliseconds(20), _ condition: () throws -> Bool) rethrows -> Bool {
    let end: MonotonicTime = now + timeout
    while try !condition() {
      if now >= end { return false }
      pause(step)
    }
    return true
  }

  /// Nil if `start` does not call its completion in time.
  static func result<Value: Sendable>(within timeout: Duration, _ start: (@escaping @Sendable (Value) -> Void) -> Void) -> Value? {
    let result: Locked<Value?> = Locked(nil)
    let arrival: DispatchSemaphore = DispatchSemaphore(value: 0)
    start { value in
      result.withLock { $0 = .some(value) }
      arrival.signal()
    }
    _ = arrival.wait(timeout: deadline(after: timeout))
    return result.withLock { $0 }
  }
}

extension RecordLink {
  /// Sends a request to several nodes at once, and waits for those that stay alive.
  func ask(_ nodes: [UInt64], _ request: RecordRequest, _ body: [UInt8], timeout: Duration) -> [UInt64: RecordResponse] {
    let responses: Locked<[UInt64: RecordResponse]> = Locked([:])
    let (pending, end): (DispatchSemaphore, MonotonicTime) = (DispatchSemaphore(value: 0), Waiting.now + timeout)
    for node in nodes {
      send(request, body, to: node, until: end, attempts: 3) { response in
        responses.withLock { $0[node] = response }
        pending.signal()
      }
    }
    var open: Int = nodes.count
    while open > 0, Waiting.now < end {
      if pending.wait(timeout: .now() + .milliseconds(50)) == .success {
        open -= 1
      } else if !membership.peers.contains(where: { peer in nodes.contains(peer.id) && responses.withLock { $0[peer.id] == nil } }) {
        break
      }
    }
    return responses.withLock { $0 }
  }

  func ask(_ node: UInt64, _ request: RecordRequest, _ body: [UInt8], timeout: Duration) -> [UInt8]? {
    ask([node], request, body, timeout: timeout)[node]?.body
  }

  /// The link to a node that has just joined takes a moment to exist.
  private func send(
    _ request: RecordRequest, _ body: [UInt8], to node: UInt64, until end: MonotonicTime, attempts: Int,
    completion: @escaping @Sendable (RecordResponse) -> Void
  ) {
    send(request, body, to: node, timeout: max(end - Waiting.now, .milliseconds(1))) { response in
      guard response == .failed, attempts > 1, Waiting.now < end else { return completion(response) }
      DispatchQueue(label: "records-retry").asyncAfter(deadline: .now() + .milliseconds(30)) {
        send(request, body, to: node, until: end, attempts: attempts - 1, completion: completion)
      }
    }
  }
}
