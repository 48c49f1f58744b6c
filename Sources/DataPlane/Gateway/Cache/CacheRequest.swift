// One request on its way through the cache, once it is more than a plain hit: looked up, judged, served, validated, or fetched together
// with all who want the same. It lives on its worker's thread from the moment it is held until it is answered or its client has gone.
import Cache
import Glibc
import Proxy
import Runtime

/// A held request.
///
/// SAFETY: (@unchecked Sendable) confined to its worker's thread; others only post to that worker.
final class CacheRequest: @unchecked Sendable {
  let service: CacheService
  let plan: CachePlan
  let forward: UnsafePointer<ForwardPlan>
  let reply: LocalReply
  let worker: Worker
  /// The key of what the request is for, whatever its variant.
  let key: [UInt8]
  /// Of the key, with a seed that nobody outside knows.
  private(set) lazy var keyHash = key.withUnsafeBytes { service.hash($0).high }
  let fields: HeadFields
  /// The plan's, adjusted to the client's credentials.
  private(set) var rules: CacheRules
  let directives: RequestDirectives
  let isHead: Bool
  /// A purge beyond this may mean the candidate, which the origin's word on it then does not bring back.
  private(set) var candidatePosition: UInt64
  /// What a tier gave, and may be served stale or has to be validated.
  var candidate: CachedResponse?
  /// Where the candidate was found.
  var candidateKey: [UInt8]
  var reason = CacheStatusLine.Forward.uriMiss
  var follow: Following?
  /// What the other node said that asks; nil for a client's own request.
  let question: PeerQuestion?
  /// Takes the response and calls the backend in the place of the engine; nil for most requests.
  let consumer: (any CacheConsumer)?
  /// Nodes that are still to be asked.
  var owners: [CacheMember] = []
  /// `CachePlacement.othersWeight` when they were ranked.
  var othersWeight = 0.0
  var hasAskedReplica = false
  /// Ends the wait for a fetch's turn.
  private var alarm: UInt64?
  /// The question to the owner, until its answer is there.
  var asked: Fetch?
  /// The place of that question, for which others may wait.
  var ticket: QuestionTicket?
  var askedEndpoint: UInt64?
  /// What the disk has said to this request, each key once.
  var onDisk: [(key: [UInt8], found: DiskFound)] = []
  /// Counts questions to the disk and their ends; only the last one's answer is heard.
  var diskQuestion: UInt64 = 0
  var diskAlarm: UInt64 = 0
  /// The disk has brought a body to where it can be read, and that was of no use.
  var hasLoaded = false
  /// It does not wait for the whole that others are fetching.
  var hasLeftWhole = false
  /// It has looked once more, for what was stored between its look-up and its fetch.
  var hasLookedAgain = false
  /// Each client asks the origin itself.
  var isAlone = false
  /// Lines of the origin's answer that only the client who asked may see.
  var ownLines: [UInt8] = []
  /// How often the fills that it followed proved useless for it.
  private var turns = 0
  private static let turnsMax = 3
  /// How often it has waited for this node to settle a doubt: 5 ms each, a tenth of a second in all. Then it asks the origin.
  private var doubtTurns = 0
  private static let doubtTurnsMax = 20

  init(
    _ service: CacheService, _ plan: CachePlan, _ forward: UnsafePointer<ForwardPlan>, _ reply: LocalReply, key: [UInt8], isHead: Bool,
    question: PeerQuestion? = nil, consumer: (any CacheConsumer)? = nil
  ) {
    self.consumer = consumer
    self.question = question
    self.service = service
    self.plan = plan
    rules = plan.caching.rules
    self.forward = forward
    self.reply = reply
    worker = reply.worker
    self.key = key
    candidateKey = key
    let head = consumer == nil ? HeadFields(head: reply.requestHead) : CacheRequest.neutralFields
    fields = question != nil && plan.operation != nil ? HeadFields(head: FetchHead.ofStage(head)) : head
    directives = RequestDirectives(fields)
    self.isHead = isHead
    candidatePosition = service.purges.sweptPosition
  }

  var now: Int64 { service.now }

  // MARK: looking up

  /// - Parameter client: the client's own head, where a stage has made this request of it.
  func begin(for client: HeadFields? = nil) {
    rules = rulesForClient(client)
    // Of credentials that a stage leaves out or renames, the rules of RFC 9111 §3.5 would see nothing.
    let hidesCredentials = client?.has("authorization") ?? false && !fields.has("authorization")
    let isBypassed = hidesCredentials || question == nil && plan.bypassHeaders.contains { (client ?? fields).has(named: $0[...]) }
    if question?.kind == .stored { return answerFromStore() }
    if directives.noStore || isForTheOrigin || isBypassed { return pass(.bypass) }
    if isMisleading(client) && !directives.onlyIfCached { return takeStored() }
    askOwner()
  }

