// Drains the workers' ring buffers into a `LineSink`, and handles a sink that is slow or fails. It runs on the log's own thread.
import Glibc
import Runtime

/// What a log of requests holds.
public enum RequestLogKind: String, Sendable {
  /// A line a request.
  case access
  /// How stages carried requests out.
  case execution
  /// Spans on their way to a collector.
  case trace
  /// The output of Lambda functions.
  case function
  /// The records of web ACLs.
  case waf
}

/// Why a log of requests cannot be opened.
public struct AccessLogFault: Error, Equatable, CustomStringConvertible {
  public let path: String
  public let errno: Int32
  public var kind = RequestLogKind.access

  public var description: String { "the \(kind) log `\(path)` cannot be opened: \(String(cString: strerror(errno)))" }
}

/// Handles of a log's metrics.
struct AccessLogMetrics: Sendable {
  let dropped: CounterHandle
  let errors: CounterHandle

  init(_ registry: MetricRegistry, _ kind: RequestLogKind = .access) {
    dropped = made { () throws(MetricError) in
      try registry.counter(
        "tidegate_\(kind)_log_dropped_total", help: "Lines dropped from the \(kind) log because its destination was too slow.")
    }
    errors = made { () throws(MetricError) in
      try registry.counter("tidegate_\(kind)_log_errors_total", help: "Failed attempts to write or open the \(kind) log.")
    }
  }
}

/// Empties lanes into a sink. Confined to one thread.
final class AccessLogWriter {
  private let kind: RequestLogKind
  private let lanes: UnsafeMutablePointer<AccessLogLane>
  private let laneCount: Int
  private let metrics: AccessLogMetrics
  private let cells: MetricCells
  private let log: NodeLog
  private var sink: any LineSink
  /// The lane to begin with: the one of whose line the sink has the first part, if any.
  private var next = 0
  private var isMidLine = false
  /// The sink will take more as soon as it can be written to.
  private var isBusy = false
  private var isFailing = false

  init(
    _ sink: any LineSink, kind: RequestLogKind = .access, lanes: UnsafeMutablePointer<AccessLogLane>, count: Int,
    metrics: AccessLogMetrics, cells: MetricCells, log: NodeLog
  ) {
    self.sink = sink
    self.kind = kind
    self.lanes = lanes
    laneCount = count
    self.metrics = metrics
    self.cells = cells
    self.log = log
  }

  /// Waits until there may be something to do.
  /// - Parameters:
  ///   - bell: readable when somebody calls.
  ///   - milliseconds: the longest wait; nil for the sink's interval.
  func wait(_ bell: Int32, atMost milliseconds: Int32? = nil) {
    var watched = [pollfd(fd: bell, events: Int16(POLLIN), revents: 0)]
    if isBusy && sink.descriptor >= 0 { watched.append(pollfd(fd: sink.descriptor, events: Int16(POLLOUT), revents: 0)) }
    poll(&watched, nfds_t(watched.count), milliseconds ?? sink.interval)
  }

  /// Writes what waits.
  /// - Returns: false when the sink did not take all of it; the rest keeps waiting.
  @discardableResult
  func drain() -> Bool {
    for step in 0..<laneCount {
      let index = (next + step) % laneCount
      guard empty(index) else {
        next = index
        return false
      }
      // Not after a failure: a worker that called again at once would make this thread spin on a full disk.
      lanes[index].heard()
    }
    next = 0
    return true
  }

  private func empty(_ index: Int) -> Bool {
    var (first, second) = lanes[index].waiting()
    isBusy = false
    while !first.isEmpty {
      var isEnough = false
      let done: Int
      switch sink.write(first, second) {
      case .taken(let n, let lost):
        done = n
        if lost > 0 { cells.add(metrics.dropped, UInt64(lost)) }
        if n > 0 && isFailing { recovered() }
      case .refused(let n, let lines, let reason):
        done = n
        cells.add(metrics.dropped, UInt64(lines))
        failed(reason)
      case .failed(let reason):
        done = 0
        failed(reason)
      case .enough(let n):
        (done, isEnough) = (n, true)
        if isFailing { recovered() }
      case .busy: (done, isBusy) = (0, true)
      }
      if done == 0 { return false }
      isMidLine = (done <= first.count ? first[done - 1] : second[done - first.count - 1]) != UInt8(ascii: "\n")
      lanes[index].consume(done)
      if isEnough { return true }
      // What has come meanwhile waits for the next time.
      if done < first.count {
        first = UnsafeBufferPointer(rebasing: first[done...])
      } else {
        (first, second) = (UnsafeBufferPointer(rebasing: second[(done - first.count)...]), UnsafeBufferPointer(rebasing: second[..<0]))
      }
    }
    return true
  }

  private func failed(_ reason: String) {
    cells.add(metrics.errors)
    if isFailing { return }
    isFailing = true
    log.error(
      "cannot write a request log", ["log": .string(kind.rawValue), "to": .string(sink.name), "cause": .string(reason)])
  }

  private func recovered() {
    isFailing = false
    log.info("a request log is writable again", ["log": .string(kind.rawValue), "to": .string(sink.name)])
  }

  /// What was logged so far goes to the old file, what comes to a new one of the same name. When that cannot be opened, the old one
  /// stays.
  func reopen() {
    drain()
    do throws(AccessLogFault) {
      try sink.reopen()
      if isMidLine { dropLine(lanes + next) }
    } catch {
      cells.add(metrics.errors)
      log.error(
        "cannot reopen a request log",
        ["log": .string(kind.rawValue), "to": .string(sink.name), "cause": .string(String(cString: strerror(error.errno)))])
    }
  }

  /// What was logged so far goes to the old sink, what comes to another.
  func use(_ other: any LineSink) {
    sink.end()
    drain()
    if isMidLine { dropLine(lanes + next) }
    sink = other
    isFailing = false
  }

  /// The rest of a line whose beginning stands in the old file.
  private func dropLine(_ lane: UnsafeMutablePointer<AccessLogLane>) {
    isMidLine = false
    let (first, second) = lane.pointee.waiting()
    if let end = first.firstIndex(of: UInt8(ascii: "\n")) {
      lane.pointee.consume(end + 1)
    } else if let end = second.firstIndex(of: UInt8(ascii: "\n")) {
      lane.pointee.consume(first.count + end + 1)
    }
    cells.add(metrics.dropped)
  }

  /// Writes what still waits; what the sink does not take within two seconds is lost, and counted.
  func finish() {
    sink.end()
    let last = SystemTime().monotonic() + .seconds(2)
    var isDone = drain()
    while !isDone && isBusy && SystemTime().monotonic() < last {
      wait(-1, atMost: 100)
      isDone = drain()
    }
    if isDone { return }
    var lost = 0
    for index in 0..<laneCount {
      let (first, second) = lanes[index].waiting()
      for piece in [first, second] { lost += piece.count { $0 == UInt8(ascii: "\n") } }
      lanes[index].consume(first.count + second.count)
    }
    cells.add(metrics.dropped, UInt64(lost))
    log.error(
      "request log lines were lost at shutdown",
      ["log": .string(kind.rawValue), "to": .string(sink.name), "lines": JSONValue(lost)])
  }
}
