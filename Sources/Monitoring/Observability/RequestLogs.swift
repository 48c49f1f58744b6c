// A node's access log, execution log and trace export, which are opened, reopened and closed together.
import Config
import Runtime

/// Nil for what is not written.
public struct RequestLogs {
  public var access: AccessLog?
  public var execution: AccessLog?
  /// Spans for a collector.
  public var traces: AccessLog?

  public init(access: AccessLog? = nil, execution: AccessLog? = nil, traces: AccessLog? = nil) {
    (self.access, self.execution, self.traces) = (access, execution, traces)
  }

  public func reopen() {
    access?.reopen()
    execution?.reopen()
  }

  public func close() {
    access?.close()
    execution?.close()
    traces?.close()
  }

  /// The logs after a change of the configuration. One whose lines only go elsewhere stays, so that requests under way lose none.
  /// - Parameters:
  ///   - before: nil at a start.
  ///   - spans: makes the place for spans.
  ///   - begin: makes a log that was not there.
  /// - Returns: the logs, and those that nobody writes to any more.
  public func changed(
    from before: Configuration?, to after: Configuration, spans: (Configuration.OpenTelemetry, _ node: String) -> any LineSink,
    begin: (any LineSink, RequestLogKind) throws -> AccessLog
  ) throws -> (logs: RequestLogs, retired: RequestLogs) {
    var (logs, retired) = (self, RequestLogs())
    // What is open goes over last of all, so that nothing has changed where one of them fails.
    var moves: [(log: AccessLog, sink: any LineSink)] = []
    func change(_ log: WritableKeyPath<RequestLogs, AccessLog?>, _ kind: RequestLogKind, _ sink: (any LineSink)?) throws {
      guard let sink else {
        (retired[keyPath: log], logs[keyPath: log]) = (logs[keyPath: log], nil)
        return
      }
      if let known = logs[keyPath: log] { moves.append((known, sink)) } else { logs[keyPath: log] = try begin(sink, kind) }
    }
    if before?.log.access != after.log.access { try change(\.access, .access, after.log.access.map { try AccessLog.sink($0, .access) }) }
    if before?.log.execution != after.log.execution {
      try change(\.execution, .execution, after.log.execution.map { try AccessLog.sink($0, .execution) })
    }
    // Where it is, is the collector's to know.
    if before?.openTelemetry?.service != after.openTelemetry?.service {
      try change(\.traces, .trace, after.openTelemetry.map { spans($0, after.node.name) })
    }
    for move in moves { move.log.use(move.sink) }
    return (logs, retired)
  }
}
