// The reads and changes that were started on this node, from their start to their outcome, and the leader's filter for repetitions.
//
// A proposal names the term whose leader may append it, and that leader appends it at most once. If this node applies an entry of a later
// term without having seen the proposal, no log that can still win has it. Only then is it proposed again, so no change applies twice.

public struct StoreRequestID: Hashable, Sendable {
  let number: UInt64
}

public enum RequestOutcome: Equatable, Sendable {
  /// A change: a majority has synced it. A read: every change that was done before it began is in this node's storage.
  case done(index: UInt64)
  /// Nothing was changed. This node's storage now shows why, so the change can be computed again at once.
  case conflict(Change.Condition)
  /// Nothing was changed, and nothing will be.
  case refused(RefusalReason)
  /// The change may have been made, or may still be made.
  case unknown
}

public enum RefusalReason: Equatable, Sendable {
  /// This node has neither founded nor joined a cluster.
  case noCluster
  case noLeader
  /// A write to this node's disk has failed, or the store has stopped after an error.
  case nodeFailing
  /// So many voters are low on disk space that the others are no majority. Deletions are still taken.
  case lowOnSpace
  case tooLarge
  case quotaExceeded
}

struct PendingRequests {
  private struct Attempt {
    let proposal: Proposal
    /// The term whose leader may have appended the proposal, or 0.
    var term: UInt64 = 0
    var nextSendTime: Milliseconds = 0
  }

  private let session: UInt64
  private var lastNumber: UInt64 = 0
  /// The requests whose outcome has not been reported, oldest first.
  private var open: [(id: StoreRequestID, deadline: Milliseconds, isRead: Bool)] = []
  /// The proposals that this node has not applied yet, oldest first.
  private var attempts: [Attempt] = []
  /// Reads share one barrier. A read that begins after the barrier was made has to wait for the next one.
  private var barrier: (number: UInt64, reads: [StoreRequestID])?
  private var waitingReads: [StoreRequestID] = []

  init(session: UInt64) { self.session = session }

  /// No proposal with a lower number will be sent again.
  var floor: UInt64 { attempts.first?.proposal.number ?? lastNumber }

  /// For a request that has its outcome at once.
  mutating func nextID() -> StoreRequestID {
    lastNumber += 1
    return StoreRequestID(number: lastNumber)
  }

  /// - Parameter change: nil for a read.
  mutating func add(_ change: Change?, deadline: Milliseconds) -> StoreRequestID {
    let id: StoreRequestID = nextID()
    open.append((id, deadline, change == nil))
    if let change {
      attempts.append(Attempt(proposal: Proposal(session: session, number: id.number, change: change)))
    } else {
      waitingReads.append(id)
    }
    return id
  }

  /// The proposals to send to the leader of `term` now.
  mutating func dueProposals(term: UInt64, now: Milliseconds, settings: ReplicationSettings) -> [Proposal] {
    if barrier == nil && !waitingReads.isEmpty {
      let number: UInt64 = nextID().number
      (barrier, waitingReads) = ((number, waitingReads), [])
      attempts.append(Attempt(proposal: Proposal(session: session, number: number, change: nil)))
    }
    var due: [Proposal] = []
    for offset in attempts.indices where attempts[offset].term == 0 || attempts[offset].term == term && now >= attempts[offset].nextSendTime
    {
      let proposal: Proposal = attempts[offset].proposal
      // Allows for a link of 4 MiB/s.
      let transferTime: Milliseconds = Milliseconds((proposal.change?.byteCount ?? 0) >> 12)
      attempts[offset] = Attempt(proposal: proposal, term: term, nextSendTime: now + 2 * settings.heartbeatInterval + transferTime)
      due.append(proposal)
    }
    return due
  }

  /// Call this for every entry, in order.
  /// - Returns: the requests that the entry decides.
  mutating func applied(_ entry: LogEntry) -> [StoreRequestID] {
    guard !attempts.isEmpty else { return [] }
    for offset in attempts.indices where attempts[offset].term < entry.term { attempts[offset].term = 0 }
    guard case .proposal(let proposal) = entry.payload, proposal.session == session,
      let offset = attempts.firstIndex(where: { $0.proposal.number == proposal.number })
    else { return [] }
    attempts.remove(at: offset)
    guard let reads = barrier?.reads, barrier?.number == proposal.number else { return [StoreRequestID(number: proposal.number)] }
    barrier = nil
    return reads
  }

  /// A snapshot hides which entries it contains. Reads start again.
  /// - Returns: the changes whose outcome can no longer be learned.
  mutating func skippedEntries(upToTerm term: UInt64) -> [StoreRequestID] {
    dropBarrier()
    let hidden: (Attempt) -> Bool = { $0.term != 0 && $0.term <= term }
    defer { attempts.removeAll(where: hidden) }
    return attempts.filter(hidden).map { StoreRequestID(number: $0.proposal.number) }
  }

  /// - Returns: false if the request has already had its outcome.
  mutating func close(_ id: StoreRequestID) -> Bool {
    guard let offset = open.firstIndex(where: { $0.id == id }) else { return false }
    open.remove(at: offset)
    return true
  }

  /// Closes the requests whose deadline has passed.
  mutating func expire(now: Milliseconds, reason: RefusalReason) -> [(StoreRequestID, RequestOutcome)] {
    var expired: [(StoreRequestID, RequestOutcome)] = []
    while let (id, deadline, isRead) = open.first, deadline <= now {
      open.removeFirst()
      let attempt: Attempt? = attempts.firstIndex { $0.proposal.number == id.number }.map { attempts.remove(at: $0) }
      expired.append((id, isRead || attempt?.term == 0 ? .refused(reason) : .unknown))
      if barrier?.reads.contains(id) == true { dropBarrier() }
      waitingReads.removeAll { $0 == id }
    }
    return expired
  }

  private mutating func dropBarrier() {
    guard let (number, reads) = barrier else { return }
    attempts.removeAll { $0.proposal.number == number }
    (barrier, waitingReads) = (nil, reads + waitingReads)
  }
}

/// The proposals that this node has appended as the leader of one term.
struct ProposalFilter {
  private var term: UInt64 = 0
  private var sessions: [UInt64: (floor: UInt64, numbers: [UInt64])] = [:]

  /// True the first time that a proposal is offered in a term, unless its sender has given it up.
  mutating func admits(_ proposal: Proposal, term: UInt64, floor: UInt64) -> Bool {
    if term != self.term { (self.term, sessions) = (term, [:]) }
    let known: (floor: UInt64, numbers: [UInt64]) = sessions[proposal.session] ?? (0, [])
    guard proposal.number >= known.floor, !known.numbers.contains(proposal.number) else { return false }
    sessions[proposal.session] = (max(floor, known.floor), known.numbers.filter { $0 >= floor } + [proposal.number])
    return true
  }
}
