// One Raft server: libraft with its log, and the guards against the library's defects (docs/internals/decisions/0006-raft.md).
//
// It acts as if every write were synced at once. The caller must store `ballot` and the log's changes before it sends `outbox` or acts on
// `commitIndex`. To other nodes, this looks like a server with a synchronous disk.

final class RaftServer {
  /// What a leader knows about another server, beyond libraft's progress.
  private struct Follower {
    var lastResponse: Milliseconds?
    /// When this leader began to expect responses.
    let since: Milliseconds
    var announcedCommitIndex: UInt64 = 0
    var largeAppend: (firstIndex: UInt64, time: Milliseconds)?
  }

  let id: ReplicaID
  private let settings: ReplicationSettings
  private let library: RaftLibrary
  var log: RaftLog
  var outbox: [(to: ReplicaID, message: RaftMessage)] = []
  private(set) var commitIndex: UInt64
  /// The last committed configuration that libraft was notified of.
  private var reportedConfigurationIndex: UInt64
  private var lastAppend: (leader: ReplicaID, term: UInt64, time: Milliseconds)?
  /// Set while this node leads: the term, and an entry of that term.
  private var leadership: LogPosition?
  private var followers: [ReplicaID: Follower] = [:]
  private var handOver: (to: ReplicaID, deadline: Milliseconds)?

  init(id: ReplicaID, ballot: Ballot, log: RaftLog, settings: ReplicationSettings, seed: UInt64, now: Milliseconds) throws(RaftLibraryError)
  {
    (self.id, self.settings, self.log) = (id, settings, log)
    (commitIndex, reportedConfigurationIndex) = (log.snapshot.position.index, log.snapshot.configurationIndex)
    library = RaftLibrary(id: id, settings: settings, seed: seed)
    library.now = now
    // libraft lets a sole voter lead again in its old term. A new term ends the proposals that were sent to the previous process.
    let isSoleVoter: Bool = log.configuration.voters == [id]
    try absorb(library.start(ballot: isSoleVoter ? Ballot(term: ballot.term + 1, votedFor: id) : ballot, log: log))
  }

  /// Set this before each event. It never goes back.
  var now: Milliseconds {
    get { library.now }
    set { library.now = max(library.now, newValue) }
  }

  var ballot: Ballot { library.ballot }
  var term: UInt64 { library.ballot.term }
  var isLeader: Bool { library.isLeader }
  /// When `tick` has work.
  var deadline: Milliseconds { library.deadline }

  /// The leader of the current term, if it was heard within the election timeout.
  var leader: ReplicaID? {
    if isLeader { return id }
    guard let lastAppend, lastAppend.term == term, now < lastAppend.time + settings.electionTimeout else { return nil }
    return lastAppend.leader
  }

  func tick() throws(RaftLibraryError) {
    if let handOver, now >= handOver.deadline { self.handOver = nil }
    if now >= deadline { try absorb(library.timeout()) }
  }

  // MARK: leading

  var takesEntries: Bool { isLeader && handOver == nil && !library.isTransferring }

  var canReconfigure: Bool {
    guard takesEntries, !library.hasUncommittedConfiguration else { return false }
    // Defect 1: otherwise an uncommitted configuration of an earlier leader may form a second majority.
    return log.position(at: commitIndex)?.term == term || !settings.uses(.commitBeforeReconfiguring)
  }

  func matchIndex(of server: ReplicaID) -> UInt64 { library.matchIndex(of: server) }

  /// The time since a server responded to this leader, or since it could first have responded.
  func silence(of server: ReplicaID) -> Milliseconds { followers[server].map { now - ($0.lastResponse ?? $0.since) } ?? 0 }

  func isResponsive(_ server: ReplicaID) -> Bool {
    server == id || followers[server]?.lastResponse != nil && silence(of: server) < settings.electionTimeout / 2
  }

  /// - Precondition: `takesEntries`.
  func append(_ proposal: Proposal) throws(RaftLibraryError) { try submit(.proposal(proposal)) }

  /// - Parameter next: differs from the current configuration in one server, which is not this one.
  /// - Returns: false if the change has to wait.
  func reconfigure(to next: RaftConfiguration) throws(RaftLibraryError) -> Bool {
    guard canReconfigure, let leadership else { return false }
    // Defect 2: a standby can vote only if its own configuration lists it. An entry of this term shows that no stale one overrides that.
    let (voters, needed): ([ReplicaID], UInt64) = (log.configuration.voters, max(log.configurationIndex, leadership.index))
    guard next.voters.allSatisfy({ voters.contains($0) || matchIndex(of: $0) >= needed }) else { return false }
    try submit(.configuration(next))
    return true
  }

  /// Takes no more entries, and makes another voter the leader as soon as it has the whole log. Gives up after an election timeout.
  func handOver(to voter: ReplicaID) throws(RaftLibraryError) {
    guard takesEntries, voter != id, log.configuration.voters.contains(voter) else { return }
    handOver = (voter, now + settings.electionTimeout)
    try lead()
  }

