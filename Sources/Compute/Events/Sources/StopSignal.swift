// Tells a poller's chains of callbacks to end, and fires their timers early.
import Runtime

final class StopSignal: Sendable {
  struct Stopped: Error {}

  private final class Waiter: Sendable {
    let step: LockedCallback<Step> = LockedCallback()
  }

  /// Nil after the stop.
  private let waiters: Locked<[ObjectIdentifier: Waiter]?> = Locked([:])
  private let parent: StopSignal?

  /// - Parameter parent: also stops this one.
  init(parent: StopSignal? = nil) { self.parent = parent }

  var isStopped: Bool { waiters.withLock { $0 == nil } || parent?.isStopped == true }

  func stop() {
    for waiter in (waiters.withLock { $0.take() } ?? [:]).values { SourceThreads.steps.run { self.fire(waiter) } }
  }

  /// Runs `step` once: after the duration, or at the stop if that is earlier.
  func after(_ duration: Duration, _ step: @escaping Step) {
    guard duration > .zero else { return SourceThreads.steps.run(step) }
    let waiter: Waiter = add(step)
    SourceThreads.after(duration) { self.fire(waiter) }
  }

  func onStop(_ step: @escaping Step) { _ = add(step) }

  private var lineage: [StopSignal] { (parent?.lineage ?? []) + [self] }

  private func add(_ step: @escaping Step) -> Waiter {
    let waiter: Waiter = Waiter()
    waiter.step.set(step)
    for signal in lineage { signal.waiters.withLock { $0?[ObjectIdentifier(waiter)] = waiter } }
    if isStopped { SourceThreads.steps.run { self.fire(waiter) } }
    return waiter
  }

  private func fire(_ waiter: Waiter) {
    for signal in lineage { signal.waiters.withLock { $0?[ObjectIdentifier(waiter)] = nil } }
    waiter.step.take()?()
  }
}
