// Owns the wait for the other nodes after a deployment: who serves it, who cannot, and whether another deployment has overtaken it. Nothing
// rests on it but an operator's answer.
import Admin
import Dispatch
import Gateway
import Runtime

/// One wait.
final class DeploymentConfirmation: Sendable {
  private struct State {
    var report: DeploymentReport
    /// Revisions that all are to serve, by API; nil for one that was withdrawn.
    var expected: [String: RevisionDigest?]
    /// Nodes that have not followed yet, by name.
    var pending: [String: CacheMember]
    var tell: (@Sendable (DeploymentReport) -> Void)?
    /// By which this node tells that it serves something else.
    var ticket: UInt64?
  }

  private static let pause = DispatchTimeInterval.milliseconds(20)

  private let service: DeploymentService
  private let deadline: DispatchTime
  private let state: Locked<State>

  /// - Parameters:
  ///   - apis: what was deployed here.
  ///   - nanoseconds: how long to wait for the nodes that live.
  ///   - tell: called once, on any thread.
  static func begin(
    _ apis: [DeploymentReport.API], at service: DeploymentService, within nanoseconds: UInt64,
    _ tell: @escaping @Sendable (DeploymentReport) -> Void
  ) {
    var report = DeploymentReport()
    report.apis = apis
    report.applied = [service.node]
    var expected: [String: RevisionDigest?] = [:]
    for api in apis where api.outcome == .deployed || api.outcome == .withdrawn {
      expected[api.id] = .some(api.revision.flatMap { RevisionDigest(hex: $0) })
    }
    let nodes = expected.isEmpty ? [] : service.cache.peerNodes
    if nodes.isEmpty { return tell(report) }
    let wait = DeploymentConfirmation(
      service, until: .now() + .nanoseconds(Int(clamping: nanoseconds)),
      State(report: report, expected: expected, pending: Dictionary(nodes.map { ($0.name, $0) }) { $1 }, tell: tell))
    wait.watch()
    service.queue.asyncAfter(deadline: wait.deadline) { wait.end() }
    for node in nodes { wait.ask(node, since: nil) }
  }

  private init(_ service: DeploymentService, until deadline: DispatchTime, _ state: State) {
    self.service = service
    self.deadline = deadline
    self.state = Locked(state)
  }

  private var isOver: Bool { state.withLock { $0.tell == nil } }

  private func ask(_ node: CacheMember, since serial: UInt64?) {
    let now = DispatchTime.now()
    guard now < deadline, !isOver else { return }
    service.ask(node, since: serial, within: deadline.uptimeNanoseconds - now.uptimeNanoseconds) { [self] standing in
      service.queue.async { [self] in heard(node, standing) }
    }
  }

  private func heard(_ node: CacheMember, _ standing: DeploymentStanding?) {
    guard let standing else {
      // A node that has died is not waited for.
      if !service.cache.peerNodes.contains(where: { $0.node == node.node }) {
        state.withLock { $0.pending[node.name] = nil }
        return endIfDone()
      }
      service.queue.asyncAfter(deadline: .now() + DeploymentConfirmation.pause) { [self] in ask(node, since: nil) }
      return
    }
    noteLosses()
    let isAwaited = state.withLock { state in
      switch standing.verdict(on: state.expected) {
      case .awaited: return true
      case .applied: state.report.applied.append(node.name)
      case .refused(let api, let reason): state.report.refused.append(.init(node: node.name, api: api, reason: reason))
      }
      state.pending[node.name] = nil
      return false
    }
    endIfDone()
    if isAwaited { ask(node, since: standing.serial) }
  }

  /// This node may come to serve what was deployed elsewhere at the same time.
  private func watch() {
    let ticket = service.whenChanged { [self] in
      service.queue.async { [self] in
        if isOver { return }
        watch()
        noteLosses()
        endIfDone()
      }
    }
    state.withLock { $0.ticket = ticket }
  }

  private func noteLosses() {
    let ledger = service.state.withLock { $0.ledger }
    state.withLock { state in
      for (id, digest) in state.expected {
        guard let ruling = ledger[id].ruling, ruling.digest != digest else { continue }
        state.expected[id] = nil
        if let at = state.report.apis.firstIndex(where: { $0.id == id }) { state.report.apis[at].lose(to: ruling.deployment) }
      }
    }
  }

  private func endIfDone() {
    if state.withLock({ $0.pending.isEmpty || $0.expected.isEmpty }) { end() }
  }

  private func end() {
    noteLosses()
    let (report, tell, ticket) = state.withLock { state -> (DeploymentReport, (@Sendable (DeploymentReport) -> Void)?, UInt64?) in
      defer { (state.tell, state.ticket) = (nil, nil) }
      var report = state.report
      // Where nothing is left of the deployment, nobody is waited for.
      report.awaited = state.expected.isEmpty ? [] : state.pending.keys.sorted()
      report.applied.sort()
      return (report, state.tell, state.ticket)
    }
    if let ticket { service.forget(ticket) }
    tell?(report)
  }
}
