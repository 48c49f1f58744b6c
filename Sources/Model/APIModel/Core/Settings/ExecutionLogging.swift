// The settings of a stage's execution log.

/// How much a stage writes down.
public struct ExecutionLogging: Hashable, Sendable {
  public enum Level: String, Hashable, Sendable, CaseIterable {
    /// Requests that the gateway itself answered with an error.
    case error
    case info
  }

  public var level: Level
  /// Also parameters, header fields and bodies: `dataTraceEnabled`.
  public var tracesData: Bool

  public init(level: Level, tracesData: Bool = false) { (self.level, self.tracesData) = (level, tracesData) }
}