  /// Looks for it here, and at the origin.
  func proceed() {
    if !service.purges.pulse.allows(now), service.purges.pulse.notices(now), doubtTurns < CacheRequest.doubtTurnsMax {
      doubtTurns += 1
      return reply.after(5_000_000) { self.proceed() }
    }
    lookUp()
  }

  func judge() {
    guard let candidate else { return missed() }
    switch Reuse.judge(candidate.terms, directives, now: now) {
    case .fresh, .stale: serve(candidate)
    case .staleWhileRevalidate:
      // Such a request was not looked at for what misleads the origin, since nothing of it is to go there (RFC 9111 §5.2.1.7).
      if !directives.onlyIfCached { revalidateBehind(candidate) }
      serve(candidate)
    case .validate(let why):
      // RFC 9211 §2.2: the request is the reason only where the response was fresh.
      reason = candidate.terms.isFresh(now) ? why.forward : .stale
      missed()
    }
  }

  func missed() {
    if directives.onlyIfCached { return candidate == nil && servePart() ? () : answerGatewayTimeout() }
    if candidate == nil && !isHead && reason == .uriMiss && storedPart != nil { reason = .partial }
    // The origin's answer to a part, or to a head alone, is not one to a whole request; what is stored can be validated all the same.
    if isHead, let candidate { return askForHead(candidate) }
    if candidate == nil && wantsPart { return servePart() || followWhole() ? () : joinPart() }
    if isHead && followWhole() { return }
    if isHead || candidate == nil && fields.has("range") { return isStoredMeanwhile() ? tryAgain() : pass(reason) }
    join()
  }

  /// Conditions that only the origin can judge (RFC 9110 §13.1.1, §13.1.4): a cache forwards them.
  private var isForTheOrigin: Bool { fields.has("if-match") || fields.has("if-unmodified-since") }

  /// The origin could not be reached, or did not know what to say.
  /// - Parameter status: what the origin said; 0 where it said nothing.
  func failed(_ fault: Fault, status: Int) {
    if let candidate, Reuse.mayServeOnError(candidate.terms, directives, now: now) {
      return serve(candidate, status: CacheStatusLine(.fwd(reason), fwdStatus: status == 0 ? nil : status, detail: "stale-if-error"))
    }
    let line = CacheStatusLine(.fwd(reason))
    service.note(line, worker, reply.request)
    if consumer == nil { reply.add(lines(line)) }
    fail(fault)
  }

  // MARK: elsewhere

  /// The request goes on to the origin as it came, and its response to nobody else.
  func pass(_ reason: CacheStatusLine.Forward) {
    if let consumer { return fetch(nil, for: consumer) }
    // RFC 9111 §5.2.1.7 knows no other answer to what must not come from the origin.
    if directives.onlyIfCached { return answerGatewayTimeout() }
    if question?.kind == .several {
      reply.add(Array("\(PeerQuestion.aloneField): 1\r\n".utf8))
      return reply.fail(.misdirected)
    }
    let line = CacheStatusLine(.fwd(reason))
    service.note(line, worker, reply.request)
    reply.add(lines(line))
    guard let request = reply.request else { return }
    // What is kept from the cache must not write to it either.
    let freshens = isHead && reason != .bypass
    if question == nil && plan.operation == nil {
      if freshens { worker.watchResponse(request) }
      return reply.forward(by: forward)
    }
    // Of another node's client, or a stage's, the engine knows nothing: it goes as a fetch, and the answer comes back as it is.
    let sink = PassSink(self, freshens: freshens)
    guard let fetch = worker.fetch(FetchHead.whole(fields), by: forward, like: request, origin: question?.origin, sink) else {
      return reply.fail(.internalError)
    }
    endWithRequest(fetch)
  }

  /// Nobody else waits for this answer. Cut off in a turn of its own, since it may be the answer itself that has ended the request.
  func endWithRequest(_ fetch: Fetch) {
    let worker = worker
    reply.whenGone { worker.after(1) { worker.cancel(fetch) } }
  }

  /// A HEAD goes on as it is; where the origin fails, what is stored may answer.
  private func askForHead(_ stored: CachedResponse) {
    guard let request = reply.request else { return }
    let sink = HeadSink(self, stored)
    if worker.fetch(FetchHead.whole(fields), by: forward, like: request, origin: question?.origin, sink) == nil { pass(reason) }
  }

  private func answerGatewayTimeout() {
    // RFC 9111 §5.2.1.7.
    let line = CacheStatusLine(.none, detail: "only-if-cached")
    service.note(line, worker, reply.request)
    reply.add(lines(line))
    fail(.onlyIfCached)
  }

  // MARK: together with others

