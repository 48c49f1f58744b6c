// A request's way through a fill: it takes what has come, at its client's pace, and goes its own way where the fill is of no use to it.
import Cache
import Proxy
import Runtime

/// One follower of a fill; the leader's client is one too.
///
/// SAFETY: (@unchecked Sendable) confined to its worker's thread; the fill's calls only post to that worker.
final class Following: @unchecked Sendable {
  let fill: Fill
  private let isLeader: Bool
  private let request: CacheRequest
  private var listener: UInt64 = 0
  private var taken = 0
  /// Bytes of the next piece that its client has already.
  private var skipped = 0
  /// It takes from disk what the fill no longer holds.
  private var isCatchingUp = false
  /// The disk has not given what it should have.
  private var isDiskLost = false
  /// Bytes of a body for which those wait who want a part of it.
  private static let awaitedMax = 1 << 20
  private var hasBegun = false
  private var hasLeft = false

  /// - Parameter hasBegun: its client has the head already.
  init(_ fill: Fill, isLeader: Bool, hasBegun: Bool = false, _ request: CacheRequest) {
    self.fill = fill
    self.isLeader = isLeader
    self.hasBegun = hasBegun
    self.request = request
    let worker = request.worker
    listener = fill.listen { [weak self] in
      guard let self else { return }
      if worker.isCurrent { self.proceed() } else { worker.post { _ in self.proceed() } }
    }
    request.reply.whenGone { [weak self] in self?.leave() }
  }

  func leave() {
    if hasLeft { return }
    hasLeft = true
    fill.leave(listener)
    request.follow = nil
  }

  func proceed() {
    if hasLeft || isCatchingUp { return }
    let reply = request.reply
    guard reply.isOpen else { return leave() }
    if hasBegun && reply.isBlocked { return reply.whenWritable { [weak self] in self?.proceed() } }
    switch fill.progress(behind: taken, listener) {
    case .waiting: break
    case .refused(let refusal): refused(refusal)
    case .broken:
      leave()
      reply.fail(.upstreamReset)
    case .body(let pieces, let isComplete): take(pieces, isComplete)
    case .dismissed(let taken): fellBehind(taken)
    }
  }

  /// Others are further on than its client. What it lacks comes from disk, where the body is being stored; else it goes on alone.
  /// - Parameter taken: what its client has.
  private func fellBehind(_ taken: BodyPrefix) {
    if !isDiskLost, let (first, rest) = fill.disk?.read(), taken.count < rest.bodyBytes {
      if !hasBegun && !begin(isComplete: fill.isComplete) { return }
      isCatchingUp = true
      let range = taken.count..<rest.bodyBytes
      return DiskStreaming(request.reply, first: first, rest: rest, range: range, behind: taken, ended: { [self] in caughtUp($0) }).goOn()
    }
    let head = fill.head
    leave()
    if hasBegun, let head { request.resume(head, behind: taken) } else { request.pass(request.reason) }
  }

  private func caughtUp(_ streaming: DiskStreaming) {
    isCatchingUp = false
    if hasLeft { return }
    let taken = streaming.taken
    isDiskLost = !streaming.isWhole
    guard let place = fill.rejoin(listener, at: taken) else { return fellBehind(taken) }
    (self.taken, skipped) = place
    proceed()
  }

  private func refused(_ refusal: FillRefusal) {
    switch refusal {
    case .notShared:
      let status = fill.status
      leave()
      // The leader may not have wanted what this one may have.
      if !request.serveOnError(status) { request.pass(request.reason) }
    case .renewed:
      leave()
      request.tryAgain()
    case .failed:
      leave()
      request.failed(Fault(rawValue: fill.fault) ?? .upstreamReset, status: fill.status)
    }
  }

  /// Looks at the head: what is for this request begins to go to its client, all else goes its own way.
  /// - Returns: whether the body is to follow.
  private func begin(isComplete: Bool) -> Bool {
    guard let head = fill.head else { return false }
    if !isLeader && (!head.isKept || !head.variance.isMatch(request.fields, head.variant)) {
      leave()
      request.tryAgain()
      return false
    }
    if !isLeader || request.question?.kind == .several, Reuse.isForOne(head.terms) {
      leave()
      request.askAlone()
      return false
    }
    let line = line(head)
    // Whether it has changed for the client its head says already (RFC 9110 §13.2).
    if head.status == 200, !(isComplete && fill.keepsAll), !request.fields.has("range"),
      Preconditions.judge(method: .get, request: request.fields, response: HeadFields(head: head.text)) == .notModified
    {
      leave()
      request.serve(CachedResponse(head, []), status: line)
      return false
    }
    if request.isHead, !isComplete, let length = head.length {
      leave()
      request.serveHead(head, length: length, line)
      return false
    }
    let isOfPart = request.isHead || request.fields.has("range")
    // Who wants a part of much, or the head of something without an end in sight, does not wait for all.
    if isOfPart, !isLeader, !isComplete, head.status != 206, head.length.map({ $0 > Following.awaitedMax }) ?? true {
      leave()
      request.askForPart()
      return false
    }
    // A part is looked at when all is there.
    if head.status != 206 && (isComplete && fill.keepsAll || isOfPart) {
      if !fill.keepsAll {
        leave()
        if isComplete && fill.isStoredAsItComes { request.tryAgain() } else { request.pass(request.reason) }
        return false
      }
      guard isComplete else { return false }
      leave()
      request.serve(CachedResponse(head, fill.pieces), status: line)
      return false
    }
    hasBegun = true
    request.begin(head, line)
    return true
  }

  private func take(_ pieces: [FillPiece], _ isComplete: Bool) {
    if !hasBegun && !begin(isComplete: isComplete) { return }
    for piece in pieces {
      guard request.reply.isOpen else { return leave() }
      if request.reply.isBlocked { return request.reply.whenWritable { [weak self] in self?.proceed() } }
      guard fill.claim(through: taken + 1, listener) else { return proceed() }
      taken += 1
      piece.bytes.withUnsafeBytes { request.reply.write(UnsafeRawBufferPointer(rebasing: $0[skipped...])) }
      skipped = 0
    }
    if isComplete {
      leave()
      request.reply.finish()
    }
  }

  private func line(_ head: Fill.Head) -> CacheStatusLine {
    var line = CacheStatusLine(.fwd(request.reason))
    line.fwdStatus = head.isRenewed ? 304 : head.status
    line.ttl = head.terms.remaining(request.now)
    line.stored = head.isKept && (fill.keepsAll || fill.isStoredAsItComes) && !fill.isExpired
    line.collapsed = !isLeader
    return line
  }
}
