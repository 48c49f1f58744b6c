// Gives the queued calls of a function with tenant isolation to its processes. A process serves only the tenant of its first call.

/// All tenants share the function's limit of processes. At that limit, an idle process is stopped to make room for another tenant.
struct TenantDispatcher {
  /// A call can overtake older ones that wait for their tenants' processes, but only within this many.
  private static let callsMax: Int = 256

  let pool: FunctionPool

  /// One of the tenant's processes, or else one that has had no call yet.
  func process(for tenant: String?) -> FunctionProcess? {
    guard pool.canRunCall else { return nil }
    let own: [FunctionProcess] = pool.available.reversed().filter { $0.tenant == tenant && $0.canTakeCall }
    return own.min { $0.calls.count < $1.calls.count } ?? pool.available.last { $0.tenant == nil && $0.canTakeCall }
  }

  /// Older calls come first, so a busy tenant cannot keep all processes from another one.
  /// - Returns: how many new processes the remaining calls need, including those that are starting.
  func dispatch(now: UInt64) -> Int {
    guard let oldest = pool.queue.oldest else { return 0 }
    // Their runtimes have closed the connection.
    for process in pool.available where process.state == .idle && !process.canTakeCall { process.stop() }
    var served: Set<String?> = Set(pool.processes.filter(\.isRunning).map(\.tenant))
    var slots: Int = pool.spareProcesses + pool.processes.count { $0.state == .starting || $0.state == .stopping }
    var waiting: [String?: Int] = [:]
    var needed: Int = 0
    for call in Array(sequence(first: oldest) { $0.next }.prefix(TenantDispatcher.callsMax)) where call.isQueued && pool.canRunCall {
      let tenant: String? = call.request.tenantID
      let isFirst: Bool = served.insert(tenant).inserted
      if let process = process(for: tenant) {
        pool.dequeue(call)
        pool.dispatch(call, to: process)
        continue
      }
      let beginsProcess: Bool = waiting[tenant, default: 0] % pool.callsPerProcess == 0
      waiting[tenant, default: 0] += 1
      guard isFirst || beginsProcess && now - call.submittedAt >= ScalingPolicy.waitTarget else { continue }
      // A tenant that has a process takes only one that has been idle for a while. Otherwise two busy tenants would trade them for ever.
      let idleMin: UInt64 = isFirst ? 0 : ScalingPolicy.longCall
      if needed >= slots, let idle = pool.available.first(where: { $0.state == .idle && now - $0.stateSince >= idleMin }) {
        idle.stop()
        slots += 1
      }
      if needed < slots { needed += 1 }
    }
    return needed
  }
}
