// A response that goes on behind what its client has already: the client was too slow for those with whom it shared one, or the node that
// sent it is lost. Where a strong tag names the representation, only the rest is asked for; else all of it, and the beginning is compared
// and left out. Where it is another body now, the response breaks off.
import Cache
import Proxy

/// Takes the rest of a body.
final class ResumeSink: CarryingSink {
  private let before: HeadFields
  private let hadAlready: BodyPrefix
  private var seen = BodyPrefix()
  /// How long an integration's body may stall. Nil for a response from another node, which applies the limit to its own fill.
  private var stallNanosecondsMax: UInt64?

  /// - Parameter taken: what the client has.
  init(_ request: CacheRequest, _ head: Fill.Head, taken: BodyPrefix, isOfNode: Bool) {
    before = HeadFields(head: head.text)
    hadAlready = taken
    super.init(request, isOfNode: isOfNode)
    carried = head
    sent = taken
  }

  /// Fields that tell one representation from another (RFC 9110 §8).
  private static let telling: [StaticString] = ["etag", "last-modified", "content-type", "content-encoding", "content-language"]

  override func head(_ head: UnsafeRawBufferPointer, status: Int, hasBody: Bool, _ worker: Worker) -> Choice {
    let fields = HeadFields(head: head)
    guard let carried else { return .drop }
    if request.plan.operation != nil {
      worker.endBound(of: fetch)
      if !isOfNode, request.reply.isOpen { stallNanosecondsMax = request.forward.pointee.requestTimeout }
      restartStallTimer(worker)
    }
    if isOfNode && (status >= 500 || OwnerSink.isRefusal(head, status)) { return goElsewhere(carried, worker) }
    if status == 206 && carried.status == 200 {
      // RFC 9110 §15.3.7: such a part need not repeat the other fields.
      guard fields.all("etag") == before.all("etag"), let part = StoredPart(fields), part.range.lowerBound == sent.count,
        part.range.upperBound == part.completeLength,
        carried.length.map({ $0 == part.completeLength }) ?? true
      else { return breakOff() }
      seen = hadAlready
      return .take
    }
    if status == 416, fields.first("content-range").map({ $0.elementsEqual("bytes */\(sent.count)".utf8) }) ?? false {
      // The client has all of it.
      self.carried = nil
      request.reply.finish()
      return .drop
    }
    let length = Framing.length(fields, hasBody: hasBody)
    guard status == carried.status, ResumeSink.telling.allSatisfy({ fields.all($0) == before.all($0) }),
      length == nil || carried.length == nil || length == carried.length
    else { return breakOff() }
    return .take
  }

  /// It is another response now.
  private func breakOff() -> Choice {
    carried = nil
    request.reply.fail(.upstreamReset)
    return .drop
  }

  /// What this node cannot say the next one may, or the origin.
  private func goElsewhere(_ carried: Fill.Head, _ worker: Worker) -> Choice {
    self.carried = nil
    let (request, sent) = (request, sent)
    // In a turn of its own: what asks may use the place where this answer's head lies.
    worker.after(1) { request.resume(carried, behind: sent) }
    return .drop
  }

  private func restartStallTimer(_ worker: Worker) {
    if let stallNanosecondsMax { worker.bound(fetch, to: stallNanosecondsMax) }
  }

  override func isBlocked(_ worker: Worker) -> Bool {
    let isBlocked = super.isBlocked(worker)
    // Time spent waiting for a slow client does not count against the backend.
    if stallNanosecondsMax != nil { isBlocked ? worker.endBound(of: fetch) : restartStallTimer(worker) }
    return isBlocked
  }

  override func body(_ bytes: UnsafeRawBufferPointer, _ worker: Worker) {
    if carried == nil { return }
    restartStallTimer(worker)
    let missing = min(hadAlready.count - seen.count, bytes.count)
    if missing > 0 {
      seen.extend(UnsafeRawBufferPointer(rebasing: bytes[..<missing]))
      if seen.count == hadAlready.count && seen != hadAlready { return _ = breakOff() }
    }
    if missing < bytes.count { super.body(UnsafeRawBufferPointer(rebasing: bytes[missing...]), worker) }
  }

  override func end(_ fault: Fault?, _ worker: Worker) {
    guard let carried else { return }
    endCarrying(carried, fault ?? (seen == hadAlready ? nil : .upstreamReset))
  }
}

extension CacheRequest {
  /// Goes on alone behind what the client has already: from the next node that may have it, else from the origin.
  func resume(_ head: Fill.Head, behind taken: BodyPrefix) {
    guard let exchange = reply.request else { return }
    // The client's own range, where the response is one.
    let isPart = head.status == 206
    if let owner = owners.first, let endpoint = owner.endpoint {
      owners.removeFirst()
      let sink = ResumeSink(self, head, taken: taken, isOfNode: true)
      let lines = question(to: owner, exchange).lines
      let text = isPart ? FetchHead.whole(fields, also: lines) : FetchHead.make(fields, validating: nil, also: lines)
      return resume(sink, worker.fetch(text, by: service.peers, pinned: endpoint, like: exchange, sink))
    }
    owners = []
    if directives.onlyIfCached { return reply.fail(.upstreamReset) }
    let sink = ResumeSink(self, head, taken: taken, isOfNode: false)
    let rest = ByteRanges.askingForRest(of: HeadFields(head: head.text), behind: taken.count)
    let text = isPart ? FetchHead.whole(fields) : FetchHead.make(fields, validating: nil, also: rest)
    resume(sink, worker.fetch(text, by: forward, like: exchange, origin: question?.origin, sink))
  }

  private func resume(_ sink: ResumeSink, _ fetch: Fetch?) {
    sink.fetch = fetch
    guard let fetch else { return reply.fail(.upstreamReset) }
    endWithRequest(fetch)
  }
}
