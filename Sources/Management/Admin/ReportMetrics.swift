// The metrics that are computed from the workers' reports at each scrape: current values, and values per upstream endpoint.
import Proxy
import Runtime

enum ReportMetrics {
  static func families(_ report: WorkerReport, _ identity: AdminIdentity, _ uptimeSeconds: UInt64) -> [MetricFamily] {
    return [
      gauge(
        "tidegate_build_info", "Always 1. The labels identify the running build.", 1, ["version": identity.version, "node": identity.name]),
      gauge("tidegate_uptime_seconds", "Time since the serving process started.", Int(clamping: uptimeSeconds)),
      gauge("tidegate_workers", "Workers that reported their metrics.", report.workers),
      gauge("tidegate_configuration_revision", "Revision of the configuration in effect.", Int(clamping: report.revision)),
      gauge("tidegate_connections_open", "Open client connections.", report.connections),
      gauge("tidegate_requests_in_flight", "Requests in flight.", report.exchanges),
      gauge("tidegate_buffer_bytes", "Bytes buffered for requests and connections.", report.bufferBytes),
    ] + workers(report.loads) + endpoints(report.upstreams) + upstreams(report.upstreams)
  }

  private static func workers(_ loads: [WorkerLoad]) -> [MetricFamily] {
    func family(_ name: String, _ help: String, _ kind: MetricKind, _ value: (WorkerLoad) -> MetricValue) -> MetricFamily {
      let series = loads.map { MetricSeries(labels: ["worker": String($0.index)], value: value($0)) }
      return MetricFamily(name: name, help: help, kind: kind, series: series)
    }
    return [
      family("tidegate_worker_busy_seconds_total", "CPU time used by the worker's thread.", .counter) {
        .real(Double($0.busy) / 1e9)
      },
      family("tidegate_worker_connections", "Open client connections of the worker.", .gauge(.sum)) { .gauge(Int64($0.connections)) },
    ]
  }

  /// Of the certificates that listeners show.
  static func families(_ certificates: [(listener: String, certificate: TLSCertificate)], automatic: Set<String>) -> [MetricFamily] {
    let series = certificates.map { listener, certificate in
      var labels = [("listener", listener), ("subject", certificate.subject), ("serial", certificate.serial)]
      if let name = certificate.names.first, automatic.contains(name) { labels.append(("acme", name)) }
      return MetricSeries(labels: MetricLabels(labels), value: .gauge(certificate.notAfter))
    }
    let help = "Expiry time of a listener's certificate, in seconds since 1970. An automatic one has its name in `acme`."
    return [MetricFamily(name: "tidegate_certificate_not_after_seconds", help: help, kind: .gauge(.max), series: series)]
  }

  /// - Parameter seconds: nil where nothing is sent to CloudWatch.
  static func behind(_ seconds: Int?) -> MetricFamily {
    MetricFamily(
      name: "tidegate_cloudwatch_behind_seconds",
      help: "How far the export to CloudWatch (`metrics.cloudwatch`) lags behind the completed minutes.", kind: .gauge(.max),
      series: seconds.map { [MetricSeries(labels: .none, value: .gauge(Int64($0)))] } ?? [])
  }

  static func wrongSecrets(_ count: UInt64) -> MetricFamily {
    MetricFamily(
      name: "tidegate_admin_wrong_secrets_total", help: "Admin requests with a wrong token or password.",
      kind: .counter, series: [MetricSeries(labels: .none, value: .counter(count))])
  }

  private static func endpoints(_ upstreams: [UpstreamReport]) -> [MetricFamily] {
    func family(_ name: String, _ help: String, _ kind: MetricKind, _ value: (EndpointReport) -> MetricValue) -> MetricFamily {
      let series = upstreams.flatMap { upstream in
        upstream.endpoints.map { endpoint in
          MetricSeries(
            labels: ["upstream": upstream.name, "endpoint": endpoint.address.description, "host": endpoint.host], value: value(endpoint))
        }
      }
      return MetricFamily(name: name, help: help, kind: kind, series: series)
    }
    let now = MetricKind.gauge(.sum)
    return [
      family("tidegate_endpoint_healthy", "1 while the endpoint may take traffic.", now) { .gauge($0.isHealthy ? 1 : 0) },
      family("tidegate_endpoint_ejected", "1 while the endpoint is ejected.", now) { .gauge($0.isEjected ? 1 : 0) },
      family("tidegate_endpoint_requests_in_flight", "Requests in flight to the endpoint.", now) { .gauge(Int64($0.active)) },
      family("tidegate_endpoint_connections", "Connections to the endpoint.", now) { .gauge(Int64($0.connections)) },
      family("tidegate_endpoint_requests_total", "Attempts sent to the endpoint.", .counter) { .counter($0.requests) },
      family("tidegate_endpoint_failures_total", "Attempts that failed at the endpoint.", .counter) { .counter($0.failures) },
    ]
  }

  private static func upstreams(_ upstreams: [UpstreamReport]) -> [MetricFamily] {
    func family(_ name: String, _ help: String, _ kind: MetricKind, _ value: (UpstreamReport) -> MetricValue) -> MetricFamily {
      let series = upstreams.map { MetricSeries(labels: ["upstream": $0.name], value: value($0)) }
      return MetricFamily(name: name, help: help, kind: kind, series: series)
    }
    let refusals = upstreams.flatMap { upstream in
      [
        ("request", upstream.requestsRefused), ("waiting", upstream.pendingRefused), ("connection", upstream.connectionsRefused),
      ].map { MetricSeries(labels: ["upstream": upstream.name, "limit": $0.0], value: .counter($0.1)) }
    }
    return [
      family("tidegate_upstream_requests_waiting", "Requests that wait for a connection.", .gauge(.sum)) { .gauge(Int64($0.pending)) },
      family("tidegate_upstream_panic_picks_total", "Endpoint choices that ignored health because too few were healthy.", .counter) {
        .counter($0.panicPicks)
      },
      MetricFamily(
        name: "tidegate_upstream_refusals_total", help: "Requests and connections refused by the upstream's limits.", kind: .counter,
        series: refusals),
    ]
  }
}
