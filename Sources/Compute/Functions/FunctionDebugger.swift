// The settings of `--debug`: one function opens a debugger port and does not time out.
import APIModel
import Runtime

public final class FunctionDebugger: Sendable {
  /// Takes the place of the function's timeout, and of the time that a call may wait for it.
  static let timeoutMilliseconds: Int = 86_400_000

  /// Nil means the usual port of the function's language.
  let port: UInt16?
  /// Whether the function's code is loaded only after a debugger has attached.
  let waits: Bool
  fileprivate let function: Locked<String?> = Locked(nil)

  public init(port: UInt16?, waits: Bool) { (self.port, self.waits) = (port, waits) }

  /// Call it before the function is prepared.
  public func select(function name: String) { function.withLock { $0 = name } }

  /// One process holds the port. It starts in advance, so that a debugger can attach before the first call.
  func adjust(_ definition: inout FunctionDefinition) {
    definition.timeoutMilliseconds = FunctionDebugger.timeoutMilliseconds
    (definition.concurrencyMin, definition.concurrencyMax) = (waits ? 0 : 1, 1)
    // The debugger's own memory counts against the limit.
    definition.memoryBytes += 1 << 30
  }
}

extension FunctionHostOptions {
  func debugger(for definition: FunctionDefinition) -> FunctionDebugger? {
    debugger?.function.withLock({ $0 }) == definition.name ? debugger : nil
  }
}
