// The result of a history query to the whole cluster.

public struct ClusterTraffic: Sendable {
  public var minutes: [MinuteKey: TrafficCount]
  /// Names of live nodes that did not respond.
  public var silent: [String]

  public init(minutes: [MinuteKey: TrafficCount], silent: [String]) {
    self.minutes = minutes
    self.silent = silent
  }
}
