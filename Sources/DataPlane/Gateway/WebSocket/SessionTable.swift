// The WebSocket connections and groups of one worker, and the commands on them.
import APIModel
import Proxy
import Runtime

/// What the connections of a stage share. They keep it across reloads, so that its limits are those of their handshake.
final class SessionStage: Sendable {
  let key: StageKey
  let settings: WebSocketSettings
  let meter: TrafficMeter
  /// Connections outlive the routes that accepted them.
  private let claim: MeterClaim?

  init(key: StageKey, settings: WebSocketSettings, claim: MeterClaim?) {
    self.key = key
    self.settings = settings
    self.claim = claim
    meter = claim?.meter ?? .discard
  }

  /// `MessageCount` includes messages to clients.
  func countSent(_ count: Int, on worker: Worker) { worker.cells.add(meter.requests, UInt64(count)) }
}

/// SAFETY: (@unchecked Sendable) other threads only post to `worker`; everything else runs on that worker's thread.
final class SessionTable: @unchecked Sendable {
  private struct GroupKey: Hashable {
    let stage: StageKey
    let name: String
  }

  private struct Group {
    var members: [ConnectionID: WebSocketSession] = [:] { didSet { ordered = [] } }
    /// The members by age, or empty after a change. The kernel's sockets lie in about this order, which makes sending faster.
    var ordered: [WebSocketSession] = []
  }

  static let groupsPerConnectionMax: Int = 128
  private static let tickNanoseconds: UInt64 = 1_000_000_000

  let worker: Worker
  unowned let hub: WebSocketHub
  private(set) lazy var backup: SessionBackup = SessionBackup(table: self)
  private(set) lazy var disconnects: DisconnectQueue = DisconnectQueue(table: self)
  private(set) lazy var deflate: MessageDeflate = MessageDeflate()
  private var stages: [StageKey: [ConnectionID: WebSocketSession]] = [:]
  private var groups: [GroupKey: Group] = [:]
  private var deliveries: RecentDeliveries = RecentDeliveries()
  private var isTicking: Bool = false
  private(set) var count: Int = 0

  init(_ worker: Worker, hub: WebSocketHub) { (self.worker, self.hub) = (worker, hub) }

  func add(_ session: WebSocketSession) {
    stages[session.stage.key, default: [:]][session.record.id] = session
    count += 1
    worker.cells.add(hub.metrics.opened)
    guard !isTicking else { return }
    isTicking = true
    worker.after(SessionTable.tickNanoseconds) { [self] in tick() }
  }

  func remove(_ session: WebSocketSession) {
    let key: StageKey = session.stage.key
    guard stages[key]?.removeValue(forKey: session.record.id) != nil else { return }
    if stages[key]?.isEmpty == true { stages[key] = nil }
    count -= 1
    worker.cells.add(hub.metrics.closed)
    for group in session.groups { leave(group, session) }
  }

  /// Runs every second while there are connections, or records of them.
  private func tick() {
    if let application = InnerRequest(on: worker).application as? GatewayApplication {
      for (key, sessions) in stages where application.webSocketStage(key) == nil {
        for session in sessions.values { session.close(.goingAway, "Going away") }
      }
    }
    backup.heartbeat()
    isTicking = count > 0 || !backup.isEmpty
    if isTicking { worker.after(SessionTable.tickNanoseconds) { [self] in tick() } }
  }

  func closeAll(withinNanoseconds: UInt64, done: @escaping () -> Void) {
    for sessions in stages.values { for session in sessions.values { session.drain(withinNanoseconds: withinNanoseconds) } }
    func check() { if count == 0 && disconnects.isIdle { done() } else { worker.after(SessionTable.tickNanoseconds / 50, check) } }
    check()
  }

  /// Closes connections whose `$disconnect` a peer has sent already.
  func evict(_ ids: [ConnectionID]) {
    for key in Array(stages.keys) { for id in ids { stages[key]?[id]?.close(.goingAway, "Going away") } }
  }

