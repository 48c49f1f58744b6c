// What the log collector needs to know about the log groups that the management APIs store.

public protocol LogGroupSettings: Sendable {
  /// Calls `onChange` after each change to a log group. The change counts as applied when it returns.
  func observe(_ onChange: @escaping @Sendable () -> Void)
  /// Returns a test for stored events that have expired or whose group was deleted.
  /// - Parameter now: milliseconds since 1970.
  func obsolescenceTest(now: UInt64) throws -> (LogStreamSummary) -> Bool
  /// The group that a stage's access log settings name, if any.
  func accessLogGroup(api: String, stage: String) -> String?
}
