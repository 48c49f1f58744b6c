// Requests that find a fill whose response has begun to come, or whose response is not for them. Who comes late takes what is there already
// as from the store, and only on the terms on which it would have it from there (RFC 9111 §4).
import Cache

extension CacheRequest {
  /// Fetches for its own client alone what each client has to ask the origin about, or validates it.
  func askAlone() {
    isAlone = true
    if question?.kind == .several { return pass(reason) }
    tryAgain()
  }

  /// Whether the client could choose by it what others get. A proxy that `forwarding` believes is believed here too, and another node has
  /// looked already.
  /// - Parameter client: the client's own head, where a stage has made this request of it.
  func isMisleading(_ client: HeadFields?) -> Bool {
    guard question == nil, let request = reply.request, !worker.trustsProxy(of: request) else { return false }
    return MisleadingFields.are(in: client ?? fields, keyed: plan.caching.key.headers, passesForwarded: client != nil)
  }

  /// Whether a fill on another worker has ended since this request looked in vain. Asked when no fill is found under way: a fill stores
  /// before it ends, so that one of the two is seen.
  func isStoredMeanwhile() -> Bool {
    guard !hasLookedAgain, let stored = inMemory, case .fresh = Reuse.judge(stored.terms, directives, now: now) else { return false }
    hasLookedAgain = true
    return true
  }

  /// Waits for the whole that others are fetching.
  /// - Returns: false where nobody is.
  func followWhole() -> Bool {
    guard candidate == nil, !isAlone, !hasLeftWhole, reply.isOpen,
      let fill = service.fills.underWay(service.collapseKey(key, fields, worker))
    else { return false }
    followInTime(fill)
    return true
  }

  /// What is being fetched is too much to wait for.
  func askForPart() {
    // Whoever looks anew may find the same again; once is enough.
    if hasLeftWhole || candidate != nil { return pass(reason) }
    hasLeftWhole = true
    missed()
  }

  func followInTime(_ fill: Fill) {
    guard let head = fill.head, case .validate(let why) = Reuse.judge(head.terms, directives, now: now) else {
      return follow(fill, isLeader: false)
    }
    if Reuse.isForOne(head.terms) { return askAlone() }
    // It would do for others.
    if why.forward == .request { return pass(.request) }
    service.fills.withdraw(fill)
    tryAgain()
  }
}