  private func submit(_ payload: LogEntry.Payload) throws(RaftLibraryError) {
    let entry: LogEntry = LogEntry(term: term, payload: payload)
    try absorb(library.submit(entry), offered: [entry])
  }

  /// The leader's duties after each event.
  private func lead() throws(RaftLibraryError) {
    guard isLeader else {
      if leadership != nil { (leadership, followers, handOver) = (nil, [:], nil) }
      return
    }
    if leadership?.term != term {
      let needsEntry: Bool = log.position(at: log.lastIndex)?.term != term && settings.uses(.commitBeforeReconfiguring)
      (leadership, followers) = (LogPosition(index: log.lastIndex + (needsEntry ? 1 : 0), term: term), [:])
      if needsEntry { try submit(.empty) }
    }
    let configuration: RaftConfiguration = log.configuration
    if followers.count >= configuration.servers.count { followers = followers.filter { configuration.contains($0.key) } }
    for server in configuration.servers where server.id != id {
      if followers[server.id] == nil { followers[server.id] = Follower(since: now) }
      announceCommit(to: server.id)
    }
    // libraft would send its order too early, to a voter that then ignores it.
    if let voter = handOver?.to, matchIndex(of: voter) == log.lastIndex {
      handOver = nil
      try absorb(library.transfer(to: voter))
    }
  }

  /// libraft would wait for the next heartbeat, which would delay every request through a follower.
  private func announceCommit(to server: ReplicaID) {
    let index: UInt64 = min(commitIndex, matchIndex(of: server))
    guard index > followers[server]?.announcedCommitIndex ?? 0, let previous = log.position(at: index) else { return }
    followers[server]?.announcedCommitIndex = index
    outbox.append((server, RaftMessage(term: term, body: .append(previous: previous, commitIndex: commitIndex, entries: []))))
  }

  /// Adds the entries to an append. libraft limits their number but not their size, so they may take several messages.
  private func sendEntries(to server: ReplicaID, after start: LogPosition, count: Int, term: UInt64) {
    var rest: ArraySlice<LogEntry> = count == 0 ? [] : log.entries[Int(start.index + 1 - log.firstIndex)...].prefix(count)
    // libraft repeats unconfirmed entries with every heartbeat, which would flood a slow link or the queue to a dead node.
    if silence(of: server) >= settings.electionTimeout { rest = [] }
    if count > 0, rest.reduce(0, { $0 + $1.byteCount }) > settings.messageBytes {
      if let large = followers[server]?.largeAppend, large.firstIndex == start.index + 1, now < large.time + settings.electionTimeout {
        rest = []
      } else {
        followers[server]?.largeAppend = (start.index + 1, now)
      }
    }
    var previous: LogPosition = start
    repeat {
      var (entries, bytes): ([LogEntry], Int) = ([], 0)
      while let entry = rest.first, entries.isEmpty || bytes + entry.byteCount <= settings.messageBytes {
        entries.append(rest.removeFirst())
        bytes += entry.byteCount
      }
      outbox.append((server, RaftMessage(term: term, body: .append(previous: previous, commitIndex: commitIndex, entries: entries))))
      previous = LogPosition(index: previous.index + UInt64(entries.count), term: entries.last?.term ?? previous.term)
    } while !rest.isEmpty
  }

  // MARK: receiving

  /// Whether a snapshot offer calls for a download. `receive` handles all other offers.
  func needsSnapshot(at position: LogPosition) -> Bool { position.index > commitIndex && log.position(at: position.index) != position }

  func receive(_ received: RaftMessage, from sender: ReplicaID) throws(RaftLibraryError) {
    var message: RaftMessage = received
    switch message.body {
    case .append(let previous, let commitIndex, let entries):
      return try receiveEntries(entries[...], after: previous, leaderCommit: commitIndex, from: sender, term: message.term)
    case .snapshotOffer(let position):
      if !needsSnapshot(at: position) { try receiveEntries([], after: position, leaderCommit: 0, from: sender, term: message.term) }
      return
    case .appendResult(let rejectedIndex, let lastIndex):
      guard isLeader, message.term == term else { break }
      followers[sender]?.lastResponse = now
      guard rejectedIndex > 0, settings.uses(.ignoreStaleRejections) else { break }
      // Defect 7: a late rejection would move the next index below the match index, and no more entries would be sent.
      let match: UInt64 = matchIndex(of: sender)
      if rejectedIndex <= match { return }
      message.body = .appendResult(rejectedIndex: rejectedIndex, lastIndex: max(lastIndex, match))
    case .voteRequest(let last, let isPreVote, let isForced):
      guard settings.uses(.standbyVotes) else { break }
      // Defect 2: a standby never forgets its leader, and does not know that a lost entry made it a voter.
      message.body = .voteRequest(last: last, isPreVote: isPreVote, isForced: isForced || leader == nil)
      return try absorb(library.receiveAsVoter(message, from: sender))
    case .voteResult:
      // In any other role, libraft would read a candidate's field from a union that holds something else.
      guard library.isCandidate else { return }
    case .timeoutNow: break
    }
    try absorb(library.receive(message, from: sender))
  }

