// Tells threads that block to end, and wakes those that pause.
import Dispatch
import Runtime

final class StopSignal: Sendable {
  struct Stopped: Error {}

  private let flag: Locked<Bool> = Locked(false)
  private let wake: DispatchSemaphore = DispatchSemaphore(value: 0)
  private let parent: StopSignal?

  /// - Parameter parent: also stops this one, but does not end its pauses.
  init(parent: StopSignal? = nil) { self.parent = parent }

  var isStopped: Bool { flag.withLock { $0 } || parent?.isStopped == true }

  func stop() {
    if !flag.withLock({ exchange(&$0, with: true) }) { wake.signal() }
  }

  func pause(_ duration: Duration) throws(Stopped) {
    // Each thread that wakes up wakes the next.
    if duration > .zero, wake.wait(timeout: .now() + .nanoseconds(Int(duration.wholeNanoseconds))) == .success { wake.signal() }
    if isStopped { throw Stopped() }
  }
}
