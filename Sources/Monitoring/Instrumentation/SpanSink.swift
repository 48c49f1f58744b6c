// Owns spans on their way from the workers' lanes to the collector: one message at a time, whose lines stay in their lane until the
// collector has taken them. So a collector that is away costs no memory of its own, and what no longer fits a lane is dropped and counted
// there.
import Dispatch
import Observability
import Runtime

public final class SpanSink: LineSink {
  public typealias Post = @Sendable (_ message: [UInt8], _ completion: @escaping @Sendable (CollectorAnswer) -> Void) -> Void

  /// What the collector says of one message.
  private final class Coming: Sendable {
    let answer = Locked<CollectorAnswer?>(nil)
    let semaphore = DispatchSemaphore(value: 0)
  }

  /// Seconds for which an answer is waited for at the end.
  private static let lastPatience = 2.0
  /// Seconds until a message is sent again, doubled with each time.
  private static let pauses = 1.0...60.0

  public let name: String
  /// Between two messages, of which each has the spans of one worker.
  public let interval: Int32 = 100
  private let frame: (start: [UInt8], end: [UInt8])
  private let post: Post
  private let time: any TimeSource
  private var underWay: (bytes: Int, lines: Int)?
  private var coming = Coming()
  private var isEnding = false
  private var pause = pauses.lowerBound
  private var waitsUntil = MonotonicTime.zero

  public init(name: String, _ resource: TelemetryResource, time: any TimeSource = SystemTime(), post: @escaping Post) {
    (self.name, self.post, self.time) = (name, post, time)
    frame = TelemetryText.Signal.traces.frame(resource)
  }

  public func reopen() {}

  public func end() { isEnding = true }

  public func write(_ first: UnsafeBufferPointer<UInt8>, _ second: UnsafeBufferPointer<UInt8>) -> LineOutcome {
    if let outcome = underWay.flatMap(settled) { return outcome }
    if underWay != nil || time.monotonic() < waitsUntil { return .busy }
    send(first, second)
    return isEnding ? underWay.flatMap(settled) ?? .busy : .busy
  }

  /// What became of the message that was sent last; nil while nobody knows.
  private func settled(_ message: (bytes: Int, lines: Int)) -> LineOutcome? {
    if isEnding && coming.semaphore.wait(timeout: .now() + SpanSink.lastPatience) == .timedOut { return nil }
    guard let answer = coming.answer.withLock({ $0 }) else { return nil }
    underWay = nil
    switch answer {
    case .taken:
      pause = SpanSink.pauses.lowerBound
      return isEnding ? .taken(message.bytes) : .enough(message.bytes)
    case .partlyTaken(let rejected):
      pause = SpanSink.pauses.lowerBound
      return .taken(message.bytes, lost: min(rejected, message.lines))
    case .postponed(let reason, let delay):
      waitsUntil = time.monotonic() + delay
      return .failed(reason)
    case .refused(let reason): return .refused(message.bytes, lines: message.lines, reason)
    case .failed(let reason):
      waitsUntil = time.monotonic() + .seconds(pause)
      pause = min(pause * 2, SpanSink.pauses.upperBound)
      return .failed(reason)
    }
  }

  private func send(_ first: UnsafeBufferPointer<UInt8>, _ second: UnsafeBufferPointer<UInt8>) {
    let newline = UInt8(ascii: "\n")
    var message = frame.start
    message.reserveCapacity(message.count + first.count + second.count + frame.end.count)
    var lines = 0
    for piece in [first, second] {
      for byte in piece {
        if byte == newline { lines += 1 }
        message.append(byte == newline ? UInt8(ascii: ",") : byte)
      }
    }
    message.removeLast()
    message += frame.end
    underWay = (first.count + second.count, lines)
    coming = Coming()
    post(message) { [coming] answer in
      coming.answer.withLock { $0 = answer }
      coming.semaphore.signal()
    }
  }
}
