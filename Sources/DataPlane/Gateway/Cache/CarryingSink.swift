// A body on its way to one client, which goes on from elsewhere where its source is lost: it is known how far the client has come.
import Cache
import Proxy

/// Carries a response to its client.
class CarryingSink: ResponseSink {
  let request: CacheRequest
  /// The response whose body it carries; nil as long as it does not.
  var carried: Fill.Head?
  /// What the client has of it.
  var sent = BodyPrefix()
  var fetch: Fetch?
  /// Another node sends it. What an origin breaks off is broken off.
  let isOfNode: Bool

  init(_ request: CacheRequest, isOfNode: Bool) {
    self.request = request
    self.isOfNode = isOfNode
    super.init()
  }

  /// Carries another node's response that takes so long to come that the node may be lost meanwhile. Others, and those that nobody could go
  /// on with, the client gets as they come.
  func take(_ answer: HeadFields, _ status: Int, hasBody: Bool, isStored: Bool, _ worker: Worker) -> Choice {
    let length = Framing.length(answer, hasBody: hasBody)
    guard status == 200 || status == 206, answer.bytes.count < CarryingSink.headBytesMax, !answer.has("trailer"),
      length.map({ $0 > CarryingSink.atOnce }) ?? isStored
    else { return .graft(request.reply) }
    let never = CacheTerms(requestTime: 0, responseTime: 0, freshFor: 0)
    let head = Fill.Head(status: status, text: StoredHead.unframed(answer), terms: never, length: length, variance: .none, variant: [])
    worker.account(fetch, to: request.reply.request)
    carried = head
    head.text.withUnsafeBytes { request.reply.begin($0, length: length) }
    return .take
  }
  /// Bytes of a body that are there with its head, as a rule.
  private static let atOnce = 64 << 10
  private static let headBytesMax = 64 << 10

  override func body(_ bytes: UnsafeRawBufferPointer, _ worker: Worker) {
    // No more than was said: the next response would begin with it.
    guard let carried, carried.length.map({ sent.count + bytes.count <= $0 }) ?? true else { return }
    sent.extend(bytes)
    request.reply.write(bytes)
  }

  override func isBlocked(_ worker: Worker) -> Bool {
    guard let fetch, carried != nil, request.reply.isBlocked else { return false }
    request.reply.whenWritable { worker.resume(fetch) }
    return true
  }

  func endCarrying(_ carried: Fill.Head, _ fault: Fault?) {
    guard request.reply.isOpen else { return }
    // All of it is all of it, whatever has become of who sent it.
    if carried.length.map({ $0 == sent.count }) ?? (fault == nil) { return request.reply.finish() }
    if fault != nil && isOfNode { request.resume(carried, behind: sent) } else { request.reply.fail(fault ?? .upstreamReset) }
  }
}
