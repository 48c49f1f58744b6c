// Raft servers whose every message and timeout a test decides.
@testable import Records

final class ScriptedServers {
  typealias Envelope = (from: ReplicaID, to: ReplicaID, message: RaftMessage)

  var settings: ReplicationSettings = ReplicationSettings()
  private var servers: [ReplicaID: RaftServer] = [:]
  private var now: Milliseconds = 0
  private var proposals: UInt64 = 0

  /// All servers begin with the same configuration in their logs.
  init(voters: [ReplicaID], standbys: [ReplicaID] = [], without safeguard: Safeguard? = nil) throws {
    settings.disabledSafeguards = safeguard.map { [$0] } ?? []
    let first: LogEntry = LogEntry(term: 1, payload: .configuration(RaftConfiguration(voters: voters, standbys: standbys)))
    for id in voters + standbys { try start(id, ballot: Ballot(term: 1), log: RaftLog(entries: [first])) }
  }

  subscript(id: ReplicaID) -> RaftServer { servers[id]! }

  var ids: [ReplicaID] { servers.keys.sorted() }
  var leaders: [ReplicaID] { ids.filter { self[$0].isLeader } }

  /// By default with what the server has stored.
  func start(_ id: ReplicaID, ballot: Ballot? = nil, log: RaftLog? = nil) throws {
    servers[id] = try RaftServer(
      id: id, ballot: ballot ?? self[id].ballot, log: log ?? self[id].log, settings: settings, seed: id, now: now)
  }

  /// Moves the clock without letting any timer fire.
  func wait(_ duration: Milliseconds) {
    now += duration
    for server in servers.values { server.now = now }
  }

  /// Delivers messages within a group until there are none, and loses all others.
  /// - Returns: the messages that were not delivered.
  @discardableResult
  func exchange(among group: [ReplicaID], except isWithheld: (Envelope) -> Bool = { _ in false }) throws -> [Envelope] {
    var withheld: [Envelope] = []
    // Bounded, because some defects make two servers answer each other for ever.
    for _ in 0..<40 {
      let envelopes: [Envelope] = ids.flatMap { id in self[id].outbox.map { (id, $0.to, $0.message) } }
      if envelopes.isEmpty { break }
      for id in ids { self[id].outbox = [] }
      for envelope in envelopes {
        guard group.contains(envelope.from), group.contains(envelope.to), !isWithheld(envelope) else {
          withheld.append(envelope)
          continue
        }
        try self[envelope.to].receive(envelope.message, from: envelope.from)
      }
    }
    return withheld
  }

  /// Lets time pass for a connected group, with the timers of all its members.
  func run(_ group: [ReplicaID], for duration: Milliseconds) throws {
    for _ in 0..<duration / settings.heartbeatInterval {
      wait(settings.heartbeatInterval)
      for id in group { try self[id].tick() }
      try exchange(among: group)
    }
  }

  /// Lets only the timer of one server fire, until it leads or has tried three times.
  func campaign(_ id: ReplicaID, among group: [ReplicaID], except isWithheld: (Envelope) -> Bool = { _ in false }) throws {
    for _ in 0..<3 where !self[id].isLeader {
      wait(2 * settings.electionTimeout)
      try self[id].tick()
      try exchange(among: group, except: isWithheld)
    }
  }

  /// Lets the timers of an isolated leader fire until it gives up.
  func depose(_ id: ReplicaID) throws { try run([id], for: 3 * settings.electionTimeout) }

  /// - Returns: the index of the new entry.
  @discardableResult
  func propose(on leader: ReplicaID) throws -> UInt64 {
    proposals += 1
    try self[leader].append(Proposal(session: leader, number: proposals, change: nil))
    return self[leader].log.lastIndex
  }
}

extension RaftMessage {
  var isAppend: Bool { if case .append = body { true } else { false } }
}
