// The node's one function host, which deployed and uploaded functions share. It starts when the first function needs it.
import Runtime

/// Any thread may use it.
public final class SharedFunctionHost: Sendable {
  public enum Source: Sendable { case deployed, uploaded }

  private struct State {
    var host: FunctionHost?
    var active: [Source: [LocalFunction]] = [:]
    var isShutDown: Bool = false
  }

  private let state: Locked<State> = Locked(State())

  public init() {}

  /// Nil until a function has needed it.
  public var running: FunctionHost? { state.withLock { $0.host } }

  public func start(_ options: FunctionHostOptions) throws -> FunctionHost {
    try state.withLock { state in
      guard !state.isShutDown else { throw FunctionError("the node is stopping") }
      let host: FunctionHost = try state.host ?? FunctionHost(options)
      state.host = host
      return host
    }
  }

  /// Replaces the served functions of one source.
  public func activate(_ functions: [LocalFunction], from source: Source) {
    state.withLock { state in
      state.active[source] = functions
      state.host?.activate(state.active.values.flatMap { $0 })
    }
  }

  public func shutdown() { state.withLock { exchange(&$0, with: State(isShutDown: true)) }.host?.shutdown() }
}
