// The events of one function that this node runs, ordered by when each needs work.
import Runtime

public struct EventCounts: Equatable, Sendable {
  /// Includes events that wait for a retry, or whose result is being sent.
  public var waiting: Int = 0
  public var running: Int = 0
  public var failed: Int = 0
  /// When the oldest waiting or running event was accepted.
  public var oldest: WallTime?

  public init() {}
}

final class FunctionBacklog {
  private(set) var calls: TimeQueue = TimeQueue()
  /// Claims and reports, which need no process of the function.
  private(set) var requests: TimeQueue = TimeQueue()
  private(set) var failed: TimeQueue = TimeQueue()
  /// All events that have not failed, by the time of their acceptance.
  private(set) var live: TimeQueue = TimeQueue()
  private(set) var liveBytes: Int = 0
  private(set) var failedBytes: Int = 0
  var running: Set<EventID> = []
  var requestsInFlight: Int = 0

  var isEmpty: Bool { live.count + failed.count + running.count + requestsInFlight == 0 }

  var counts: EventCounts {
    var counts: EventCounts = EventCounts()
    (counts.waiting, counts.running, counts.failed) = (max(live.count - running.count, 0), running.count, failed.count)
    counts.oldest = live.first.map { WallTime(unixMilliseconds: $0.time) }
    return counts
  }

  /// - Parameter isHeld: whether the event must not be started now.
  func replace(_ id: EventID, _ old: AsyncEvent?, by new: AsyncEvent?, isHeld: Bool) {
    for case (let event?, let sign) in [(old, -1), (new, 1)] {
      if event.phase == .failed { failedBytes += sign * event.bytes } else { liveBytes += sign * event.bytes }
    }
    let phase: AsyncEvent.Phase? = new?.phase
    calls.set(id, to: phase == .waiting && !isHeld ? new?.due : nil)
    requests.set(id, to: (phase == .unclaimed || phase == .reporting) && !isHeld ? new?.due : nil)
    failed.set(id, to: phase == .failed ? new?.due : nil)
    live.set(id, to: phase == .failed ? nil : new?.accepted)
  }
}

extension WallTime {
  init(unixMilliseconds: Int) { self = WallTime.zero + .milliseconds(unixMilliseconds) }

  var unixMilliseconds: Int { Int(nanoseconds / 1_000_000) }
}
