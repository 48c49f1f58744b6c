// The connection pools of the supervisor's engine: one for each running web server and telemetry listener.
import Proxy
import Runtime

/// Lives on the supervisor's thread.
final class WebUpstreams {
  /// Shorter than the keep-alive time of common servers, because a request that meets a closing connection cannot be repeated.
  private static let idleTimeout: UInt64 = 1_000_000_000

  private let worker: Worker
  private let api: RuntimeAPI
  private let registry: UpstreamRegistry
  private var upstreams: [String: UpstreamOptions] = [:]
  /// The index of each upstream in the engine's snapshot.
  private(set) var indexes: [String: Int32] = [:]
  private var serial: Int = 0

  init(worker: Worker, api: RuntimeAPI) { (self.worker, self.api, registry) = (worker, api, UpstreamRegistry(worker: worker)) }

  /// Returns the upstream's name. It changes the snapshot, so do not call it while the engine handles a message.
  func add(_ address: SocketAddress) -> String {
    serial += 1
    var options: UpstreamOptions = UpstreamOptions(
      name: "web-\(serial)", endpoints: [EndpointOptions(host: address.hostText, port: address.port)])
    // The function's timeout is the only deadline, and a call runs once.
    (options.timeouts.firstByte, options.timeouts.idle, options.ejection.consecutiveFailures) = (0, 0, 0)
    (options.retry, options.idleTimeout) = (RetryPolicy(conditions: []), WebUpstreams.idleTimeout)
    upstreams[options.name] = options
    let all: [UpstreamOptions] = upstreams.values.sorted { $0.name < $1.name }
    indexes = Dictionary(uniqueKeysWithValues: all.enumerated().map { ($1.name, Int32($0)) })
    worker.adopt(api.snapshot(upstreams: all), listings: registry.update(to: all))
    return options.name
  }

  /// The engine releases the pool with the next snapshot.
  func remove(_ name: String) { upstreams[name] = nil }
}
