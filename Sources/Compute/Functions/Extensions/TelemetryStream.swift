// Passes the events of one function process on to the extensions that have subscribed to them.
import Runtime

/// Lives on the supervisor's thread. `Extensions` releases it with `close`.
final class TelemetryStream {
  private static let backlogBytesMax: Int = 1 << 20
  /// What an event counts besides its text.
  private static let eventBytes: Int = 128

  private let process: FunctionProcess
  private var subscribers: [String: TelemetrySubscriber] = [:]
  /// The events so far, for later subscribers. Nil after the initialization.
  private var backlog: [(event: TelemetryEvent, time: WallTime)]?
  private var backlogBytes: Int = 0
  private var missed: (records: Int, bytes: Int) = (0, 0)

  var isDelivered: Bool { subscribers.values.allSatisfy(\.isDelivered) }

  /// Call it while the process is starting.
  init(_ process: FunctionProcess) {
    self.process = process
    let age: UInt64 = process.supervisor.worker.now - process.stateSince
    backlog = [(.initBegan, WallTime(nanoseconds: process.supervisor.wallTime.nanoseconds &- age))]
  }

  /// An extension may repeat its subscription, but not change it.
  func subscribe(_ name: String, _ subscription: TelemetrySubscription) throws(FunctionError) {
    if let known = subscribers[name] {
      guard known.subscription == subscription else { throw FunctionError("The extension already has a different subscription") }
      return
    }
    let subscriber: TelemetrySubscriber = TelemetrySubscriber(name, subscription, process)
    subscribers[name] = subscriber
    for (event, time) in backlog ?? [] { subscriber.add(event, at: time) }
    if missed.records > 0 { subscriber.add(.dropped(records: missed.records, bytes: missed.bytes), at: process.supervisor.wallTime) }
    add(.subscribed(name: name, subscription))
  }

  func add(_ event: TelemetryEvent) {
    let time: WallTime = process.supervisor.wallTime
    for subscriber in subscribers.values { subscriber.add(event, at: time) }
    // Many extensions request their next event only after `platform.runtimeDone`, and the next call waits for that.
    if case .callEnded = event, process.extensions?.areWaiting == false { flush() }
    if case .initEnded = event { backlog = nil }
    guard backlog != nil else { return }
    if case .line(let text, _) = event {
      backlogBytes += text.utf8.count + TelemetryStream.eventBytes
      guard backlogBytes <= TelemetryStream.backlogBytesMax else { return missed = (missed.records + 1, missed.bytes + text.utf8.count) }
    }
    backlog?.append((event, time))
  }

  func flush() { for subscriber in subscribers.values { subscriber.flush() } }

  func close() { for subscriber in subscribers.values { subscriber.close() } }
}
