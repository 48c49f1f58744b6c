// The way of an operator's change to keys or quotas: applied here, stored, served, and confirmed by the other nodes. Also the receiving
// side, and the problems that keep changes from lasting.
import APIKeys
import APIModel
import Admin
import Catalog
import ClusterServices
import Dispatch
import Gateway
import Glibc
import Gossip
import Proxy
import RateLimits
import Runtime

extension ServerState {
  /// How long a response waits for a main thread that is busy or draining.
  private static let serveTimeout: DispatchTimeInterval = .seconds(2)

  // MARK: reading

  func offload(_ work: @escaping @Sendable () -> Void) { DispatchQueue.global().async(execute: work) }

  func keyCatalog() -> KeyCatalog { catalog.read { $0.access } }

  func usage() -> [KeyUsage] {
    let access: KeyCatalog = keyCatalog()
    return limiters.usage(of: access.listed.flatMap { KeyQuota.all(of: $0, in: access) })
  }

  func usage(ofKey name: String) -> [KeyUsage]? { quotas(ofKey: name).map(limiters.usage) }

  private func quotas(ofKey name: String) -> [KeyQuota]? {
    catalog.read { catalog in catalog.access.listed(name).map { KeyQuota.all(of: $0, in: catalog.access) } }
  }

  // MARK: changing

  func addUsage(_ units: UInt64, key: String, plan: String) -> KeyUsage? {
    guard let quota = quotas(ofKey: key)?.first(where: { $0.plan == plan }) else { return nil }
    log.info("quota extended", ["key": .string(key), "plan": .string(plan), "units": JSONValue(units)])
    return limiters.add(units, to: quota)
  }

  func confirmUsage(of quota: KeyQuota, _ completion: @escaping @Sendable (ChangeReceipt) -> Void) {
    let messages = limiters.quotas.ownFact(of: quota.counted).map { [ChangeMessage.quota($0)] } ?? []
    limiters.flush { [self] fault in deliver(messages, fault: fault, completion) }
  }

  func requestKeyChange(_ change: KeyChange, _ completion: @escaping @Sendable (KeyOutcome) -> Void) {
    requestKeyChange(deciding: { (change, nil) }, completion)
  }

  func requestKeyChange(
    deciding decide: @escaping @Sendable () throws(KeyRefusal) -> (KeyChange, KeyHolder?),
    _ completion: @escaping @Sendable (KeyOutcome) -> Void
  ) {
    keys.queue.async { [self] in
      do throws(KeyRefusal) {
        keys.catchUp()
        let (change, creator) = try decide()
        let (key, value, entry) = try keys.apply(change, creator: creator)
        confirmKeys([entry]) { completion(.done(key, value: value, $0)) }
      } catch { completion(.refused(error)) }
    }
  }

  func requestKeyImport(csv: [UInt8], _ completion: @escaping @Sendable (KeyOutcome) -> Void) {
    keys.queue.async { [self] in
      do throws(KeyRefusal) {
        keys.catchUp()
        let (summary, entries) = try keys.importKeys(csv: csv)
        confirmKeys(entries) { completion(.imported(summary, $0)) }
      } catch { completion(.refused(error)) }
    }
  }

  /// Call it on the keys' queue, after they were flushed.
  private func confirmKeys(_ entries: [RegisterEntry], _ completion: @escaping @Sendable (ChangeReceipt) -> Void) {
    let fault = keys.fault
    whenKeysAreServed { [self] in deliver(ChangeDelivery.messages(for: entries), fault: fault, completion) }
  }

  private func deliver(_ messages: [ChangeMessage], fault: String?, _ completion: @escaping @Sendable (ChangeReceipt) -> Void) {
    var receipt = clusterReceipt()
    (receipt.fault, receipt.applied) = (fault, [published.withLock { $0.node }])
    let members = receipt.isolation == nil ? clusterService.withLock { $0 }?.loop.status.members ?? [] : []
    ChangeDelivery(cache: cacheService, messages: messages)
      .send(to: members.filter { !$0.isSelf && $0.isPresent }, receipt: receipt, completion)
  }

