// The answer of the node that owns a key, on its way to this node's client. A node that cannot answer costs time and nothing else: the next
// in rank is asked, and then the origin. That a node has fallen silent ends its fetches (`Worker.lose`).
import Cache
import Proxy
import Runtime

extension CacheRequest {
  /// Its client is there, and has nothing yet: a replica may have begun to answer while the owner was silent.
  var isUnanswered: Bool { reply.isOpen && !reply.hasBegun }

  /// Has the client's request accounted for by what another node says of its answer.
  /// - Returns: whether that is a hit.
  @discardableResult
  func account(for answer: HeadFields) -> Bool {
    let isHit = CacheStatusLine.read(answer)?.outcome == .hit
    reply.request?.pointee.cacheOutcome = isHit ? .hit : .miss
    return isHit
  }
}

/// Takes what another node answers.
final class OwnerSink: CarryingSink, PeerAwaited {
  private(set) var isAnswered = false

  init(_ request: CacheRequest) { super.init(request, isOfNode: true) }

  override func head(_ head: UnsafeRawBufferPointer, status: Int, hasBody: Bool, _ worker: Worker) -> Choice {
    if isAnswered || !request.isUnanswered { return .drop }
    isAnswered = true
    if OwnerSink.isRefusal(head, status) {
      request.ticket?.end(worker, isShared: true)
      request.askNext()
      return .take
    }
    let answer = HeadFields(head: head)
    let isStored = request.account(for: answer) || request.isForOthers(answer, status)
    request.ticket?.end(worker, isShared: isStored)
    request.service.metrics.note(.peerAnswered, worker)
    return take(answer, status, hasBody: hasBody, isStored: isStored, worker)
  }

  override func interim(_ head: UnsafeRawBufferPointer, _ worker: Worker) { request.reply.interim(head) }

  override func end(_ fault: Fault?, _ worker: Worker) {
    if let carried { return endCarrying(carried, fault) }
    if isAnswered || !request.isUnanswered { return }
    isAnswered = true
    if fault == .connectTimeout, let endpoint = request.askedEndpoint {
      request.service.part(of: worker).load.noteLost(endpoint, now: request.now)
    }
    request.service.metrics.note(.peerFailed, worker)
    request.ticket?.end(worker, isShared: true)
    request.askNext()
  }

  func patienceEnds() { if !isAnswered && request.reply.isOpen { request.askReplica() } }

  /// Not meant, or its head does not fit there as it did here; or that node does not reach the origin, which others may. What comes from
  /// the origin says in Cache-Status how it came.
  static func isRefusal(_ head: UnsafeRawBufferPointer, _ status: Int) -> Bool {
    switch status {
    case 421, 431, 414: !HeadFields(head: head).has("cache-status")
    case 502...504: HeadFields(head: head).has(PeerQuestion.unreachedField)
    default: false
    }
  }
}
