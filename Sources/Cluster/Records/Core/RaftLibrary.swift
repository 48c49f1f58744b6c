// libraft's `raft_step` in Swift values. This is the only file that touches C memory. `RaftServer` guards against the library's defects.
//
// SAFETY: `state` lives from `init` to `deinit`, on one thread at a time. Updates point into it and are copied before the next step.
// SAFETY: in release 0.22.1 the library frees every configuration that an event passes in. It frees the `batch` of received entries
// unless it returns them in the update, and never that of submitted ones. It reads the content of configuration entries only.
import CRaft

/// An error from `raft_step`. The library's state is undefined afterwards.
struct RaftLibraryError: Error, Equatable {
  let message: String
}

/// What Raft must remember across restarts besides the log.
struct Ballot: Equatable {
  var term: UInt64 = 0
  /// 0 if this node has not voted in `term`.
  var votedFor: ReplicaID = 0
}

final class RaftLibrary {
  struct Update {
    /// The log ends with this many new entries, from this index on.
    var written: (index: UInt64, count: Int)?
    var installsSnapshot: Bool = false
    /// An append lacks its entries; the caller adds `entryCount` of them.
    var messages: [(to: ReplicaID, message: RaftMessage, entryCount: Int)] = []
  }

  private let state: UnsafeMutablePointer<raft> = .allocate(capacity: 1)
  /// The library wants an address for each message. Tidegate addresses nodes by ID.
  private let address: UnsafeMutablePointer<CChar> = .allocate(capacity: 1)
  /// The time of the next events.
  var now: Milliseconds = 0

  init(id: ReplicaID, settings: ReplicationSettings, seed: UInt64) {
    state.initialize(to: raft())
    address.initialize(to: 0)
    precondition(raft_init(state, nil, nil, id, address) == 0, "out of memory")
    raft_seed(state, UInt32(truncatingIfNeeded: seed))
    raft_set_election_timeout(state, UInt32(settings.electionTimeout))
    raft_set_heartbeat_timeout(state, UInt32(settings.heartbeatInterval))
    // An offer may be lost, and repeating it does not disturb a download. By default a follower would wait 30 s for the next one.
    raft_set_install_snapshot_timeout(state, UInt32(settings.electionTimeout))
    raft_set_pre_vote(state, true)
    // Every event reports a capacity of 0, so any other threshold makes all disks look full.
    raft_set_capacity_threshold(state, settings.uses(.noCapacityThreshold) ? 0 : 1)
  }

  deinit {
    raft_close(state, nil)
    state.deallocate()
    address.deallocate()
  }

  var ballot: Ballot { Ballot(term: raft_current_term(state), votedFor: raft_voted_for(state)) }
  var commitIndex: UInt64 { raft_commit_index(state) }
  var deadline: Milliseconds { raft_timeout(state) }
  var isLeader: Bool { state.pointee.state == RAFT_LEADER.rawValue }
  var isCandidate: Bool { state.pointee.state == RAFT_CANDIDATE.rawValue }
  var isTransferring: Bool { raft_transferee(state) != 0 }
  var hasUncommittedConfiguration: Bool { state.pointee.configuration_uncommitted_index != 0 }

  /// The last entry that a server is known to have. 0 unless this node leads.
  func matchIndex(of id: ReplicaID) -> UInt64 {
    var index: raft_index = 0
    return raft_match_index(state, id, &index) == 0 ? index : 0
  }

  // MARK: events

  func start(ballot: Ballot, log: RaftLog) -> Update {
    let metadata: UnsafeMutablePointer<raft_snapshot_metadata> = .allocate(capacity: 1)
    defer { metadata.deallocate() }
    var event: raft_event = raft_event()
    (event.start.term, event.start.voted_for, event.start.start_index) = (ballot.term, ballot.votedFor, log.firstIndex)
    if log.snapshot.position.index > 0 {
      metadata.initialize(to: RaftLibrary.allocate(log.snapshot))
      event.start.metadata = metadata
    }
    let entries: Entries = Entries(log.entries)
    (event.start.entries, event.start.n_entries) = (entries.array, entries.count)
    // A start fails only for lack of memory, and then frees the entries itself.
    guard let update = try? step(RAFT_START, &event) else { preconditionFailure("out of memory") }
    entries.free(includingBatch: true)
    return update
  }

  func timeout() throws(RaftLibraryError) -> Update {
    var event: raft_event = raft_event()
    return try step(RAFT_TIMEOUT, &event)
  }

  func submit(_ entry: LogEntry) throws(RaftLibraryError) -> Update {
    let entries: Entries = Entries([entry])
    var isReturned: Bool = false
    defer { entries.free(includingBatch: !isReturned) }
    var event: raft_event = raft_event()
    (event.submit.entries, event.submit.n) = (entries.array, entries.count)
    let update: Update = try step(RAFT_SUBMIT, &event)
    isReturned = true
    return update
  }

  func entriesPersisted(upTo index: UInt64) throws(RaftLibraryError) -> Update {
    var event: raft_event = raft_event()
    event.persisted_entries.index = index
    return try step(RAFT_PERSISTED_ENTRIES, &event)
  }

