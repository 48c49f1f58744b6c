// Takes the access, execution and function logs of a node, and hands them to its log store and its export.
import Config
import Dispatch
import Gateway
import Observability
import Proxy
import Runtime
import Synchronization

/// Workers only add to a buffer. Everything else runs on the collector's queue or on the thread of an API call.
///
/// SAFETY: (@unchecked Sendable) inherited; all mutable state is behind locks.
public final class LogCollector: ExchangeCollector, @unchecked Sendable {
  private enum Source: Hashable, Sendable {
    case function(String)
    /// By API id and stage.
    case stage(String, String)
    case access
    case group(String)
    /// Each line names its own group.
    case execution
  }

  private struct Buffer {
    var lines: [(source: Source, time: WallTime, text: [UInt8])] = []
    var bytes: Int = 0
    var dropped: Int = 0
  }

  private final class Lane: Sendable {
    let buffer: Locked<Buffer> = Locked(Buffer())
  }

  private struct State {
    var store: LogStore?
    var records: (any LogGroupSettings)?
    var declared: StackLogGroups = StackLogGroups()
    var node: String = ""
    var log: NodeLog?
    var bytesMax: Int = 0
    var export: LogExport?
    var lastSerial: UInt64 = 0
    var isFailing: Bool = false
    var timer: (any DispatchSourceTimer)?
    var lastExpiry: UInt64 = 0
  }

  /// For each lane. Lines beyond it are dropped and counted.
  private static let bufferBytesMax: Int = 4 << 20
  private static let interval: DispatchTimeInterval = .milliseconds(250)
  private static let expiryIntervalMilliseconds: UInt64 = 60_000

  private let lanes: [Lane] = (0..<16).map { _ in Lane() }
  private let queue: DispatchQueue = DispatchQueue(label: "log-store")
  private let state: Locked<State> = Locked(State())
  private let salt: UInt64 = UInt64.random(in: 0..<1_024)

  public override init() { super.init() }

  // MARK: Life cycle

  public func attach(_ records: any LogGroupSettings, node: Configuration.LocalNode, log: NodeLog) {
    state.withLock { ($0.store, $0.records, $0.node, $0.log) = (LogStore(data: node.data), records, node.name, log) }
    records.observe { [weak self] in self?.flush(expires: true) }
  }

  public func use(_ configuration: Configuration) {
    // Only deployers can read the store.
    let bytesMax: Int = configuration.admin.deployers.isEmpty ? 0 : configuration.log.storeBytes
    let isWanted: Bool = bytesMax > 0 || configuration.log.cloudWatch != nil
    let retired: LogExport? = state.withLock { state in
      state.bytesMax = bytesMax
      if isWanted && state.timer == nil {
        let timer: any DispatchSourceTimer = DispatchSource.makeTimerSource(queue: queue)
        timer.setEventHandler { [weak self] in self?.drain(expires: false) }
        timer.schedule(deadline: .now() + LogCollector.interval, repeating: LogCollector.interval)
        timer.resume()
        state.timer = timer
      }
      guard state.export?.settings != configuration.log.cloudWatch, let log = state.log else { return nil }
      defer { state.export = configuration.log.cloudWatch.map { LogExport($0, log: log) } }
      return state.export
    }
    isOn.store(isWanted, ordering: .relaxed)
    if let retired { DispatchQueue.global().async { retired.close() } }
  }

  public func use(_ declared: StackLogGroups) { state.withLock { $0.declared = declared } }

  public var declared: StackLogGroups { state.withLock { $0.declared } }

  /// Stores and exports what is waiting. Later lines are dropped.
  public func close() {
    isOn.store(false, ordering: .relaxed)
    flush()
    let last: State = state.withLock { state in
      defer { state = State() }
      return state
    }
    last.timer?.cancel()
    last.store?.close()
    last.export?.close()
  }

  // MARK: Taking lines

  public func add(function: String, _ line: String) {
    if isOn.load(ordering: .relaxed) { add(.function(function), Array(line.utf8) + [0x0A], at: SystemTime().wall(), lane: lanes.count - 1) }
  }

  public func add(_ line: String, toGroup name: String, lane: Int) {
    if isOn.load(ordering: .relaxed) { add(.group(name), Array(line.utf8), at: SystemTime().wall(), lane: lane) }
  }

  public override func add(_ exchange: ExchangeRef, _ worker: Worker, _ application: Application, logsAll: Bool) {
    if let lines = application.executionLines(exchange) { add(.execution, lines, at: SystemTime().wall(), lane: worker.index) }
    let stage: StageIdentity? = AccessRecord.stage(loggedBy: exchange)
    guard !exchange.isOfPeer, logsAll || stage != nil else { return }
    let now: WallTime = SystemTime().wall()
    var line: TextBuffer = TextBuffer()
    var (date, key): (RFC3339Writer, String) = (RFC3339Writer(), application.callerName(exchange.pointee.caller))
    key.withUTF8 { key in
      AccessRecord(
        exchange, time: WallTime(nanoseconds: now.nanoseconds &- (exchange.pointee.ended &- exchange.pointee.started)),
        route: application.routeText(exchange.pointee.route), apiKey: ByteView(key.baseAddress ?? StaticString("").utf8Start, key.count),
        includesQuery: false
      ).writeLine(of: exchange, to: &line, date: &date)
    }
    if line.count > 1 { add(stage.map { .stage($0.apiID, $0.stage) } ?? .access, line.bytes.dropLast(), at: now, lane: worker.index) }
  }

