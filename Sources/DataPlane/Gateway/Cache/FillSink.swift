// The origin's side of a fill: judges the response when its head comes, hands it to those who wait, and stores it once it is whole. An
// interrupted one is never stored.
import Cache
import Proxy
import Runtime

/// Takes the response to a leader's fetch.
final class FillSink: FillingSink {
  private let service: CacheService
  private let plan: CachePlan
  private let rules: CacheRules
  private let key: [UInt8]
  private let fields: HeadFields
  private let directives: RequestDirectives
  private let candidate: CachedResponse?
  private let candidateKey: [UInt8]
  private let requestTime: Int64
  /// The request was for a part, and so may the response be.
  private let isPart: Bool
  /// A purge beyond this overtakes the response.
  private var purgePosition: UInt64
  private let candidatePosition: UInt64
  /// Whose client may get the response as it comes; nil behind the back of one that is already served.
  private weak var leader: CacheRequest?
  /// Held until the response is through.
  var place: FillPlace?
  private var head: Fill.Head?
  /// The body so far is kept to be stored.
  private var isStoring = false
  private var bytes = 0
  private var last: FillPiece?
  /// Where it is stored while it comes, once it is too long to be held.
  private var streamed: StreamedStore?
  private var hasTriedDisk = false
  /// Nanoseconds for which a stage's backend may be silent within its body; nil for a route's.
  private let pauseMax: UInt64?

  init(
    _ request: CacheRequest, _ fill: Fill, candidate: CachedResponse?, candidateKey: [UInt8], isBehind: Bool = false, isPart: Bool = false
  ) {
    self.isPart = isPart
    service = request.service
    plan = request.plan
    rules = request.rules
    pauseMax = plan.operation == nil ? nil : request.forward.pointee.requestTimeout
    key = request.key
    fields = request.fields
    directives = request.directives
    self.candidate = candidate
    self.candidateKey = candidateKey
    requestTime = request.service.now
    purgePosition = request.service.purgePosition
    candidatePosition = request.candidatePosition
    leader = isBehind ? nil : request
    super.init(fill)
  }

  // MARK: the head

  override func interim(_ head: UnsafeRawBufferPointer, _ worker: Worker) { leader?.reply.interim(head) }

  override func head(_ head: UnsafeRawBufferPointer, status: Int, hasBody: Bool, _ worker: Worker) -> Choice {
    let response = HeadFields(head: head)
    worker.account(fetch, to: leader?.reply.request)
    allowPause(worker)
    if status == 304, let candidate { return renewed(candidate, response, worker) }
    if Reuse.isError(status), serveOnError(status) { return .drop }
    let now = service.now
    var judged = response
    if isPart && status != 200 {
      // What else answers a range says nothing of the whole, and a key has one part for all variants.
      guard StoredPart(response) != nil, Variance(response) == .none else { return declined(response, status, .partial, worker) }
      judged = HeadFields(head: StoredPart.headOfWhole(response))
    }
    switch Storing.judge(method: .get, request: fields, response: judged, rules: rules, requestTime: requestTime, responseTime: now) {
    case .store(let terms):
      let length = Framing.length(response, hasBody: hasBody)
      if let length, length > bodyBytesMax(status) { return declined(response, status, .tooLarge, worker) }
      if !takeOwnLines(response) { return declined(response, status, .headTooLarge, worker) }
      begin(StoredHead.make(response, storing: terms), status, terms, length, Variance(response))
      return .take
    case .refuse(let reason):
      return declined(response, status, reason, worker)
    }
  }

  private func begin(
    _ text: [UInt8], _ status: Int, _ terms: CacheTerms, _ length: Int?, _ variance: Variance, isRenewed: Bool = false, isKept: Bool = true
  ) {
    let head = Fill.Head(
      status: status, text: text, terms: terms, length: length, variance: variance, variant: variance.key(of: fields),
      isRenewed: isRenewed, isKept: isKept)
    self.head = head
    isStoring = true
    service.fills.noteShared(fill.key)
    fill.begin(head)
  }

  /// The leader's client gets what others may not see.
  /// - Returns: whether it is few enough to be sent beside what is stored.
  private func takeOwnLines(_ response: HeadFields, withCookies: Bool = false, merged: HeadFields? = nil) -> Bool {
    guard let leader, leader.question?.kind != .several else { return true }
    let lines = StoredHead.ownLines(response, withCookies: withCookies, merged: merged)
    if lines.count > StoredHead.ownBytesMax || lines.count(where: { $0 == 0x0A }) > StoredHead.ownFieldsMax { return false }
    leader.ownLines = lines
    return true
  }

