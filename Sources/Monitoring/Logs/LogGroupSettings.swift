// What the log collector needs to know about the log groups that the management APIs store and that stacks declare.
import APIModel

public protocol LogGroupSettings: Sendable {
  /// Calls `onChange` after each change to a log group. The change counts as applied when it returns.
  func observe(_ onChange: @escaping @Sendable () -> Void)
  /// Returns a test for stored events that have expired or whose group was deleted.
  /// - Parameter now: milliseconds since 1970.
  func obsolescenceTest(now: UInt64, declared: StackLogGroups) throws -> (LogStreamSummary) -> Bool
  /// The group that a stage's access log settings name, if any.
  func accessLogGroup(api: String, stage: String) -> String?
}

/// The log groups of the templates under `stacks:`.
public struct StackLogGroups: Sendable {
  /// By name.
  public let groups: [String: LogGroupDefinition]
  /// The names of groups, by `API/STAGE`.
  let accessLogs: [String: String]

  public init(_ groups: [LogGroupDefinition] = [], accessLogs: [String: String] = [:]) {
    self.groups = Dictionary(groups.map { ($0.name, $0) }) { $1 }
    self.accessLogs = accessLogs
  }
}
