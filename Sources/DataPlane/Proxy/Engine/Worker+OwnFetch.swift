// Requests of the gateway's own that no client stands behind: what a node tells another by itself. They go by the snapshot that is current.
// SAFETY: head and body are copied into the worker's own buffers before this returns; their counts bound the copies.
import Glibc
import Runtime

extension Worker {
  /// As `fetch`, on behalf of nobody.
  /// - Parameters:
  ///   - plan: with the upstream's index in the current snapshot.
  ///   - name: what the upstream must be called there; nil: whatever it is by now.
  ///   - isAwaited: whether a worker that drains waits for it.
  ///   - origin: the client that the forwarding headers name.
  /// - Returns: nil when the head does not parse, or nothing is served; the sink is then not called.
  @discardableResult
  public func fetchAlone(
    _ head: [UInt8], body: UnsafeRawBufferPointer = UnsafeRawBufferPointer(start: nil, count: 0), by plan: UnsafePointer<ForwardPlan>,
    named name: String? = nil, pinned: UInt64 = 0, isAwaited: Bool = true, origin: FetchOrigin? = nil, _ sink: ResponseSink
  ) -> Fetch? {
    guard let live, let found = live.pointee.upstreamName(plan.pointee.upstream), name ?? found == found else { return nil }
    var head = head
    return head.withUnsafeMutableBufferPointer { text in
      let p = text.baseAddress!
      let limits = HeadLimits(targetBytesMax: 1 << 20, headBytesMax: 1 << 20, fieldsMax: 256)
      guard request.pointee.parseRequest(p, text.count, limits) == text.count else { return nil }
      let c = connections.take()
      c.pointee.role = .inner
      c.pointee.listener = -1
      (c.pointee.isSecure, c.pointee.listenerPort) = (origin?.isSecure ?? true, origin?.listenerPort ?? 0)
      setPeer(c, origin?.client ?? SocketAddress(ipv4: 0x7f00_0001, port: 0))
      c.pointee.sink = .passRetained(sink)
      let x = makeExchange(c, p, text.count, isInner: true)
      x.pointee.downstreamID = Worker.innerID
      x.pointee.minor = 1
      x.pointee.requestIsComplete = true
      x.pointee.requestEnded = true
      x.pointee.requestBody.begin(.none, length: 0)
      x.pointee.requestID = (random.next(), random.next())
      x.pointee.trace = x.pointee.requestID
      x.pointee.pinned = pinned
      x.pointee.plan = plan
      x.pointee.snapshot = live
      live.pointee.exchanges &+= 1
      x.pointee.isOwn = true
      x.pointee.isUnawaited = !isAwaited
      if !isAwaited { unawaited &+= 1 }
      if let start = body.baseAddress { x.pointee.collected.append(start.assumingMemoryBound(to: UInt8.self), body.count, pool) }
      let fetch = Fetch(exchange: x, serial: x.pointee.serial)
      _ = beginForward(x, p, 0)
      return fetch
    }
  }
}