  /// What is stored is still good (RFC 9111 §4.3.3, §4.3.4).
  private func renewed(_ stored: CachedResponse, _ response: HeadFields, _ worker: Worker) -> Choice {
    guard Validation.selects(response, stored.fields) else {
      service.supersede(candidateKey, of: key)
      service.fills.refuse(fill, .renewed)
      return .take
    }
    // The body is older than this fetch.
    purgePosition = candidatePosition
    let now = service.now
    var merged = Validation.merge(stored: stored.fields, with: response, receivedAt: now)
    let withCookies = !Validation.sharesCookies(stored: stored.fields, update: response)
    _ = takeOwnLines(response, withCookies: withCookies, merged: HeadFields(head: merged))
    let judgement = Storing.judgeFreshened(
      request: fields, merged: HeadFields(head: merged), update: response, rules: rules, requestTime: requestTime,
      responseTime: now)
    var terms = stored.terms
    var keeps = false
    switch judgement {
    case .store(let renewed): (terms, keeps) = (renewed, true)
    // What this request alone forbids says nothing of what is stored.
    case .refuse(let reason):
      if reason != .authorization && reason != .requestNoStore { service.supersede(candidateKey, of: key) }
      // One that only ever grows is not sent either.
      if reason == .headTooLarge { merged = stored.text }
    }
    // A head on disk is renewed where it lies, so that it has to belong there still; and of withheld tags the new head may say nothing.
    if keeps, !stored.isInHand || CacheTags.areWithheld(stored.fields), !Validation.isFiledAlike(stored: stored.fields, update: response) {
      service.supersede(candidateKey, of: key)
      keeps = false
    }
    if !stored.isInHand {
      renewedOnDisk(stored, merged, terms, isKept: keeps, worker)
      return .take
    }
    let variance = Variance(HeadFields(head: merged))
    begin(merged, stored.status, terms, stored.bodyCount, variance, isRenewed: true, isKept: keeps)
    isStoring = keeps
    bytes = stored.withBody { fill.append($0) }
    finish()
    return .take
  }

  /// What is still good lies on disk and streams from there: the leader's client gets it, and the others look it up anew.
  private func renewedOnDisk(_ stored: CachedResponse, _ merged: [UInt8], _ terms: CacheTerms, isKept: Bool, _ worker: Worker) {
    let response = stored.disk.flatMap { CachedResponse($0, renewed: (merged, terms)) }
    if let leader, leader.reply.isOpen, let response {
      self.leader = nil
      leader.follow?.leave()
      if leader.question?.kind == .several, Reuse.isForOne(terms) {
        leader.pass(leader.reason)
      } else {
        leader.serve(response, status: CacheStatusLine(.fwd(leader.reason), fwdStatus: 304, stored: isKept))
      }
    }
    let (service, fill) = (service, fill)
    let end: @Sendable (Bool) -> Void = { isRenewed in
      // In a turn of its own: who follows goes on at once, and may need the locks that are held here.
      worker.post { _ in
        if fill.isRefused { return }
        service.fills.refuse(fill, isRenewed ? .renewed : .notShared)
      }
    }
    // Nobody waits longer for the disk to write than to read.
    worker.after(DiskCache.patienceOfRequest) { end(false) }
    guard isKept, !fill.isExpired, let disk = stored.disk else { return end(false) }
    service.renewOnDisk(
      candidateKey, of: key, number: disk.number, head: merged, terms, status: stored.status, since: purgePosition, end)
  }

  /// Whether what is stored answers instead of an error (RFC 5861 §4).
  private func serveOnError(_ status: Int) -> Bool {
    guard let candidate, Reuse.mayServeOnError(candidate.terms, directives, now: service.now) else { return false }
    service.fills.refuse(fill, .failed, fault: Fault.upstreamReset.rawValue, status: status)
    return true
  }

  /// The response is for nobody else: the leader gets it as it comes, the others ask for themselves.
  private func declined(_ response: HeadFields, _ status: Int, _ refusal: StoreRefusal, _ worker: Worker) -> Choice {
    // What is stored was superseded by it (RFC 9111 §4.3.3), unless the origin only could not answer.
    if candidate != nil && status < 500 { service.supersede(candidateKey, of: key) }
    if status < 500 && status != 416 && status != 304 && leader?.storedPart != nil { service.remove(key) }
    // An error passes; what is meant for one alone stays so.
    let isItsOwn = refusal == .authorization
    if status < 500 {
      service.fills.noteUnshared(isItsOwn ? CacheRequest.authorized(fill.key) : fill.key, until: service.now + CacheService.unsharedFor)
    }
    defer {
      // What only this request's credentials forbid says nothing to the others: one of them asks for all.
      service.fills.refuse(fill, isItsOwn ? .renewed : .notShared, status: status)
    }
    guard let leader, leader.reply.isOpen, !leader.isHead else { return .drop }
    self.leader = nil
    leader.follow?.leave()
    var line = CacheStatusLine(.fwd(leader.reason))
    line.fwdStatus = status
    line.detail = refusal.detail
    // The condition was left out for the others' sake: the client hears what the origin would have said to it.
    let hasValidator = response.has(fields.has("if-none-match") ? "etag" : "last-modified")
    let isSmall = response.count <= Storing.fieldsMax && response.bytes.count <= Storing.headBytesMax
    if status == 200, hasValidator, isSmall, leader.question?.kind != .several,
      Preconditions.judge(method: .get, request: fields, response: response) == .notModified
    {
      service.note(line, worker, leader.reply.request)
      let now = service.now
      let kept = HeadFields(head: StoredHead.make(response, storing: CacheTerms(requestTime: now, responseTime: now, freshFor: 0)))
      leader.send(304, Preconditions.notModifiedHead(kept) + StoredHead.ownLines(response), leader.lines(line), nil)
      return .drop
    }
    service.note(line, worker, leader.reply.request)
    leader.reply.add(leader.lines(line))
    if pauseMax != nil { worker.endBound(of: fetch) }
    return .graft(leader.reply)
  }

