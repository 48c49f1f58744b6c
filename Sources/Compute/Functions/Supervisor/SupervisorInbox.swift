// The way from any thread to the supervisor's thread.
import Runtime

enum SupervisorCommand: Sendable {
  case invoke(LocalCall, FunctionPool)
  case cancel(LocalCall)
  case pause(LocalCall, Bool)
  /// The caller has received this many streamed bytes.
  case consumed(LocalCall, Int)
  case activate([FunctionPool])
  case shutdown
}

/// A queue of commands that wakes the supervisor only when it stops being empty, so that a batch of calls costs one system call.
final class SupervisorInbox: Sendable {
  private struct State: Sendable {
    var commands: [SupervisorCommand] = []
    /// Nil while the inbox is closed.
    var wake: (@Sendable () -> Void)?
  }

  private let state: Locked<State> = Locked(State())

  func open(wake: @escaping @Sendable () -> Void) { state.withLock { $0.wake = wake } }

  /// Refuses further commands. Those that are already queued can still be taken.
  func close() { state.withLock { $0.wake = nil } }

  /// Returns false if the inbox is closed.
  @discardableResult
  func post(_ command: SupervisorCommand) -> Bool {
    let (isOpen, wake): (Bool, (@Sendable () -> Void)?) = state.withLock { state in
      guard let wake = state.wake else { return (false, nil) }
      state.commands.append(command)
      return (true, state.commands.count == 1 ? wake : nil)
    }
    wake?()
    return isOpen
  }

  func take() -> [SupervisorCommand] {
    state.withLock { state in
      defer { state.commands = [] }
      return state.commands
    }
  }
}