  func configurationCommitted(_ configuration: RaftConfiguration, index: UInt64) throws(RaftLibraryError) -> Update {
    var event: raft_event = raft_event()
    (event.configuration.index, event.configuration.conf) = (index, RaftLibrary.allocate(configuration))
    return try step(RAFT_CONFIGURATION, &event)
  }

  func snapshotTaken(_ metadata: SnapshotMetadata, trailing: Int) throws(RaftLibraryError) -> Update {
    var event: raft_event = raft_event()
    (event.snapshot.metadata, event.snapshot.trailing) = (RaftLibrary.allocate(metadata), UInt32(trailing))
    return try step(RAFT_SNAPSHOT, &event)
  }

  func transfer(to id: ReplicaID) throws(RaftLibraryError) -> Update {
    var event: raft_event = raft_event()
    event.transfer.server_id = id
    return try step(RAFT_TRANSFER, &event)
  }

  /// Receives a snapshot and, if the library wants it, reports it as persisted.
  func install(_ metadata: SnapshotMetadata, from leader: ReplicaID, term: UInt64) throws(RaftLibraryError) -> Update {
    let allocated: raft_snapshot_metadata = RaftLibrary.allocate(metadata)
    var message: raft_message = raft_message()
    message.install_snapshot = raft_install_snapshot(
      version: 0, term: term, last_index: allocated.index, last_term: allocated.term, conf: allocated.configuration,
      conf_index: allocated.configuration_index, data: raft_buffer())
    let received: Update = try receive(RAFT_INSTALL_SNAPSHOT, &message, from: leader)
    guard received.installsSnapshot else { return received }
    // The update has returned the configuration, so it is passed in once more.
    var event: raft_event = raft_event()
    (event.persisted_snapshot.metadata, event.persisted_snapshot.last) = (allocated, true)
    var update: Update = try step(RAFT_PERSISTED_SNAPSHOT, &event)
    update.installsSnapshot = true
    return update
  }

  /// A snapshot offer is not for the library and has no effect.
  func receive(_ received: RaftMessage, from sender: ReplicaID) throws(RaftLibraryError) -> Update {
    var message: raft_message = raft_message()
    let term: UInt64 = received.term
    switch received.body {
    case .append(let previous, let commitIndex, let list):
      let entries: Entries = Entries(list)
      defer { entries.free(includingBatch: false) }
      message.append_entries = raft_append_entries(
        version: 0, term: term, prev_log_index: previous.index, prev_log_term: previous.term, leader_commit: commitIndex,
        entries: entries.array, n_entries: entries.count)
      return try receive(RAFT_APPEND_ENTRIES, &message, from: sender)
    case .appendResult(let rejectedIndex, let lastIndex):
      // Feature 1 declares that the result reports a capacity.
      message.append_entries_result = raft_append_entries_result(
        version: 2, term: term, rejected: rejectedIndex, last_log_index: lastIndex, features: 1, capacity: 0)
      return try receive(RAFT_APPEND_ENTRIES_RESULT, &message, from: sender)
    case .voteRequest(let last, let isPreVote, let isForced):
      message.request_vote = raft_request_vote(
        version: 2, term: term, candidate_id: sender, last_log_index: last.index, last_log_term: last.term, disrupt_leader: isForced,
        pre_vote: isPreVote)
      return try receive(RAFT_REQUEST_VOTE, &message, from: sender)
    case .voteResult(let isGranted, let isPreVote):
      message.request_vote_result = raft_request_vote_result(
        version: 2, term: term, vote_granted: isGranted, pre_vote: isPreVote, features: 1, capacity: 0)
      return try receive(RAFT_REQUEST_VOTE_RESULT, &message, from: sender)
    case .timeoutNow(let last):
      message.timeout_now = raft_timeout_now(version: 0, term: term, last_log_index: last.index, last_log_term: last.term)
      return try receive(RAFT_TIMEOUT_NOW, &message, from: sender)
    case .snapshotOffer: return Update()
    }
  }

  /// Receives a vote request as if this node were a voter. Such a request never replaces the configuration.
  func receiveAsVoter(_ request: RaftMessage, from sender: ReplicaID) throws(RaftLibraryError) -> Update {
    let configuration: raft_configuration = state.pointee.configuration
    guard let own = (0..<Int(configuration.n)).first(where: { configuration.servers[$0].id == state.pointee.id }) else {
      return try receive(request, from: sender)
    }
    let role: Int32 = configuration.servers[own].role
    configuration.servers[own].role = Int32(RAFT_VOTER)
    defer { configuration.servers[own].role = role }
    return try receive(request, from: sender)
  }

  // MARK: conversion

  private func receive(
    _ type: raft_message_type, _ message: UnsafeMutablePointer<raft_message>, from sender: ReplicaID
  )
    throws(RaftLibraryError) -> Update
  {
    (message.pointee.type, message.pointee.server_id, message.pointee.server_address) = (type, sender, UnsafePointer(address))
    var event: raft_event = raft_event()
    event.receive.message = message
    return try step(RAFT_RECEIVE, &event)
  }

