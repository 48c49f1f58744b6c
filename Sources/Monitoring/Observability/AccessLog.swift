// A log of requests: one ring buffer for each worker, and the thread that drains them. Workers never wait for it.
import CEpoll
import Config
import Glibc
import Runtime
import Synchronization

/// One line a request, in a file or wherever else lines go. Those of one worker keep their order; those of different workers may change
/// places within the writer's interval. A process that is killed loses what it logged in its last 200 ms.
public final class AccessLog: Sendable {
  let core: Core
  private let thread: Locked<pthread_t?>

  /// Where the writer counts; to be collected beside the workers' cells. They outlive the log.
  public var cells: MetricCells { core.cells }

  /// Starts the writer.
  /// - Parameters:
  ///   - sink: where lines go.
  ///   - kind: under whose name it counts and complains.
  ///   - workers: how many will log; their `index` is below.
  ///   - logsQueries: also write the query of each target. Off by default: queries carry what must not be kept, such as tokens.
  ///   - log: hears when the file cannot be written.
  ///   - cells: where the writer, and nobody else, counts.
  public init(
    _ sink: any LineSink, kind: RequestLogKind = .access, workers: Int, registry: MetricRegistry, log: NodeLog, logsQueries: Bool = false,
    cells: MetricCells = MetricCells(), time: any TimeSource = SystemTime()
  ) throws(AccessLogFault) {
    core = try Core(
      sink, kind: kind, workers: workers, metrics: AccessLogMetrics(registry, kind), cells: cells, log: log, logsQueries: logsQueries,
      time: time)
    thread = Locked(AccessLog.start(core))
  }

  /// Where lines go that the configuration sends to `place`: a path, `stdout`, or syslog.
  /// - Throws: why the file cannot be opened.
  public static func sink(_ place: String, _ kind: RequestLogKind) throws(AccessLogFault) -> any LineSink {
    if place == OutputSink.place { return OutputSink() }
    guard place.hasPrefix(SyslogAddress.scheme), let address = try? SyslogAddress.parse(place) else { return try FileSink(place, kind) }
    return SyslogSink(address, name: place, kind)
  }

  /// Has all that is logged from now on go elsewhere; returns at once. What was logged before goes where it went.
  public func use(_ sink: any LineSink) { core.use(sink) }

  /// Without a `close` the writer finishes by itself and nobody waits for it.
  deinit {
    thread.withLock { thread in
      guard let running = thread else { return }
      core.tell(Core.end)
      pthread_detach(running)
    }
  }

  /// Opens the file anew, after somebody moved it away; returns at once. What was logged before goes to the old file.
  public func reopen() { core.tell(Core.reopen) }

  /// Writes what still waits and ends the writer; waits for it. What is logged afterwards is dropped.
  public func close() {
    thread.withLock { thread in
      guard let running = thread else { return }
      core.tell(Core.end)
      pthread_join(running, nil)
      thread = nil
    }
  }

  private static func start(_ core: Core) -> pthread_t {
    var all = sigset_t()
    var before = sigset_t()
    sigfillset(&all)
    // The thread inherits the mask: signals are for the threads that expect them.
    pthread_sigmask(SIG_SETMASK, &all, &before)
    defer { pthread_sigmask(SIG_SETMASK, &before, nil) }
    var thread = pthread_t()
    let context = Unmanaged.passRetained(core)
    let answer = pthread_create(
      &thread, nil,
      { context in
        // SAFETY: the creator passed a retained Core.
        Unmanaged<Core>.fromOpaque(context!).takeRetainedValue().run()
        return nil
      }, context.toOpaque())
    precondition(answer == 0, "no thread for the access log: \(String(cString: strerror(answer)))")
    return thread
  }

  // SAFETY: (@unchecked Sendable) a lane's worker side is touched by that worker alone, its other side and the writer by the thread
  // that runs `run`; the rest is atomic or never changes.
  final class Core: @unchecked Sendable {
    static let reopen: UInt8 = 1
    static let end: UInt8 = 2

    private let kind: RequestLogKind
    let lanes: UnsafeMutablePointer<AccessLogLane>
    let laneCount: Int
    let metrics: AccessLogMetrics
    let cells: MetricCells
    private let writer: AccessLogWriter
    /// What the writer is to use next.
    private let other = Locked<SinkBox?>(nil)
    private let wishes = Atomic<UInt8>(0)
    private let bell: Int32

    init(
      _ sink: any LineSink, kind: RequestLogKind, workers: Int, metrics: AccessLogMetrics, cells: MetricCells, log: NodeLog,
      logsQueries: Bool, time: any TimeSource
    ) throws(AccessLogFault) {
      self.kind = kind
      self.metrics = metrics
      self.cells = cells
      bell = eventfd(0, Int32(EFD_NONBLOCK | EFD_CLOEXEC))
      guard bell >= 0 else { throw AccessLogFault(path: sink.name, errno: errno, kind: kind) }
      laneCount = workers
      lanes = .allocate(capacity: max(workers, 1))
      for i in 0..<workers {
        (lanes + i).initialize(
          to: AccessLogLane(capacity: AccessLogLimits.ringBytes, bell: bell, logsQueries: logsQueries, time: time))
      }
      writer = AccessLogWriter(sink, kind: kind, lanes: lanes, count: workers, metrics: metrics, cells: cells, log: log)
    }

    deinit {
      lanes.deinitialize(count: laneCount)
      lanes.deallocate()
      Glibc.close(bell)
    }

    func tell(_ wish: UInt8) {
      wishes.bitwiseOr(wish, ordering: .releasing)
      eventfd_write(bell, 1)
    }

    func use(_ sink: any LineSink) {
      other.withLock { $0 = SinkBox(sink: sink) }
      tell(0)
    }

    /// The writer's life.
    func run() {
      tg_name_thread("\(kind)-log")
      while true {
        writer.wait(bell)
        var count: UInt64 = 0
        eventfd_read(bell, &count)
        let wished = wishes.exchange(0, ordering: .acquiring)
        let taken = other.withLock { other in
          defer { other = nil }
          return other
        }
        if let taken { writer.use(taken.sink) }
        if wished & Core.reopen != 0 { writer.reopen() }
        if wished & Core.end != 0 { return writer.finish() }
        writer.drain()
      }
    }
  }
}

/// A sink on its way to its writer.
///
/// SAFETY: (@unchecked Sendable) whoever has made it lets go of it when it is handed over.
private struct SinkBox: @unchecked Sendable {
  let sink: any LineSink
}
