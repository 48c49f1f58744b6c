// The two ways in which the serving process ends: a drain, which stops the node, and a hand-over to the next binary.
import APIKeys
import ClusterServices
import Foundation
import Gateway
import MasterProcess
import Metrics
import Proxy
import RateLimits
import Runtime

extension ServingProcess {
  /// A keep-alive connection has this long to send a last request, whose response closes it without a race.
  private static let idleGraceNanoseconds: UInt64 = 150_000_000
  /// How long a hand-over waits for requests before it releases the stores. New connections are queued meanwhile.
  private static let handOverWait: DispatchTimeInterval = .milliseconds(250)

  /// Serves on for a while, by the API keys and deployments that there are.
  private func stay(for duration: Duration, until isDone: () -> Bool = { false }) {
    let end = SystemTime().monotonic() + duration
    while SystemTime().monotonic() < end && !isDone() {
      Thread.sleep(forTimeInterval: 0.05)
      let wishes = state.takeWishes()
      kubernetes?.handle(wishes)
      if wishes.contains(.deployments) { deploy() }
      if wishes.contains(.keys) { publishKeys() }
    }
  }

  /// Lets events and stack operations finish, and then passes on this node's part in the record store. Each has `duration`.
  private func handOverRecords(within duration: Duration, isRestart: Bool) {
    state.controlPlane.sources.stop()
    state.controlPlane.events.finish(within: isRestart ? duration * 2 : duration, isRestart: isRestart, wait: stay)
    state.controlPlane.lifecycle.beginLeaving()
    stay(for: duration) { state.controlPlane.stackOperations.wait(timeout: .now()) == .success && state.controlPlane.sources.isIdle }
    state.controlPlane.lifecycle.handOver(within: max(duration, .seconds(3)), isRestart: isRestart) { stay(for: .milliseconds(1)) }
  }

  /// Stops accepting, and finishes the requests in flight within `node.drain`.
  func drain() -> Int32 {
    let deadline = UInt64(current.configuration.node.drain.wholeNanoseconds)
    state.setDraining()
    log.info("draining", ["seconds": JSONValue(Double(deadline) / 1e9)])
    stay(for: max(current.configuration.node.drainDelay, withdrawFromEdge()))
    handOverRecords(within: current.configuration.node.drain / 2, isRestart: false)
    closeWebSockets(within: deadline / 2)
    deployments.beginToEnd()
    // Peers are notified before the listeners close.
    cluster?.announceDrain(givingAway: cache, within: deadline / 4)
    kubernetes?.stop(closingPorts: true)
    for listener in current.listeners { try? link.unlisten(listener.address) }
    drain(workers, within: deadline, idleGrace: ServingProcess.idleGraceNanoseconds).wait()
    // The history is sent through the workers.
    traffic.handOver(within: max(current.configuration.node.drain, .seconds(5)))
    stopWorkers()
    releaseNode()
    return finish()
  }

  /// Makes way for the next binary. The master keeps the listening sockets, and the node stays ready.
  func handOver() -> Int32 {
    let deadline: UInt64 = UInt64(current.configuration.node.drain.wholeNanoseconds)
    log.info("handing over to the new binary")
    handOverRecords(within: .seconds(5), isRestart: true)
    deployments.beginToEnd()
    cluster?.announceDrain(givingAway: cache, within: deadline / 4)
    kubernetes?.stop(closingPorts: false)
    let clients: DispatchGroup = drain(workers, within: deadline, idleGrace: ServingProcess.idleGraceNanoseconds)
    let operators: DispatchGroup = drain([control], within: deadline)
    let end: DispatchTime = .now() + ServingProcess.handOverWait
    _ = (clients.wait(timeout: end), operators.wait(timeout: end))
    releaseNode()
    link.released()
    clients.wait()
    stopWorkers()
    return finish()
  }

  /// This comes first, because `$disconnect` handlers and other backends can post only while the node accepts requests.
  private func closeWebSockets(within nanoseconds: UInt64) {
    let closed = DispatchSemaphore(value: 0)
    let end: DispatchTime = .now() + .nanoseconds(Int(nanoseconds))
    for _ in 0..<webSockets.closeAll(withinNanoseconds: nanoseconds, done: { closed.signal() }) { _ = closed.wait(timeout: end) }
  }

  private func drain(_ threads: [WorkerThread], within nanoseconds: UInt64, idleGrace: UInt64 = 0) -> DispatchGroup {
    let group = DispatchGroup()
    for thread in threads {
      group.enter()
      thread.worker.post { [state] worker in
        worker.drain(within: nanoseconds, idleGrace: idleGrace) { isComplete in
          if !isComplete { state.cutOff.store(true, ordering: .relaxed) }
          group.leave()
        }
      }
    }
    return group
  }

  /// Closes what only one process of a node may hold: its stores, its cluster identity and the ports that the master does not own.
  /// In a hand-over, the workers are still finishing requests during and after this call.
  private func releaseNode() {
    stopEdge()
    if cluster != nil { purges.close() }
    cluster?.leave()
    cluster?.stop(on: control)
    let upstreams = upstreams!
    control.sync { _ in upstreams.value.stop() }
    control.stop()
    purges.stop()
    deployments.stop()
    keys.close()
    limiters.closeStore()
    state.close()
    export.close()
    traffic.close()
    cache.close()
  }

  private func stopWorkers() {
    requestLogs.traces?.close()
    reports.close()
    for worker in workers { worker.stop() }
    compiler.functions.stop()
  }

  private func finish() -> Int32 {
    limiters.close()
    requestLogs.close()
    let isComplete: Bool = !state.cutOff.load(ordering: .relaxed)
    if isComplete { log.info("drained") } else { log.warning("drain timed out; the remaining requests were cut off") }
    return isComplete ? MasterExit.ok : MasterExit.failedCleanup
  }
}
