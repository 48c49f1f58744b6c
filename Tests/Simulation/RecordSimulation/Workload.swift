// Clients that read, change and take leases through random nodes, and the checks of what they saw.
//
// Each change writes its own number into some registers, and also a marker record. At the end, the markers tell which of the changes with
// an unknown outcome took effect.
import Records
import Runtime

final class Workload {
  private static let keys: [RecordKey] = ["r/0", "r/1", "r/2", "r/3"]
  /// Holds the number of the change that took the lease last.
  private static let leaseRegister: Int = keys.count

  private struct Call {
    var operation: History.Operation
    let isRead: Bool
    /// A claim's conflict depends on renewals, which have no register.
    var isClaim: Bool = false
    var outcome: RequestOutcome?
  }

  private let cluster: SimulatedCluster
  private var calls: [Call] = []
  private var sequence: Int = 0
  private var contenders: [Int: LeaseContender] = [:]
  /// A node keeps using its lease until the store refuses, even after a pause or a restart.
  private var leases: [Int: (lease: Lease, claim: Int)] = [:]
  private(set) var errors: [String] = []

  init(_ cluster: SimulatedCluster) { self.cluster = cluster }

  func startRequest() {
    guard let node = cluster.nodes.filter(\.isActive).randomElement(using: &cluster.random) else { return }
    do {
      switch cluster.pick(0...9) {
      case 0...2: read(on: node)
      case 3...6: try change(on: node, under: nil)
      default: try useLease(on: node)
      }
    } catch {
      errors.append("node \(node.address): \(error)")
    }
  }

  func read(on node: SimulatedNode, then completion: @escaping (Bool) -> Void = { _ in }) {
    start(nil, Call(operation: History.Operation(start: 0, end: .max), isRead: true), on: node) { [unowned self] offset, outcome in
      guard case .done = outcome else { return completion(false) }
      do {
        let view: RecordView = try node.records
        for (register, key) in Workload.keys.enumerated() {
          calls[offset].operation.expected[register] = number(try view.record(key)?.value)
        }
      } catch {
        errors.append("node \(node.address): \(error)")
      }
      completion(true)
    }
  }

  /// Computed from the node's own records, which may be stale.
  private func change(on node: SimulatedNode, under held: (lease: Lease, claim: Int)?) throws {
    var builder: ChangeBuilder = ChangeBuilder(try node.records)
    var operation: History.Operation = History.Operation(start: 0, end: .max)
    let registers: [Int] = Workload.keys.indices.shuffled(using: &cluster.random)
    if cluster.chance(0.2) {
      _ = try builder.keys(prefix: "r/")
      for register in registers { operation.expected[register] = number(try node.records.record(Workload.keys[register])?.value) }
    }
    for register in registers.prefix(Int(cluster.pick(1...2))) {
      operation.expected[register] = number(try builder.value(Workload.keys[register]))
      if !operation.writes.isEmpty && cluster.chance(0.5) { continue }
      let value: Int = cluster.chance(0.4) ? 0 : calls.count + 1
      try builder.write(Workload.keys[register], value == 0 ? nil : Array(String(value).utf8))
      operation.writes[register] = value
    }
    if let held {
      builder.require(held.lease.fence)
      operation.expected[Workload.leaseRegister] = held.claim
    }
    start(builder.change, Call(operation: operation, isRead: false), on: node) { [unowned self] _, outcome in
      guard let held, outcome == .conflict(held.lease.fence) else { return }
      cluster.counts["fenced changes", default: 0] += 1
      leases[node.address] = nil
    }
  }

  private func useLease(on node: SimulatedNode) throws {
    if let held = leases[node.address] {
      if cluster.chance(0.7) { return try change(on: node, under: held) }
      let operation: History.Operation = History.Operation(start: 0, end: .max, expected: [Workload.leaseRegister: held.claim])
      return start(held.lease.renewal, Call(operation: operation, isRead: false), on: node) { _, _ in }
    }
    let fresh: LeaseContender = LeaseContender(name: "job", holder: "node \(node.address)", duration: .seconds(1))
    // The cluster's time, because a node's own clock jumps when it restarts.
    let now: MonotonicTime = MonotonicTime(nanoseconds: cluster.now * 1_000_000)
    guard let claim = try contenders[node.address, default: fresh].claim(in: node.records, now: now) else { return }
    let operation: History.Operation = History.Operation(start: 0, end: .max, writes: [Workload.leaseRegister: calls.count + 1])
    start(claim, Call(operation: operation, isRead: false, isClaim: true), on: node) { [unowned self] offset, outcome in
      if case .done(let token) = outcome { leases[node.address] = (Lease(name: "job", token: token), offset + 1) }
    }
  }

  private func start(_ change: Change?, _ call: Call, on node: SimulatedNode, then completion: @escaping (Int, RequestOutcome) -> Void) {
    let offset: Int = calls.count
    sequence += 1
    calls.append(call)
    calls[offset].operation.start = sequence
    let marked: Change? = change.map { change in
      let writes: [(RecordKey, [UInt8]?)] = change.writes.map { ($0.key, $0.value) } + [(marker(offset), [])]
      return Change(conditions: change.conditions, writes: Dictionary(uniqueKeysWithValues: writes))
    }
    cluster.request(marked, on: node) { [unowned self] outcome in
      sequence += 1
      calls[offset].outcome = outcome
      if outcome != .unknown { calls[offset].operation.end = sequence }
      if case .done = outcome { cluster.counts[call.isRead ? "reads" : "acknowledged changes", default: 0] += 1 }
      completion(offset, outcome)
    }
  }

  private func marker(_ offset: Int) -> RecordKey { RecordKey("marker/\(offset)") }

  private func number(_ value: [UInt8]?) -> Int { value.map { Int(String(decoding: $0, as: UTF8.self)) ?? -1 } ?? 0 }

  /// - Parameter view: at least as new as every view that a client has read.
  func check(against view: RecordView) throws -> RandomRun.Failure? {
    var (operations, mismatch): ([History.Operation], RandomRun.Failure?) = ([], nil)
    for (offset, call) in calls.enumerated() {
      let version: UInt64? = try view.summary(marker(offset))?.version
      var operation: History.Operation = call.operation
      switch call.outcome {
      case .done(let index):
        operations.append(operation)
        if !call.isRead && version != index {
          mismatch = .wrongOutcome("change \(offset + 1) was done at \(index), but is lost or repeated")
        }
      case .conflict, .refused:
        operation.isConflict = true
        if case .conflict = call.outcome, !call.isClaim { operations.append(operation) }
        if version != nil { mismatch = .wrongOutcome("change \(offset + 1) was rejected, but took effect") }
      case .unknown, nil:
        if version != nil { operations.append(operation) }
        if !call.isRead { cluster.counts["unknown outcomes", default: 0] += 1 }
      }
    }
    return History(operations, registerCount: Workload.leaseRegister + 1).violation.map(RandomRun.Failure.notLinearizable) ?? mismatch
  }
}
