// Delivers batches of telemetry to the listener of one extension, in order, and repeats those that fail.
import CEpoll
import Glibc
import Proxy
import Runtime

/// Lives on the supervisor's thread. Durations are nanoseconds.
final class TelemetrySubscriber {
  private static let retryDelay: UInt64 = 20_000_000
  /// The delay doubles up to this many failures in a row. The node then logs a notice.
  private static let doublingsMax: Int = 7
  private static let responseTimeout: UInt64 = 30_000_000_000

  let subscription: TelemetrySubscription
  private let name: String
  private let process: FunctionProcess
  private var buffer: TelemetryBuffer
  /// The batch that is being delivered, and how much of it the TCP connection has taken.
  private var batch: (bytes: [UInt8], sent: Int)?
  /// When the buffered events have to be sent.
  private var due: UInt64 = .max
  private var alarm: UInt64?
  private var failures: Int = 0
  private var upstream: String?
  private var exchange: WebExchange?
  private var connection: OwnedDescriptor?

  var isDelivered: Bool { batch == nil && buffer.isEmpty }
  private var supervisor: Supervisor { process.supervisor }

  init(_ name: String, _ subscription: TelemetrySubscription, _ process: FunctionProcess) {
    (self.name, self.subscription, self.process) = (name, subscription, process)
    buffer = TelemetryBuffer(TelemetryEncoder(subscription: subscription, function: process.pool.deployment.definition))
  }

  func add(_ event: TelemetryEvent, at time: WallTime) {
    buffer.add(event, at: time)
    send(within: buffer.hasFullBatch ? 0 : nanoseconds(milliseconds: subscription.timeoutMilliseconds))
  }

  func flush() { send(within: 0) }

  func close() {
    if let alarm = alarm.take() { supervisor.worker.cancel(alarm: alarm) }
    if let upstream = upstream.take() { supervisor.webUpstreams.remove(upstream) }
    exchange.take()?.discard()
    connection = nil
  }

  private func send(within delay: UInt64) {
    guard !buffer.isEmpty, supervisor.worker.now + delay < due else { return }
    due = supervisor.worker.now + delay
    if batch == nil { after(delay, attempt) }
  }

  /// Replaces the pending step. Steps run from a timer, because an upstream cannot be added while the engine handles a message.
  private func after(_ delay: UInt64, _ step: @escaping () -> Void) {
    if let alarm { supervisor.worker.cancel(alarm: alarm) }
    alarm = supervisor.worker.after(max(delay, 1), step)
  }

  private func attempt() {
    if batch == nil { batch = (buffer.takeBatch(at: supervisor.wallTime), 0) }
    if buffer.isEmpty { due = .max }
    guard upstream != nil || connection != nil || connect() else { return retry("none of the function's processes listens there") }
    guard let (bytes, sent) = batch else { return }
    if case .http(let method, let target) = subscription.transport, let upstream {
      exchange = WebExchange(supervisor) { [self] outcome in
        guard case .response(let response, _) = outcome else { return retry("it sends no complete response") }
        if (200..<300).contains(response.status) { delivered() } else { retry("it responds with \(response.status)") }
      }
      exchange?.send(WebRequest(method, target, host: "sandbox.localdomain:\(subscription.port)", json: bytes), to: upstream)
      after(TelemetrySubscriber.responseTimeout) { [self] in retry("it does not respond") }
    } else if let connection {
      let count: Int = bytes[sent...].withUnsafeBytes { Glibc.send(connection.number, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
      guard count >= 0 || errno == EAGAIN else { return retry("it closes the connection") }
      batch?.sent += max(count, 0)
      if sent + count == bytes.count { delivered() } else { after(TelemetrySubscriber.retryDelay, attempt) }
    }
  }

  /// Only a socket of the function's own processes counts, so logs never go to another program that has the port.
  private func connect() -> Bool {
    guard let address = ListeningSocket.all(in: process.tree).first(where: { $0.address.port == subscription.port })?.destination else {
      return false
    }
    guard subscription.transport == .tcp else {
      upstream = supervisor.webUpstreams.add(address)
      return true
    }
    connection = try? OwnedDescriptor(tg_socket(address.isIPv4 ? AF_INET : AF_INET6, Int32(SOCK_STREAM.rawValue)), from: "socket")
    guard let connection else { return false }
    return address.withSockaddr { Glibc.connect(connection.number, $0, $1) } == 0 || errno == EINPROGRESS
  }

  private func delivered() {
    (batch, exchange, failures) = (nil, nil, 0)
    if let alarm = alarm.take() { supervisor.worker.cancel(alarm: alarm) }
    if !buffer.isEmpty { after(due - min(due, supervisor.worker.now), attempt) }
  }

  private func retry(_ cause: String) {
    close()
    batch?.sent = 0
    after(TelemetrySubscriber.retryDelay << UInt64(min(failures, TelemetrySubscriber.doublingsMax)), attempt)
    failures += 1
    guard failures == TelemetrySubscriber.doublingsMax else { return }
    process.log.notice("cannot deliver telemetry to the extension \(Shown.text(name)) on port \(subscription.port): \(cause)")
  }
}
