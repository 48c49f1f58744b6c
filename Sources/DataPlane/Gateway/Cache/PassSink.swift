// The answer to a request that goes past the cache, and not as the client's own exchange: it goes to the client as it comes. That to a HEAD
// tells of what is stored.
import Cache
import Proxy

/// Hands a response to the client that waits for it.
final class PassSink: ResponseSink {
  private let request: CacheRequest
  private var fetch: Fetch?
  /// When a HEAD was sent whose answer tells of what is stored; wall milliseconds.
  private let headSent: Int64?

  init(_ request: CacheRequest, freshens: Bool) {
    self.request = request
    headSent = freshens ? request.now : nil
    super.init()
  }

  override func attached(to fetch: Fetch) { self.fetch = fetch }

  override func head(_ head: UnsafeRawBufferPointer, status: Int, hasBody: Bool, _ worker: Worker) -> Choice {
    if let headSent { request.service.freshen(request.key, request.fields, HeadFields(head: head), request.rules, sent: headSent) }
    if request.plan.operation != nil { worker.endBound(of: fetch) }
    return request.reply.isOpen ? .graft(request.reply) : .drop
  }

  override func interim(_ head: UnsafeRawBufferPointer, _ worker: Worker) { request.reply.interim(head) }

  override func end(_ fault: Fault?, _ worker: Worker) {
    if let fault { request.fail(fault) }
  }
}
