// The settings of a FunctionHost, and the values that it reports.
import AWSWire
import Glibc

/// The settings that apply to all functions of a node.
public struct FunctionHostOptions: Sendable {
  public enum Isolation: Sendable {
    /// Each process runs in a sandbox that shows only system files, its interpreter and its own code.
    case bubblewrap
    /// Processes run with the node's user and see its files.
    case none
  }

  public var isolation: Isolation
  /// Holds bootstraps, scratch folders and installed Python packages. It is created if it is missing.
  public var stateFolder: String
  public var region: String = "us-east-1"
  public var account: String = "123456789012"
  /// Files and folders that stay invisible in the sandbox even if they are inside `/usr` or an interpreter's prefix.
  public var hiddenPaths: [String] = []
  /// Variables for every function. A function's own variables override them.
  public var environment: [String: String] = [:]
  /// Where Python packages are installed. Nil means `stateFolder`.
  public var toolsFolder: String?
  /// Receives log lines without a line feed. It must not block. A carriage return stands for a line break within one message.
  public var log: @Sendable (_ function: String, _ line: String) -> Void = { _, _ in }
  public var warn: @Sendable (String) -> Void = { _ in }
  /// It must not block.
  public var retryLater: @Sendable (FailedInstallation) -> Void = { _ in }
  /// Installers are killed when it returns true.
  public var isStopping: @Sendable () -> Bool = { false }
  public var observer: (any FunctionObserver)?
  let versionCalls: VersionCalls = VersionCalls()
  public var tracer: (any CallTracer)?
  /// The folders that are searched for interpreters and `bwrap`, separated by colons.
  public var searchPath: String = getenv("PATH").map { String(cString: $0) } ?? "/usr/local/bin:/usr/bin:/bin"
  public var limits: FunctionLimits = FunctionLimits()
  /// Whether functions without isolation also find their files in `/var/task` and `/opt`, if bubblewrap works.
  public var showsLambdaPaths: Bool = false
  public var startsExtensions: Bool = true
  public var debugger: FunctionDebugger?

  public init(isolation: Isolation, stateFolder: String) {
    self.isolation = isolation
    self.stateFolder = stateFolder
  }
}

/// The limits that a function's definition does not set. Sizes of payloads are Lambda's.
public struct FunctionLimits: Sendable {
  public var requestBytesMax: Int = 6_291_456
  public var responseBytesMax: Int = 6_291_556
  public var streamBytesMax: Int = 200 << 20
  /// The streamed bytes that may be on their way to a caller before the function has to wait.
  public var streamWindowBytes: Int = 256 << 10
  /// The size of all events that wait for one function.
  public var queueBytesMax: Int = 128 << 20
  /// The size of all events that wait for any function.
  public var hostQueueBytesMax: Int = 512 << 20
  public var queueWaitMilliseconds: Int = 30_000
  /// A process must request its first event within this time plus the function's timeout.
  public var initMilliseconds: Int = 10_000

  public init() {}
}

/// Why functions cannot run on this node, or why one function cannot.
public struct FunctionError: Error, CustomStringConvertible, Sendable, Equatable {
  public let description: String

  public init(_ description: String) { self.description = description }
}

/// The state of one function, summed over its versions.
public struct FunctionStatus: Sendable, Equatable {
  public var name: String
  /// The runtime's identifier, or `command`.
  public var runtime: String
  public var processes: Int = 0
  /// The processes that have finished starting.
  public var initialized: Int = 0
  /// The processes that are handling a call.
  public var busy: Int = 0
  public var queued: Int = 0
  /// The processes that have initialized since the function was deployed on this node.
  public var coldStarts: Int = 0
  public var lastInitNanoseconds: UInt64?
  /// The type and message of the most recent failure.
  public var lastError: String?

  public init(name: String, runtime: String) {
    self.name = name
    self.runtime = runtime
  }
}
