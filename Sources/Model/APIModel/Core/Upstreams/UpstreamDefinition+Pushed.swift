// The default settings of an upstream whose endpoints a source keeps up to date.

extension UpstreamDefinition {
  /// The source decides which endpoints are ready, so none is ejected: one route's errors must not affect the other routes of a backend.
  /// - Parameter endpoints: if there is none, requests get 503.
  public init(name: String, pushed endpoints: [Endpoint]) {
    self.init(
      name: name, endpoints: endpoints, protocol: .http1, balance: .leastRequests,
      ejection: Ejection(
        consecutive: 0, failureRatio: 0, minRequests: 20, interval: .seconds(10), baseTime: .seconds(30), maxTime: .seconds(300),
        maxShare: 0.5),
      panicThreshold: 0.5, limits: Limits(connections: 16_384, pending: 16_384, requests: 65_536, isAdaptive: false),
      retries: Retries(
        onConnectFailure: true, onReset: true, onTimeout: false, onRefusedStream: true, onStatuses: StatusSet([]), attempts: 3,
        budgetRatio: 0.2, budgetMinPerSecond: 100, unsafeMethods: false),
      timeouts: Timeouts(connect: .seconds(5), firstByte: .seconds(60), idle: .seconds(300), request: .zero), slowStart: .zero,
      keepalive: Keepalive(connections: 64, idle: .seconds(50)), zoneAware: false, host: .preserve)
  }
}
