// A running node's part in backups, restores and the removal of dead members.
import APIKeys
import APIModel
import Admin
import Catalog
import ClusterServices
import ControlPlane
import Dispatch
import Gossip
import Observability
import Proxy
import RateLimits
import Records
import Runtime
import Storage

struct NodeMaintenance: Maintenance {
  private static let pauseWarning: String = "triggers and schedules are " + ResourceCatalog.pauseReason

  let server: ServerState

  private var replica: RecordReplica { server.controlPlane.store.replica }
  private var cluster: ClusterService? { server.clusterService.withLock { $0 } }

  static func families(_ catalog: SharedCatalog, data: String) -> [MetricFamily] {
    func gauge(_ name: String, _ help: String, _ value: Int) -> MetricFamily {
      MetricFamily(name: name, help: help, kind: .gauge(.max), series: [MetricSeries(labels: .none, value: .gauge(Int64(value)))])
    }
    let isPaused: Bool = catalog.read { $0.areTriggersPaused }
    return [
      gauge(
        "tidegate_backup_last_success_timestamp_seconds", "When the last current backup was taken on this node; 0 if never.",
        BackupSite.lastSuccess(data: data) ?? 0),
      gauge("tidegate_triggers_paused", "1 while a restore keeps triggers and schedules paused.", isPaused ? 1 : 0),
    ]
  }

  // MARK: backups

  func prepareBackup() -> JSONValue {
    var result: JSONValue = ["unreachable": JSONValue(strings: cluster.map { $0.missingPeers($0.loop.status) } ?? [])]
    let reason: String? = catchUp() ?? storeAll()
    result[text: "reason"] = reason
    return result.merging(["current": .bool(reason == nil), "last_change": replica.lifecycle.lastChange])
  }

  /// - Returns: why this node may lack changes that the cluster has acknowledged.
  private func catchUp() -> String? {
    guard cluster != nil else { return replica.lifecycle.uploadLag() }
    do { try replica.requireCurrent() } catch { return "\(error)" }
    guard server.mirror.waitUntilCurrent() else { return "this node has not received the other nodes' keys and deployments yet" }
    return replica.lifecycle.uploadLag() ?? replica.lifecycle.unreadiness
  }

  /// - Returns: why the data folder lacks something that the node has in memory.
  private func storeAll() -> String? {
    let keysFault: String? = server.keys.queue.sync {
      server.keys.flush()
      return server.keys.fault ?? server.keys.repairFiles()
    }
    let counted: DispatchSemaphore = DispatchSemaphore(value: 0)
    server.limiters.flush { _ in counted.signal() }
    guard counted.wait(timeout: .now() + .seconds(10)) == .success else { return "the quota counts were not written in time" }
    let faults: [String?] = [keysFault, server.limiters.fault, server.deploymentService.store.fault, cluster?.storeState()]
    let deleted: String? = server.controlPlane.disks.first(where: \.hasVanished).map { "\($0.folder) was deleted while the node ran" }
    return deleted ?? faults.compactMap(\.self).first
  }

  // MARK: the pause after a restore

  static func followPause(_ records: LocalRecords, catalog: SharedCatalog, log: NodeLog) {
    RestorePause.observe(records) { isPaused in
      guard catalog.read({ $0.areTriggersPaused }) != isPaused else { return }
      catalog.update { $0.setTriggersPaused(isPaused) }
      if isPaused {
        log.warning("triggers and schedules are paused by a restore; run `tidegate resume`")
      } else {
        log.info("triggers and schedules have resumed")
      }
    }
  }

  var warnings: [String] { server.catalog.read { $0.areTriggersPaused } ? [NodeMaintenance.pauseWarning] : [] }

  func resumeTriggers() -> LocalResponse {
    do { return AdminViews.response(["was_paused": .bool(try RestorePause.end(in: replica))]) } catch { return .message(503, "\(error)") }
  }

  // MARK: members

  func forget(member name: String) -> LocalResponse {
    guard let cluster else { return .message(409, "This node is in no cluster.") }
    let status: GossipStatus = cluster.loop.status
    let members: [MemberStatus] = status.members.filter { $0.record.name == name }
    guard !members.isEmpty || cluster.missingPeers(status).contains(name) || cluster.forgotten.contains(name) else {
      return .message(404, "There is no member \(Shown.text(name)); `tidegate members` lists them.")
    }
    guard !members.contains(where: { $0.isPresent || $0.isSelf }) else {
      return .message(409, "\(Shown.text(name)) is alive. Stop it first; only a dead member can be forgotten.")
    }
    // To a node that is cut off, all others look dead.
    do { if replica.records.isReplicated { try replica.requireCurrent() } } catch { return .message(503, "\(error)") }
    guard cluster.forgotten.insert(name) else { return .message(503, "The cluster's shared state did not take the change. Try again.") }
    if let fault = cluster.storeState() { return .message(503, "The member is forgotten, but this node could not store that: \(fault).") }
    return AdminViews.response(["forgotten": .string(name)])
  }
}

extension ServerState {
  var maintenance: (any Maintenance)? { NodeMaintenance(server: self) }
}