  private func join() {
    guard reply.isOpen else { return }
    // Where responses are known to vary, only those who want the same variant wait for one another.
    let collapse = service.collapseKey(key, fields, worker)
    // Hit-for-miss: nobody waits for another, until a response may be stored again. A condition is the origin's to answer meanwhile.
    let isUnshared = isUnshared(collapse)
    if isUnshared && isConditional { return pass(reason) }
    if isAlone || isUnshared || candidate.map({ Reuse.isForOne($0.terms) }) ?? false {
      return question?.kind == .several ? pass(reason) : lead(service.fills.alone(collapse, of: key), isAlone: true)
    }
    switch service.fills.join(collapse, of: key) {
    case .lead(let fill): lead(fill)
    case .follow(let fill): followInTime(fill)
    case .crowded: pass(reason)
    }
  }

  /// Whether responses to such requests were lately for nobody else.
  private func isUnshared(_ collapse: [UInt8]) -> Bool {
    service.fills.isUnshared(collapse, now: now)
      || rules.hasCredentials(fields) && service.fills.isUnshared(CacheRequest.authorized(collapse), now: now)
  }

  /// Under what is remembered that responses to requests with credentials are not shared: no other key ends so.
  static func authorized(_ collapse: [UInt8]) -> [UInt8] { collapse + [3] }

  /// - Parameter isAlone: it keeps none of the places that all fills share.
  func lead(_ fill: Fill, isPart: Bool = false, isAlone: Bool = false) {
    guard reply.request != nil else {
      return service.fills.refuse(fill, .notShared)
    }
    if !isAlone && isStoredMeanwhile() {
      service.fills.refuse(fill, .renewed)
      return tryAgain()
    }
    if let consumer { return fetch(fill, for: consumer) }
    follow = Following(fill, isLeader: true, self)
    if isAlone { return fetchAlone(fill, isPart: isPart) }
    if let place = plan.gate.enter() { return _ = fetch(fill, isPart: isPart, place) }
    let (worker, service) = (worker, service)
    let turn = plan.gate.wait { [self] place in
      worker.post { [self] worker in
        if let alarm { worker.cancel(alarm: alarm) }
        fetch(fill, isPart: isPart, place)
      }
    }
    alarm = worker.after(FillGate.patience) {
      guard turn.take() else { return }
      service.fills.refuse(fill, .failed, fault: Fault.circuitOpen.rawValue)
    }
  }

  /// Nobody else waits for it, so that it ends with its client, unless what has begun to come is going to be stored.
  private func fetchAlone(_ fill: Fill, isPart: Bool) {
    guard let fetch = fetch(fill, isPart: isPart, nil), let following = follow, following.fill === fill else { return }
    let (worker, service) = (worker, service)
    reply.whenGone { [weak following] in
      following?.leave()
      if fill.head != nil || fill.isRefused { return }
      // In a turn of its own, as `endWithRequest` has it; a head may come before that.
      worker.after(1) {
        guard fill.head == nil, !fill.isRefused else { return }
        service.fills.refuse(fill, .notShared)
        worker.cancel(fetch)
      }
    }
  }

  @discardableResult
  private func fetch(_ fill: Fill, isPart: Bool, _ place: FillPlace?) -> Fetch? {
    guard let request = reply.request else {
      // Its client went while it waited: another one leads.
      service.fills.refuse(fill, .renewed)
      return nil
    }
    let sink = FillSink(self, fill, candidate: candidate, candidateKey: candidateKey, isPart: isPart)
    sink.place = place
    let head = isPart ? FetchHead.whole(fields) : FetchHead.make(fields, validating: candidate?.fields)
    sink.fetch = worker.fetch(head, by: forward, like: request, origin: question?.origin, sink)
    if sink.fetch == nil { service.fills.refuse(fill, .notShared) }
    return sink.fetch
  }

  func follow(_ fill: Fill, isLeader: Bool) {
    follow = Following(fill, isLeader: isLeader, self)
    follow?.proceed()
  }

  /// The fill was of no use for this request: it looks anew, and in the end goes by itself.
  func tryAgain() {
    follow = nil
    turns += 1
    if turns >= CacheRequest.turnsMax { return pass(reason) }
    onDisk = []
    candidatePosition = service.purges.sweptPosition
    lookUp()
  }

  /// Fetches behind the back of a request that is served stale (RFC 5861 §3).
  private func revalidateBehind(_ stored: CachedResponse) {
    let collapse = service.collapseKey(key, fields, worker)
    // What is served can wait for another time, where the fetches under way are too many.
    guard let request = reply.request, let place = plan.gate.enter() else { return }
    guard case .lead(let fill) = service.fills.join(collapse, of: key) else { return }
    // A revalidation on another worker may have finished since this request found the stale response.
    if isStoredMeanwhile() { return service.fills.refuse(fill, .renewed) }
    let sink = FillSink(self, fill, candidate: stored, candidateKey: candidateKey, isBehind: true)
    sink.place = place
    sink.fetch = worker.fetch(FetchHead.make(fields, validating: stored.fields), by: forward, like: request, origin: question?.origin, sink)
    if sink.fetch == nil { service.fills.refuse(fill, .notShared) }
  }
}
