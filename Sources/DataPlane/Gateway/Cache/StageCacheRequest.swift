// Applies a stage's cache policy to one request. The policy (`StageCachingPlan`) gives the key and the lifetime; the cache does the rest.
import APIModel
import Cache
import Proxy
import Runtime

/// A request to an operation with a stage cache. The cache holds the integration's response, and each client gets it mapped for itself.
struct StageCacheRequest: CacheConsumer {
  let responder: MapResponseStep
  let service: CacheService
  let key: [UInt8]
  /// A hash of everything that nodes must serve alike.
  let definitions: UInt64
  /// Whether the client replaces the cached response.
  var isRefresh: Bool = false
  /// Whether the client asked for that and may not.
  var warns: Bool = false

  private var invocation: Invocation { responder.invocation }

  /// By which two nodes know that they mean the same entry: caller, revision and all.
  static func hash(of key: [UInt8]) -> UInt64 { key.withUnsafeBytes { StableHash.hash($0) } }

  /// Goes on at this node: it owns the key, or the owner does not respond.
  func lookUp() {
    let reply = responder.reply
    guard isRefresh, let client = reply.request else { return CacheRequest.lookUp(key, in: service, reply, isRefresh: false, for: self) }
    service.invalidate(key, isPlaced: invocation.principal.fitsPeerLink, definitions, like: client, reply.worker) {
      CacheRequest.lookUp(key, in: service, reply, isRefresh: true, for: self)
    }
  }

  func respond(status: Int, head: [UInt8], body: [UInt8], isHit: Bool) {
    let fields = RequestText.fields(head).filter { !$0.isNamed(CacheTags.wholeField) }
    var answer = invocation.answer(toWhole: StageAnswer(status: status, fields: fields, body: body[...]))
    // RFC 7234 §5.5.7, which AWS still uses.
    if warns && isHit { answer.fields.append(MessageField("Warning", "199 - \"Ignored the request for a fresh response\"")) }
    responder.isCacheHit = isHit
    responder.send(answer)
  }

  func fetch(into fill: WholeFill?) {
    guard responder.reply.isOpen else { return fill?.abandon() ?? () }
    responder.fill = fill
    invocation.fillsStageCache = true
    switch invocation.mapRequest() {
    case .answer(let answer):
      // A mapping that fails for this client says nothing about the others.
      fill?.abandon()
      responder.send(answer)
    case .send(var request):
      request.head = StageCaching.withoutPerClientHeaders(request.head)
      responder.start(request)
    }
  }

  /// Sends the request to the node that owns its key.
  ///
  /// - Parameter boundAPI: as `PeerQuestion.Subject.stage` has it.
  /// - Returns: false if that is this node, or if no other node can act for the caller.
  func sendToOwner(boundAPI: UInt64) -> Bool {
    let (reply, worker) = (responder.reply, responder.reply.worker)
    guard let placement = service.placement, placement.members.count > 1, invocation.principal.fitsPeerLink,
      let owner = placement.rank(key, count: 1).first, let endpoint = owner.endpoint, let client = reply.request
    else { return false }
    let question = PeerQuestion(
      to: owner.node, definitions: definitions, client: client.clientAddress, isSecure: client.isSecure, listenerPort: client.listenerPort,
      subject: .stage(
        key: StageCacheRequest.hash(of: key), isCanary: invocation.stage.isCanary ?? false, api: boundAPI,
        identity: invocation.principal.identity?.encoded ?? [], isRefresh: isRefresh && invocation.principal.identity != nil))
    let sink = StageOwnerSink(self)
    guard let fetch = worker.fetch(StageRelay.question(invocation.text, question), by: service.peers, pinned: endpoint, like: client, sink)
    else { return false }
    if !sink.isAnswered { reply.whenGone { worker.after(1) { worker.cancel(fetch) } } }
    return true
  }
}

/// Passes the owner's response to the client as it is. An owner that cannot respond costs time and nothing else.
private final class StageOwnerSink: ResponseSink {
  private let request: StageCacheRequest
  private(set) var isAnswered: Bool = false

  init(_ request: StageCacheRequest) {
    self.request = request
    super.init()
  }

  override func head(_ head: UnsafeRawBufferPointer, status: Int, hasBody: Bool, _ worker: Worker) -> Choice {
    let reply = request.responder.reply
    if isAnswered || !reply.isOpen { return .drop }
    isAnswered = true
    guard let answer = StageRelay.answer(RequestText.fields(Array(head))), let text = ResponseHead.bytes(status, answer.fields, worker)
    else {
      request.lookUp()
      return .take
    }
    reply.request?.pointee.cacheOutcome = answer.isHit ? .hit : .miss
    if let status = answer.backendStatus { request.responder.invocation.answered(status, []) }
    return .graftUnder(text + [13, 10], reply)
  }

  override func end(_ fault: Fault?, _ worker: Worker) {
    if isAnswered || !request.responder.reply.isOpen { return }
    isAnswered = true
    request.lookUp()
  }
}

extension MapResponseStep {
  /// Whether a response with this head is to be collected and stored. If not, the requests that wait for it go on by themselves.
  func mayStore(status: Int, fields: [MessageField]) -> Bool {
    guard let fill else { return false }
    if invocation.operation?.caching?.mayStore(status: status, fields: fields) ?? false { return true }
    fill.decline(status: status)
    return false
  }

  /// Stores the integration's response as it came, so that mappings find in a hit what they find in a miss.
  func store(status: Int, fields: [MessageField], body: [UInt8]) {
    guard let fill, let policy = invocation.operation?.caching else { return }
    var head = TextBuffer()
    head.append(statusLine: status)
    // The tag comes first, so that a flush finds it on every node and tier.
    head.append(lines: [MessageField("\(CacheTags.wholeField)", Invocation.cacheTag(of: invocation.stage.identity))] + fields)
    fill.store(
      status: status, head: head.bytes, body: body, seconds: policy.settings.lifetime(of: status),
      staysInMemory: !invocation.principal.fitsPeerLink)
  }
}
