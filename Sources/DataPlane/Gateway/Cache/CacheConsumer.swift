// The cache for callers that map whole responses and call their backends themselves. They share its tiers and its coalescing of misses.
import Cache
import Proxy
import Runtime

/// Takes the place of both the client and the origin in a `CacheRequest`. It is called on the request's worker, at most once.
protocol CacheConsumer {
  /// A stored response, or one that another request has just fetched.
  func respond(status: Int, head: [UInt8], body: [UInt8], isHit: Bool)

  /// - Parameter fill: takes the outcome, for which other requests may be waiting. Nil if the response is not to be stored.
  func fetch(into fill: WholeFill?)
}

extension CacheRequest {
  /// A consumer has chosen the key and the lifetime, so none of the client's headers may influence the cache.
  static let neutralFields: HeadFields = HeadFields(head: Array("GET / HTTP/1.1\r\n\r\n".utf8))
  private static let consumerPlan: CachePlan = CachePlan(RouteCaching(rules: CacheRules()), definitions: 0, FillGate())

  /// Looks a key up on this node.
  ///
  /// - Parameter isRefresh: skips the look-up, and waits for no other request.
  static func lookUp(_ key: [UInt8], in service: CacheService, _ reply: LocalReply, isRefresh: Bool, for consumer: any CacheConsumer) {
    if !isRefresh, let entry = service.find(key, reply.worker), entry.flags & CopyMark.any == 0, !entry.isMarkedStale,
      entry.terms.freshUntil > service.now
    {
      service.note(CacheStatusLine(.hit), reply.worker, reply.request)
      return consumer.respond(status: Int(entry.flags & 0xffff), head: Array(entry.head), body: Array(entry.body), isHit: true)
    }
    guard reply.isOpen else { return }
    // The consumer fetches, so the forward plan is never used.
    let request = CacheRequest(service, consumerPlan, service.peers, reply, key: key, isHead: false, consumer: consumer)
    guard isRefresh else { return request.proceed() }
    request.reason = .request
    request.lead(service.fills.alone(key, of: key), isAlone: true)
  }

  func deliver(_ stored: CachedResponse, _ line: CacheStatusLine, to consumer: any CacheConsumer) {
    func respond(_ body: [UInt8]) {
      if stored.disk != nil { service.noteDiskHit(worker) }
      service.note(line, worker, reply.request)
      consumer.respond(status: stored.status, head: stored.text, body: body, isHit: line.outcome == .hit)
    }
    if stored.isInHand { return respond(stored.withBody { Array($0) }) }
    WholeDiskRead(stored, worker) { [self] body in
      guard reply.isOpen else { return }
      if let body { return respond(body) }
      candidate = nil
      missed()
    }.begin()
  }

  func fetch(_ fill: Fill?, for consumer: any CacheConsumer) {
    service.note(CacheStatusLine(.fwd(reason)), worker, reply.request)
    consumer.fetch(into: fill.map { WholeFill($0, service, worker) })
  }
}

/// A fill that gets its response in one piece. Only the first outcome counts. Confined to its worker's thread.
///
/// Those who wait hear the outcome in a later turn of the event loop, because it is usually reported from within a fetch.
final class WholeFill {
  private var fill: Fill?
  private let service: CacheService
  private let worker: Worker
  /// When the backend was called: in the order of purges, and in wall milliseconds.
  private let purgePosition: UInt64
  private let requestTime: Int64

  fileprivate init(_ fill: Fill, _ service: CacheService, _ worker: Worker) {
    self.fill = fill
    self.service = service
    self.worker = worker
    (purgePosition, requestTime) = (service.purgePosition, service.now)
  }

  deinit { abandon() }

  /// Stores the response, unless a purge or an invalidation has superseded it, and hands it to those who wait.
  ///
  /// - Parameter staysInMemory: neither the disk nor another node gets it.
  // SAFETY: the fill copies the body during the call.
  func store(status: Int, head text: [UInt8], body: [UInt8], seconds: Int64, staysInMemory: Bool) {
    guard let fill = fill.take() else { return }
    let terms = CacheTerms(requestTime: requestTime, responseTime: service.now, freshFor: seconds)
    let head = Fill.Head(status: status, text: text, terms: terms, length: body.count, variance: .none, variant: [])
    if !fill.isExpired { write(head, body, of: fill, staysInMemory: staysInMemory) }
    service.fills.noteShared(fill.key)
    service.fills.end(fill)
    worker.post { _ in
      // The head comes last, so that no follower starts to stream a response that it needs whole.
      if !body.isEmpty { body.withUnsafeBytes { _ = fill.append($0) } }
      fill.complete()
      fill.begin(head)
    }
  }

  private func write(_ head: Fill.Head, _ body: [UInt8], of fill: Fill, staysInMemory: Bool) {
    if staysInMemory {
      let tags = CacheTags.hashes(HeadFields(head: head.text))
      service.purges.gate.pass(fill.primary, tags, since: purgePosition) {
        if !fill.isExpired { service.insert(fill.primary, head, [FillPiece(body)], tags) }
      }
    } else {
      service.store(fill.primary, head, [FillPiece(body)], since: purgePosition, of: fill)
    }
    // It may have been superseded while it was stored.
    if fill.isExpired { service.remove(fill.primary) }
  }

  /// The response is not for others, so each of them calls the backend.
  func decline(status: Int) {
    // An error may pass. Otherwise the next requests need not wait for one another either.
    if let fill, status < 500 { service.fills.noteUnshared(fill.key, until: service.now + CacheService.unsharedFor) }
    refuse(.notShared)
  }

  /// The backend gave no response, and those who wait fail in the same way.
  func fail(_ fault: Fault) { refuse(.failed, fault: fault.rawValue) }

  /// The client has left, so one of those who wait calls the backend.
  func abandon() { refuse(.renewed) }

  private func refuse(_ refusal: FillRefusal, fault: UInt8 = 0) {
    guard let fill = fill.take() else { return }
    service.fills.end(fill)
    worker.post { _ in fill.refuse(refusal, fault: fault) }
  }
}
