// A request's look-up through the tiers: RAM at once, then the disk, for which it waits; then it is judged.
import Cache
import Proxy
import Runtime

extension CacheRequest {
  /// What the tiers have under one key.
  private enum Found {
    /// The look-up goes on when the disk has answered.
    case waits
    case nothing
    case index(VariantIndex)
    case response(CachedResponse)
  }

  /// Looks for a response that the request may be answered with, and goes on with whatever there is.
  func lookUp() {
    candidate = nil
    candidateKey = key
    switch find(key) {
    case .waits: return
    case .nothing: reason = .uriMiss
    case .response(let stored): candidate = stored
    case .index(let variants):
      reason = .varyMiss
      for names in variants.names {
        let variantKey = variants.key(of: key, Variance.key(names, fields))
        switch find(variantKey) {
        case .waits: return
        case .nothing, .index: continue
        case .response(let stored):
          // Of several the latest (RFC 9111 §4).
          if let candidate, candidate.terms.generated >= stored.terms.generated { continue }
          (candidate, candidateKey) = (stored, variantKey)
        }
      }
    }
    judge()
  }

  private func find(_ key: [UInt8]) -> Found {
    // What was asked for before what has come to RAM by it: the two are the same, and this one is known to be there.
    if let found = onDisk.first(where: { $0.key == key }) {
      switch found.found {
      case .nothing, .loaded, .part: break
      case .index(let index): return .index(index)
      case .response(let response): if let stored = CachedResponse(response) { return .response(stored) }
      }
    }
    // What is kept for a moment is good for plain hits alone: later nobody would tell that it has become stale.
    if let entry = service.find(key, worker), entry.flags & CopyMark.lease == 0 {
      if entry.flags & CopyMark.any != 0 { service.adopt(entry, self.key) }
      return VariantIndex(entry).map { .index($0) } ?? .response(CachedResponse(entry))
    }
    guard service.asksDisk, service.purges.pulse.allows(now), !onDisk.contains(where: { $0.key == key }) else { return .nothing }
    // Whoever fetches has asked the disk; what is not shared is not there.
    let collapse = service.collapseKey(self.key, fields, worker)
    if service.fills.isUnderWay(collapse) || service.fills.isUnshared(collapse, now: now) { return .nothing }
    askDisk(key)
    return .waits
  }

  private func askDisk(_ wanted: [UInt8]) {
    diskQuestion += 1
    let (number, worker) = (diskQuestion, worker)
    diskAlarm = worker.after(DiskCache.patienceOfRequest) { [self] in heard(.nothing, of: wanted, number) }
    // Only a plain hit can be read where it lies; for all else RAM is the nearer place.
    let isForRAM = wanted != key || !wantsWhatIsShared || service.part(of: worker).isHotOnDisk(service, wanted)
    let place = isForRAM || hasLoaded ? nil : service.part(of: worker).place(of: wanted, service)
    service.lookUpOnDisk(wanted, of: key, promotion: isForRAM ? .whole : .whereRoom, at: place) { [self] found in
      worker.post { [self] _ in heard(found, of: wanted, number) }
    }
  }

  private func heard(_ found: DiskFound, of wanted: [UInt8], _ number: UInt64) {
    guard number == diskQuestion else { return }
    diskQuestion += 1
    worker.cancel(alarm: diskAlarm)
    if case .loaded = found {
      if !reply.isOpen || wantsWhatIsShared && answerFromPages() { return }
      // Something has come between, or the lookup was that of a plainer request.
      hasLoaded = true
      return askDisk(wanted)
    }
    onDisk.append((wanted, found))
    if reply.isOpen { lookUp() }
  }

  /// Answers as if the body had been in the page cache when the request came.
  private func answerFromPages() -> Bool {
    let part = service.part(of: worker)
    part.key = key
    guard let exchange = reply.request, let answer = part.hitOnDisk(service, worker, exchange) else { return false }
    reply.send(answer)
    return true
  }

  /// A part of the response that is stored while the whole is not.
  var storedPart: CachedResponse? {
    for case (key, .part(let part)) in onDisk { return CachedResponse(part) }
    return service.find(CacheService.partKey(key), worker).map { CachedResponse($0) }
  }

  /// Sends what is stored from disk as the client takes it; what the disk loses meanwhile comes from elsewhere.
  func stream(_ head: [UInt8], _ added: [UInt8], _ stored: CachedResponse, _ range: Range<Int>?) {
    guard let disk = stored.disk, let rest = stored.rest else { preconditionFailure("a body in memory is streamed from disk") }
    let part = range ?? 0..<stored.bodyCount
    let sent = Fill.Head(
      status: range == nil ? stored.status : 206, text: head, terms: stored.terms, length: part.count, variance: .none, variant: [])
    DiskStreaming(reply, first: disk.first, rest: rest, range: part, behind: BodyPrefix()) { [self] streaming in
      if streaming.isWhole { return reply.finish() }
      // Its generation had to go, or a chunk is damaged. The length has been told, so that a client sees it where the rest cannot be had.
      resume(sent, behind: streaming.taken)
    }.begin(head + added)
  }
}
