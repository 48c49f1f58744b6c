// The settings of `--debug`: one function opens a debugger port and does not time out.
import APIModel

public struct FunctionDebugger: Codable, Sendable {
  /// Takes the place of the function's timeout, and of the time that a call may wait for it.
  static let timeoutMilliseconds: Int = 86_400_000

  /// The function's name.
  public var function: String
  /// Nil means the usual port of the function's language.
  public var port: UInt16?
  /// Whether the function's code is loaded only after a debugger has attached.
  public var waits: Bool

  public init(function: String, port: UInt16?, waits: Bool) { (self.function, self.port, self.waits) = (function, port, waits) }

  /// One process holds the port. It starts in advance, so that a debugger can attach before the first call.
  func adjust(_ definition: inout FunctionDefinition) {
    definition.timeoutMilliseconds = FunctionDebugger.timeoutMilliseconds
    (definition.concurrencyMin, definition.concurrencyMax) = (waits ? 0 : 1, 1)
    // The debugger's own memory counts against the limit.
    definition.memoryBytes += 1 << 30
  }
}

extension FunctionHostOptions {
  func debugger(for definition: FunctionDefinition) -> FunctionDebugger? { debugger?.function == definition.name ? debugger : nil }
}