  private func add(_ source: Source, _ text: [UInt8], at time: WallTime, lane: Int) {
    lanes[lane % lanes.count].buffer.withLock { buffer in
      guard buffer.bytes < LogCollector.bufferBytesMax else { return buffer.dropped += 1 }
      buffer.lines.append((source, time, text))
      buffer.bytes += text.count + LogEvent.overheadBytes
    }
  }

  // MARK: Storing

  /// The store with everything that was logged so far. Nil if the node stores no logs.
  public func currentStore() -> LogStore? {
    flush()
    return state.withLock { $0.bytesMax > 0 ? $0.store : nil }
  }

  /// Stores the events of a `PutLogEvents` call.
  /// - Returns: false if the node stores no logs.
  public func put(_ events: [(time: UInt64, message: String)], group: String, stream: String) throws -> Bool {
    guard let store = currentStore() else { return false }
    let numbered: [LogEvent] = events.map { event($0.message, at: $0.time, stream: stream) }
    try store.append(numbered, group: group, stream: stream, now: SystemTime().wall().milliseconds, bytesMax: state.withLock(\.bytesMax))
    return true
  }

  private func flush(expires: Bool = false) { queue.sync { drain(expires: expires) } }

  private func event(_ message: String, at time: UInt64, stream: String) -> LogEvent {
    let serial: UInt64 = state.withLock { state in
      state.lastSerial = max(state.lastSerial + 1_024, SystemTime().wall().nanoseconds & ~1_023 | salt)
      return state.lastSerial
    }
    // Cutting a character leaves a replacement of up to three bytes.
    let isLong: Bool = message.utf8.count > LogEvent.messageBytesMax
    let text: String = isLong ? String(decoding: message.utf8.prefix(LogEvent.messageBytesMax - 3), as: UTF8.self) : message
    return LogEvent(position: LogPosition(time: time, serial: serial), stream: stream, message: text)
  }

  private func drain(expires: Bool) {
    let (now, current): (UInt64, State) = (SystemTime().wall().milliseconds, state.withLock { $0 })
    var (groups, names, dropped): ([String: [LogEvent]], [Source: String], Int) = ([:], [:], 0)
    for lane in lanes {
      let taken: Buffer = lane.buffer.withLock { buffer in
        defer { buffer = Buffer() }
        return buffer
      }
      dropped += taken.dropped
      for (source, time, text) in taken.lines {
        func add(_ message: ArraySlice<UInt8>, to group: String) {
          groups[group, default: []].append(event(String(decoding: message, as: UTF8.self), at: time.milliseconds, stream: current.node))
        }
        guard source == .execution else {
          names[source] = names[source] ?? groupName(of: source, current.records)
          add(text[...], to: names[source] ?? "")
          continue
        }
        // The time, the group and the message.
        for parts in text.split(separator: 0x0A).map({ $0.split(separator: 0x20, maxSplits: 2) }) where parts.count == 3 {
          add(parts[2], to: String(decoding: parts[1], as: UTF8.self))
        }
      }
    }
    if dropped > 0 { current.log?.warning("log events were dropped because the log store is too slow", ["events": JSONValue(dropped)]) }
    current.export?.add(groups)
    guard let store = current.store else { return }
    do {
      for (group, events) in groups where current.bytesMax > 0 {
        try store.append(events, group: group, stream: current.node, now: now, bytesMax: current.bytesMax)
      }
      if let records = current.records, expires || now > current.lastExpiry + LogCollector.expiryIntervalMilliseconds {
        state.withLock { $0.lastExpiry = now }
        try store.remove(where: try records.obsolescenceTest(now: now, declared: current.declared))
      }
      if !groups.isEmpty { state.withLock { $0.isFailing = false } }
    } catch {
      if !current.isFailing { current.log?.error("cannot write the log store; its new events are lost", ["reason": .string("\(error)")]) }
      state.withLock { $0.isFailing = true }
    }
  }

  public func accessLogGroup(api: String, stage: String) -> String { groupName(of: .stage(api, stage), state.withLock { $0.records }) }

  private func groupName(of source: Source, _ records: (any LogGroupSettings)?) -> String {
    switch source {
    case .function(let name): return "/aws/lambda/\(name)"
    case .group(let name): return name
    case .access, .execution: return "/tidegate/access"
    case .stage(let api, let stage):
      let named: String? = declared.accessLogs["\(api)/\(stage)"] ?? records?.accessLogGroup(api: api, stage: stage)
      return named ?? "API-Gateway-Access-Logs_\(api)/\(stage.filter { $0 != "$" })"
    }
  }
}

extension WallTime {
  fileprivate var milliseconds: UInt64 { nanoseconds / 1_000_000 }
}
