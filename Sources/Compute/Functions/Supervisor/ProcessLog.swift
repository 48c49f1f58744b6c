// Reports the life of one function process to the log, to the tracer, and to extensions that subscribe to telemetry.
import AWSWire
import Glibc
import Runtime

/// Lives on the supervisor's thread. Durations are nanoseconds.
final class ProcessLog {
  private static let initLinesMax: Int = 100

  /// Set while the process has extensions.
  var telemetry: TelemetryStream?

  private let pool: FunctionPool
  private let platform: PlatformLog
  private let sink: @Sendable (String, String) -> Void
  private let tracer: (any CallTracer)?
  private let isConcurrent: Bool
  /// The traces of running calls. With one call at a time, the last trace stays until the next call begins.
  private var traces: [(requestID: String, trace: any CallTrace)] = []
  /// For the trace of the first call. Nil once that has begun.
  private var initLines: [String]? = []

  private var time: WallTime { pool.supervisor.wallTime }

  init(_ pool: FunctionPool) {
    (self.pool, platform, isConcurrent) = (pool, pool.platformLog, pool.plan.callsPerProcess > 1)
    (sink, tracer) = (pool.supervisor.options.log, pool.supervisor.options.tracer)
  }

  /// Among concurrent calls, a line belongs to the one whose request id it contains.
  func functionWrote(_ line: String) {
    write(line)
    telemetry?.add(.line(line, .function))
    if initLines?.count ?? .max < ProcessLog.initLinesMax, tracer?.isTracing == true { initLines?.append(line) }
    traces.first { !isConcurrent || strstr(line, $0.requestID) != nil }?.trace.log(line)
  }

  func extensionWrote(_ line: String) {
    write(line)
    telemetry?.add(.line(line, .extension))
  }

  func notice(_ text: String) { write(platform.notice(text, at: time)) }

  func initEnded(duration: UInt64, failure: InvocationFailure?) {
    if let failure { write(platform.failedInit(failure, duration: duration, at: time)) }
    telemetry?.add(.initEnded(duration: duration, failure: failure))
  }

  func callBegan(_ call: LocalCall) {
    if platform.logsEveryCall { write(platform.start(requestID: call.requestID, at: time)) }
    telemetry?.add(.callBegan(requestID: call.requestID, traceID: call.traceID))
    if !isConcurrent && !traces.isEmpty { traces = [] }
    let earlier: [String]? = initLines.take()
    guard let tracer, tracer.isTracing else { return }
    call.trace = tracer.trace(
      function: pool.name, requestID: call.requestID, traceID: call.traceID, event: call.request.payload,
      initNanoseconds: call.initDuration)
    guard let trace = call.trace else { return }
    for line in earlier ?? [] { trace.log(line) }
    traces.append((call.requestID, trace))
  }

  func callEnded(_ call: LocalCall, _ report: PlatformLog.Report, result: [UInt8]) {
    if let line = platform.end(requestID: report.requestID) { write(line) }
    if platform.logsEveryCall || report.failure != nil { write(platform.report(report, at: time)) }
    telemetry?.add(.callEnded(report, traceID: call.traceID, producedBytes: result.count))
    endTrace(of: call, result: result, failure: report.failure?.summary, duration: report.duration)
  }

  func callReturned(_ call: LocalCall) {
    endTrace(of: call, result: [], failure: "The process ended before it read the event; another one gets it", duration: 0)
  }

  private func endTrace(of call: LocalCall, result: [UInt8], failure: @autoclosure () -> String?, duration: UInt64) {
    guard let trace = call.trace.take() else { return }
    trace.end(result: result, failure: failure(), nanoseconds: duration)
    if isConcurrent { traces.removeAll { $0.trace === trace } }
  }

  private func write(_ line: String) { sink(pool.name, line) }
}
