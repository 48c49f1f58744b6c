// Shorthands for tests that script a simulated cluster.
import RecordSimulation
import Records
import Testing

extension Change {
  static func put(_ key: RecordKey, _ text: String, if conditions: [Condition] = []) -> Change {
    Change(conditions: conditions, writes: [key: Array(text.utf8)])
  }

  static func delete(_ key: RecordKey) -> Change { Change(conditions: [], writes: [key: nil]) }
}

extension RequestOutcome {
  var index: UInt64? { if case .done(let index) = self { index } else { nil } }
}

extension SimulatedNode {
  /// From the node's own storage, without asking the cluster.
  func stored(_ key: RecordKey) throws -> String? { try records.record(key).map { String(decoding: $0.value, as: UTF8.self) } }
}

extension SimulatedCluster {
  /// A cluster that has chosen its voters.
  static func settled(
    _ count: Int, zones: [String]? = nil, seed: UInt64 = 1, _ adjust: (inout ReplicationSettings) -> Void = { _ in }
  )
    -> SimulatedCluster
  {
    var settings: ReplicationSettings = ReplicationSettings()
    adjust(&settings)
    let cluster = SimulatedCluster(zones: zones ?? Array(repeating: "", count: count), seed: seed, settings: settings)
    cluster.run(for: 1_000 + 400 * UInt64(count))
    return cluster
  }

  /// The addresses of the voters, as the leader has committed them.
  var voters: [Int] {
    let ids: [ReplicaID] = leader?.store?.status.configuration.voters ?? []
    return ids.map { id in nodes.first { $0.id == id }?.address ?? -1 }.sorted()
  }

  func isolate(_ address: Int) { network.isCut = { ($0 == address) != ($1 == address) } }

  func heal() { network = Network() }

  @discardableResult
  func commit(_ change: Change, on address: Int, sourceLocation: SourceLocation = #_sourceLocation) throws -> UInt64 {
    let outcome: RequestOutcome? = perform(change, on: nodes[address])
    return try #require(outcome?.index, "\(String(describing: outcome))", sourceLocation: sourceLocation)
  }

  /// A linearizable read.
  func read(_ key: RecordKey, on address: Int, sourceLocation: SourceLocation = #_sourceLocation) throws -> String? {
    let outcome: RequestOutcome? = perform(nil, on: nodes[address])
    try #require(outcome?.index != nil, "\(String(describing: outcome))", sourceLocation: sourceLocation)
    return try nodes[address].stored(key)
  }
}