  private func step(_ type: raft_event_type, _ event: inout raft_event) throws(RaftLibraryError) -> Update {
    (event.type, event.time) = (type, now)
    var raw: raft_update = raft_update()
    let code: Int32 = raft_step(state, &event, &raw)
    guard code == 0 else { throw RaftLibraryError(message: "\(String(cString: raft_strerror(code))) (libraft event \(type.rawValue))") }
    var update: Update = Update(installsSnapshot: raw.flags & UInt32(RAFT_UPDATE_SNAPSHOT) != 0)
    if raw.flags & UInt32(RAFT_UPDATE_ENTRIES) != 0 {
      update.written = (raw.entries.index, Int(raw.entries.n))
      raft_free(raw.entries.batch.pointee.batch)
    }
    while update.messages.count < raw.messages.n {
      let message: raft_message = raw.messages.batch[update.messages.count]
      let entryCount: Int = message.type == RAFT_APPEND_ENTRIES ? Int(message.append_entries.n_entries) : 0
      update.messages.append((message.server_id, RaftLibrary.convert(message), entryCount))
    }
    return update
  }

  private static func convert(_ message: raft_message) -> RaftMessage {
    switch message.type {
    case RAFT_APPEND_ENTRIES:
      let append: raft_append_entries = message.append_entries
      let previous: LogPosition = LogPosition(index: append.prev_log_index, term: append.prev_log_term)
      return RaftMessage(term: append.term, body: .append(previous: previous, commitIndex: append.leader_commit, entries: []))
    case RAFT_APPEND_ENTRIES_RESULT:
      let result: raft_append_entries_result = message.append_entries_result
      return RaftMessage(term: result.term, body: .appendResult(rejectedIndex: result.rejected, lastIndex: result.last_log_index))
    case RAFT_REQUEST_VOTE:
      let request: raft_request_vote = message.request_vote
      let last: LogPosition = LogPosition(index: request.last_log_index, term: request.last_log_term)
      return RaftMessage(term: request.term, body: .voteRequest(last: last, isPreVote: request.pre_vote, isForced: request.disrupt_leader))
    case RAFT_REQUEST_VOTE_RESULT:
      let result: raft_request_vote_result = message.request_vote_result
      return RaftMessage(term: result.term, body: .voteResult(isGranted: result.vote_granted, isPreVote: result.pre_vote))
    case RAFT_INSTALL_SNAPSHOT:
      let offer: raft_install_snapshot = message.install_snapshot
      return RaftMessage(term: offer.term, body: .snapshotOffer(LogPosition(index: offer.last_index, term: offer.last_term)))
    case RAFT_TIMEOUT_NOW:
      let order: raft_timeout_now = message.timeout_now
      return RaftMessage(term: order.term, body: .timeoutNow(last: LogPosition(index: order.last_log_index, term: order.last_log_term)))
    default: preconditionFailure("libraft 0.22.1 has no message of type \(message.type.rawValue)")
    }
  }

  private static func allocate(_ configuration: RaftConfiguration) -> raft_configuration {
    var result: raft_configuration = raft_configuration()
    for server in configuration.servers {
      let role: Int32 = Int32(server.isVoter ? RAFT_VOTER : RAFT_STANDBY)
      precondition(raft_configuration_add(&result, server.id, String(server.id), role) == 0, "out of memory")
    }
    return result
  }

  private static func allocate(_ metadata: SnapshotMetadata) -> raft_snapshot_metadata {
    raft_snapshot_metadata(
      index: metadata.position.index, term: metadata.position.term, configuration: allocate(metadata.configuration),
      configuration_index: metadata.configurationIndex)
  }

  /// Entries as the library sees them. Only configurations have content, and the batch is one byte that the library can free.
  private struct Entries {
    let array: UnsafeMutablePointer<raft_entry>?
    let count: UInt32
    private let batch: UnsafeMutableRawPointer?

    init(_ entries: [LogEntry]) {
      count = UInt32(entries.count)
      batch = entries.isEmpty ? nil : raft_malloc(1)
      array = entries.isEmpty ? nil : raft_calloc(entries.count, MemoryLayout<raft_entry>.stride).assumingMemoryBound(to: raft_entry.self)
      for (offset, entry) in entries.enumerated() {
        var converted: raft_entry = raft_entry(term: entry.term, type: RAFT_COMMAND, buf: raft_buffer(), batch: batch)
        if var configuration = entry.configuration.map(RaftLibrary.allocate) {
          converted.type = RAFT_CHANGE
          precondition(raft_configuration_encode(&configuration, &converted.buf) == 0, "out of memory")
          raft_configuration_close(&configuration)
        }
        array?[offset] = converted
      }
    }

    func free(includingBatch: Bool) {
      guard let array else { return }
      for offset in 0..<Int(count) { raft_free(array[offset].buf.base) }
      raft_free(array)
      if includingBatch { raft_free(batch) }
    }
  }
}