  private func receiveEntries(
    _ entries: ArraySlice<LogEntry>, after: LogPosition, leaderCommit: UInt64, from: ReplicaID, term: UInt64
  )
    throws(RaftLibraryError)
  {
    guard term >= self.term else {
      // libraft's own response has an uninitialized last index, which the sender could take for a confirmation in a later term.
      outbox.append((from, RaftMessage(term: self.term, body: .appendResult(rejectedIndex: 0, lastIndex: 0))))
      return
    }
    guard term > self.term || !isLeader else { return }
    lastAppend = (from, term, now)
    var (previous, rest): (LogPosition, ArraySlice<LogEntry>) = (after, entries)
    // Defect 5: libraft cannot match entries that it has compacted. Committed entries match those of every later leader.
    if previous.index < commitIndex, settings.uses(.skipCommittedEntries), let committed = log.position(at: commitIndex) {
      (previous, rest) = (committed, rest.dropFirst(Int(commitIndex - previous.index)))
    }
    // Defect 3: each configuration starts a batch. The batch before it, even if empty, commits the configuration before that.
    var skipped: Int = 0
    while true {
      let end: Int? = settings.uses(.splitBatches) ? rest.dropFirst(skipped).firstIndex { $0.configuration != nil } : nil
      let batch: [LogEntry] = Array(rest[..<(end ?? rest.endIndex)])
      let matches: Bool = previous.index == 0 || log.position(at: previous.index) == previous
      let message: RaftMessage = RaftMessage(term: term, body: .append(previous: previous, commitIndex: leaderCommit, entries: batch))
      try absorb(library.receive(message, from: from), offered: batch)
      guard let end, matches else { return }
      previous = LogPosition(index: previous.index + UInt64(batch.count), term: batch.last?.term ?? previous.term)
      (rest, skipped) = (rest[end...], 1)
    }
  }

  // MARK: snapshots

  /// Replaces the log by a snapshot from the leader of the current term.
  /// - Returns: false if the log has got that far in the meantime.
  func install(_ snapshot: SnapshotMetadata, from leader: ReplicaID) throws(RaftLibraryError) -> Bool {
    guard !isLeader, needsSnapshot(at: snapshot.position) else { return false }
    let update: RaftLibrary.Update = try library.install(snapshot, from: leader, term: term)
    if update.installsSnapshot { (log, reportedConfigurationIndex) = (RaftLog(snapshot: snapshot), snapshot.configurationIndex) }
    try absorb(update)
    return update.installsSnapshot
  }

  /// Drops old entries once the log has grown to `factor` times the trail. All committed entries must have been applied.
  /// - Parameter excessMax: it also does so when the log has this many entries more than the trail.
  func compact(beyond factor: Int, excessMax: Int = .max) throws(RaftLibraryError) {
    let entriesMax: Int = settings.trailEntries + min((factor - 1) * settings.trailEntries, excessMax)
    guard commitIndex > log.snapshot.position.index,
      log.entries.count > entriesMax || log.byteCount > factor * settings.trailBytes
    else { return }
    var (first, bytes): (UInt64, Int) = (commitIndex + 1, 0)
    while first > log.firstIndex, commitIndex + 1 - first < settings.trailEntries, bytes + log[first - 1].byteCount <= settings.trailBytes {
      first -= 1
      bytes += log[first].byteCount
    }
    guard first > log.firstIndex else { return }
    let snapshot: SnapshotMetadata = log.metadata(at: commitIndex)
    log.compact(to: snapshot, keepingFrom: first)
    try absorb(library.snapshotTaken(snapshot, trailing: Int(commitIndex + 1 - first)))
  }

  // MARK: updates

  /// - Parameter offered: the entries of the event. The library takes the last ones, or adds an empty entry when it wins an election.
  private func absorb(_ update: RaftLibrary.Update, offered: [LogEntry] = []) throws(RaftLibraryError) {
    if let (index, count) = update.written {
      log.write(offered.isEmpty ? [LogEntry(term: term, payload: .empty)] : Array(offered.suffix(count)), at: index)
    }
    commitIndex = max(commitIndex, library.commitIndex)
    for (server, message, entryCount) in update.messages {
      switch message.body {
      case .append(let previous, _, _): sendEntries(to: server, after: previous, count: entryCount, term: message.term)
      case .voteResult(isGranted: false, isPreVote: true) where settings.uses(.reportTermInPreVote):
        // Defect 6: libraft echoes the candidate's term, so a candidate with the best log and an old term would ask for ever.
        outbox.append((server, RaftMessage(term: max(message.term, term), body: message.body)))
      default: outbox.append((server, message))
      }
    }
    if update.written != nil { return try absorb(library.entriesPersisted(upTo: log.lastIndex)) }
    if log.configurationIndex > reportedConfigurationIndex && log.configurationIndex <= commitIndex {
      reportedConfigurationIndex = log.configurationIndex
      return try absorb(library.configurationCommitted(log.configuration, index: log.configurationIndex))
    }
    try lead()
  }
}
