// Owns the way to an OpenTelemetry collector: OTLP over HTTP, as JSON, over the same engine that requests go by. What is sent, and when
// it is tried again, is up to who sends it.
import Cache
import Config
import Gateway
import Instrumentation
import Observability
import Proxy
import Runtime

/// Its settings follow the configuration.
public final class Collector: Sendable {
  /// Where it is, as the snapshot that is served by has it.
  private struct Target: Sendable {
    let settings: Configuration.OpenTelemetry
    let upstream: Int
    let name: String
  }

  private struct Shared: Sendable {
    var target: Target?
    var workers: [Worker] = []
    var log: NodeLog?
  }

  /// Nanoseconds for which an answer is waited for (the exporters' default, OTEL_EXPORTER_OTLP_TIMEOUT).
  private static let patience: UInt64 = 10_000_000_000
  /// OTLP specification, "Retryable Response Codes".
  private static let passing: Set<Int> = [429, 502, 503, 504]

  public let rejections: CollectorRejections = CollectorRejections()
  private let shared = Locked(Shared())

  public init() {}

  /// - Parameter workers: by which messages go.
  public func start(_ workers: [Worker], log: NodeLog) { shared.withLock { ($0.workers, $0.log) = (workers, log) } }

  /// Takes over where the collector is to be reached.
  /// - Parameter upstreams: of the snapshot, by name.
  public func use(_ settings: Configuration.OpenTelemetry?, upstreams: [String]) {
    let target = settings.flatMap { settings -> Target? in
      let name = settings.endpoint.server.name
      return upstreams.firstIndex(of: name).map { Target(settings: settings, upstream: $0, name: name) }
    }
    shared.withLock { $0.target = target }
  }

  /// - Parameter completion: called once, on any thread.
  public func post(_ signal: TelemetryText.Signal, _ message: [UInt8], _ completion: @escaping @Sendable (CollectorAnswer) -> Void) {
    let (target, workers) = shared.withLock { ($0.target, $0.workers) }
    guard let target else { return completion(.failed("nothing is served yet")) }
    let endpoint = target.settings.endpoint
    let packed = ServiceCall.packed(message)
    var fields = [("Host", endpoint.authority), ("Content-Type", "application/json")] + target.settings.headers.map { ($0.name, $0.value) }
    if packed != message { fields.append(("Content-Encoding", "gzip")) }
    let call = ServiceCall(path: endpoint.path + signal.path, fields: fields, body: packed)
    let delay: Locked<Duration?> = Locked(nil)
    call.post(by: workers, upstream: target.upstream, named: target.name, within: Collector.patience, isAwaited: false) { head in
      let asked: Duration? = CollectorResponse.retryDelay(HeadFields(head: head), now: SystemTime().wall())
      delay.withLock { $0 = asked }
    } _: { [self] answer in
      guard let answer else { return completion(.failed("\(target.name) does not answer")) }
      if (200..<300).contains(answer.status) {
        guard let (rejected, message) = CollectorResponse.partialSuccess(in: answer.body) else { return completion(.taken) }
        rejections.note(rejected, of: signal, message: message, log: shared.withLock { $0.log })
        return completion(rejected == 0 ? .taken : .partlyTaken(rejected: Int(clamping: rejected)))
      }
      let words = "\(target.name) responded with \(answer.status): \(Shown.text(String(decoding: answer.body.prefix(300), as: UTF8.self)))"
      guard Collector.passing.contains(answer.status) else { return completion(.refused(words)) }
      completion(delay.withLock { $0 }.map { .postponed(words, $0) } ?? .failed(words))
    }
  }
}