  /// Of what the route and the tiers take the smaller. Parts are joined in memory.
  private func bodyBytesMax(_ status: Int) -> Int {
    min(plan.caching.rules.bodyBytesMax, service.bodyBytesMax, status == 206 ? service.heldBytesMax : .max)
  }

  // MARK: the body

  /// An integration's timeout does not cut a body that keeps coming; one that stalls for as long must not keep all who want it waiting.
  private func allowPause(_ worker: Worker) { if let pauseMax { worker.bound(fetch, to: pauseMax) } }

  override func isBlocked(_ worker: Worker) -> Bool {
    let isBlocked = super.isBlocked(worker)
    // That its clients are slow is not the backend's fault.
    if pauseMax != nil, head != nil { isBlocked ? worker.endBound(of: fetch) : allowPause(worker) }
    return isBlocked
  }

  override func body(_ piece: UnsafeRawBufferPointer, _ worker: Worker) {
    guard let head else { return }
    allowPause(worker)
    // The last piece waits until all is stored: who has it may ask again at once, and is to find it.
    if let length = head.length, isStoring, bytes + piece.count >= length {
      last = FillPiece(Array(piece))
      return
    }
    bytes = fill.append(piece)
    if !isStoring { return breakOffUnwatched(worker) }
    if bytes > bodyBytesMax(head.status) || !keep(piece, head) { stopStoring() }
  }

  /// - Returns: whether it is still going to be stored.
  private func keep(_ piece: UnsafeRawBufferPointer, _ head: Fill.Head) -> Bool {
    if let streamed { return fill.isStoredAsItComes && streamed.disk.append(piece) }
    if bytes <= service.heldBytesMax && !fill.isOverdrawn { return true }
    if head.status != 206 && !hasTriedDisk { streamed = service.beginStreamed(key, head, fill) }
    hasTriedDisk = true
    // RAM may take what the disk does not.
    return streamed != nil || !fill.isOverdrawn && bytes <= service.memory.limits.entryBytesMax
  }

  private func stopStoring() {
    // As where the head has said so at once (`declined`).
    if candidate != nil { service.supersede(candidateKey, of: key) }
    isStoring = false
    streamed?.disk.abort()
    streamed = nil
    service.fills.end(fill)
    fill.stopKeeping()
    // From here on it is as slow as its clients.
    place = nil
  }

  override func mayBeCutShort() {
    if isStoring && candidate != nil { service.supersede(candidateKey, of: key) }
    isStoring = false
  }

  override func end(_ fault: Fault?, _ worker: Worker) {
    hasEnded = true
    guard head != nil else {
      if let fault, !fill.isRefused {
        service.fills.refuse(fill, .failed, fault: fault.rawValue)
      }
      return
    }
    if fill.isComplete { return }
    if fault != nil {
      streamed?.disk.abort()
      service.fills.end(fill)
      return fill.breakOff()
    }
    finish()
  }

  private func finish() {
    // Stored first: whoever comes when the fill has ended finds it.
    if isStoring, !fill.isExpired, let head {
      let pieces = fill.pieces + (last.map { [$0] } ?? [])
      if let streamed {
        let isWhole = fill.isStoredAsItComes && last.map { $0.bytes.withUnsafeBytes { streamed.disk.append($0) } } ?? true
        if isWhole { service.finish(streamed, key, head, since: purgePosition, of: fill) }
      } else if head.status == 206 {
        service.storePart(key, head, pieces, since: purgePosition, of: fill)
      } else {
        service.store(key, head, pieces, since: purgePosition, of: fill)
      }
      // It may have been overtaken while it was stored.
      if fill.isExpired { service.remove(key) }
    }
    // What was overtaken before keeps no room.
    streamed?.disk.abort()
    if let last { last.bytes.withUnsafeBytes { _ = fill.append($0) } }
    service.fills.end(fill)
    fill.complete()
  }
}