  /// Calls `work` once, on any thread, when requests see the keys as they are now.
  func whenKeysAreServed(_ work: @escaping @Sendable () -> Void) {
    let pending = LockedCallback<@Sendable () -> Void>(work)
    let once: @Sendable () -> Void = { pending.take()?() }
    published.withLock { $0.awaitingKeys.append(once) }
    wish(.keys)
    DispatchQueue.global().asyncAfter(deadline: .now() + ServerState.serveTimeout, execute: once)
  }

  // MARK: receiving

  /// Applies and stores a change that an operator made at another node.
  func receiveChange(_ body: [UInt8], _ completion: @escaping @Sendable (LocalResponse) -> Void) {
    let respond: @Sendable (ChangeDelivery.Confirmation) -> Void = { completion(LocalResponse(status: $0.rawValue)) }
    offload { [self] in
      guard let loop = keys.loop, let message = ChangeMessage(body) else { return respond(.missing) }
      switch message {
      case .quota(let fact):
        limiters.quotas.merge(fact, now: SystemTime().wall().nanoseconds)
        limiters.flush { respond($0 == nil ? .stored : .appliedOnly) }
      case .keys(let entries):
        loop.post { [self] loop in
          guard loop.merge(entries) else { return respond(.missing) }
          keys.queue.async { [self] in
            keys.flush()
            let isStored = keys.fault == nil
            whenKeysAreServed { respond(isStored ? .stored : .appliedOnly) }
          }
        }
      }
    }
  }

  // MARK: problems

  func receipt(for change: ConfirmedChange) -> ChangeReceipt {
    var receipt = clusterReceipt()
    switch change {
    case .deployment: receipt.fault = deploymentService.store.fault
    // A node that is down learns of a purge from the stored log.
    case .purge:
      receipt.fault = purgeFault ?? (cacheService.hasDisk ? clusterService.withLock { $0 }?.store.fault : nil)
      // Purges are not in the register.
      receipt.outdated = []
    }
    return receipt
  }

  private func clusterReceipt() -> ChangeReceipt {
    guard let cluster = clusterService.withLock({ $0 }) else { return ChangeReceipt() }
    let status = cluster.loop.status
    return ChangeReceipt(
      unreached: cluster.missingPeers(status), outdated: cluster.outdatedPeers(status), isolation: cluster.isolation(status))
  }

  /// A purge file that cannot be written is deleted, which drops the whole disk cache. Only if that fails too can a purge be lost.
  private var purgeFault: String? {
    guard let path = cacheService.unwritablePurgeFile, access(path, F_OK) == 0 else { return nil }
    return "cannot write or delete \(path)"
  }

  func problems() -> [NodeProblem] {
    let cluster = clusterService.withLock { $0 }
    let writes: [(what: String, fault: String?)] = [
      ("changes to API keys", keys.fault), ("quota counts", limiters.fault), ("deployments", deploymentService.store.fault),
      ("purges", purgeFault), ("the cluster's state", cluster?.store.fault),
    ]
    let failures = writes.compactMap { what, fault in
      fault.map { NodeProblem(kind: .writeFailed, message: "\(what) would not survive a restart: \($0)") }
    }
    let receipt = clusterReceipt()
    let outdated = receipt.outdated.map { name in
      NodeProblem(
        kind: .outdatedPeer, message: "\(name) runs 0.1.0, which cannot hold this many keys and may accept deleted ones; upgrade it")
    }
    let joining: [NodeProblem] = deploymentService.unreadiness.map { [NodeProblem(kind: .notServed, message: $0)] } ?? []
    return failures + (receipt.isolation.map { [NodeProblem(kind: .isolated, message: $0)] } ?? []) + outdated + controlPlane.problems
      + controlPlane.events.problems + joining
  }
}