  // MARK: Commands

  func execute(_ command: ConnectionCommand) -> CommandResult {
    if command.action.isClusterWide {
      let key = GroupKey(stage: command.stage, name: command.group)
      if command.action == .broadcast { return deliver(command, to: recipients(key)) }
      return list((command.group.isEmpty ? stages[command.stage] : groups[key]?.members) ?? [:], command)
    }
    guard let id = command.connection, let session = stages[command.stage]?[id] else { return CommandResult(status: .gone) }
    switch command.action {
    case .post: return CommandResult(status: deliver(command, to: CollectionOfOne(session)).count == 1 ? .done : .gone)
    case .describe: return CommandResult(connections: [session.summary])
    case .close: session.close(.normal, "Connection Closed Normally")
    case .join where !session.groups.contains(command.group):
      guard session.groups.count < SessionTable.groupsPerConnectionMax else { return CommandResult(status: .tooManyGroups) }
      session.groups.append(command.group)
      groups[GroupKey(stage: command.stage, name: command.group), default: Group()].members[id] = session
    case .leave: leave(command.group, session)
    case .join, .broadcast, .list: break
    }
    return CommandResult()
  }

  private func recipients(_ key: GroupKey) -> [WebSocketSession] {
    if groups[key]?.ordered.isEmpty == true {
      let ages: [(created: UInt64, session: WebSocketSession)] = groups[key]?.members.values.map { ($0.created, $0) } ?? []
      groups[key]?.ordered = ages.sorted { $0.created < $1.created }.map(\.session)
    }
    return groups[key]?.ordered ?? []
  }

  private func leave(_ group: String, _ session: WebSocketSession) {
    let key = GroupKey(stage: session.stage.key, name: group)
    session.groups.removeAll { $0 == group }
    groups[key]?.members[session.record.id] = nil
    if groups[key]?.members.isEmpty == true { groups[key] = nil }
  }

  private func deliver(_ command: ConnectionCommand, to sessions: some Collection<WebSocketSession>) -> CommandResult {
    guard let stage = sessions.first?.stage else { return CommandResult() }
    if let earlier = deliveries[command.retryKey] { return CommandResult(count: earlier) }
    var frames = OutboundFrames(command.message)
    var count: Int = 0
    for session in sessions where session.deliver(&frames) { count += 1 }
    deliveries.record(command.retryKey, count: count)
    stage.countSent(count, on: worker)
    return CommandResult(count: count)
  }

  private func list(_ members: [ConnectionID: WebSocketSession], _ command: ConnectionCommand) -> CommandResult {
    var page: [WebSocketSession] = []
    var result = CommandResult()
    var bound: ConnectionID?
    // Sorting only a few pages at a time keeps the cost linear in the number of connections.
    func trim() {
      page = Array(page.sorted { $0.record.id < $1.record.id }.prefix(command.limit))
      bound = page.last?.record.id
    }
    for (id, session) in members where session.isOpen {
      result.count += 1
      guard command.connection.map({ id > $0 }) ?? true, bound.map({ id < $0 }) ?? true else { continue }
      page.append(session)
      if page.count > 4 * command.limit { trim() }
    }
    trim()
    result.connections = page.map(\.summary)
    return result
  }
}

/// The latest deliveries by their retry key, in two generations of bounded size.
private struct RecentDeliveries {
  private static let generationSize: Int = 32_768
  private var current: [UInt64: Int] = [:]
  private var previous: [UInt64: Int] = [:]

  subscript(key: UInt64) -> Int? { key == 0 ? nil : current[key] ?? previous[key] }

  mutating func record(_ key: UInt64, count: Int) {
    guard key != 0 else { return }
    if current.count == RecentDeliveries.generationSize { (previous, current) = (current, [:]) }
    current[key] = count
  }
}
