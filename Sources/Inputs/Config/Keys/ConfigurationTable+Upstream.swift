// The configuration keys of one upstream.

extension ConfigurationTable {
  public static let upstream = SectionTable(
    name: "upstreams", doc: "A pool of interchangeable backend servers. Each worker has its own connections to it.",
    keys: [
      .required(
        "endpoints", .list(.either(.text(.endpoint), endpoint), atLeast: 1),
        "Servers: `host:port`, a URL, `unix:PATH`, `srv:_service._tcp.name`, or the long form. `https://` turns on `tls`. Names are "
          + "resolved again when their TTL expires."),
      .init(
        "dns_family", .choice(["auto", "ipv4", "ipv6"]), "auto",
        "Which addresses of a name are used. `auto` uses both families, except addresses to which this machine has no route."),
      .init(
        "protocol", .choice(["http1", "http2"]), "http1",
        "The protocol used with the endpoints. `http2` without `tls` uses prior knowledge (h2c). gRPC needs `http2`."),
      .optional("tls", .section(upstreamTLS), "Connect to the endpoints with TLS; `{}` for the defaults."),
      .init(
        "balance", .either(.choice(balancePolicies), balance), "least_requests",
        "Load balancing: a policy name, or the long form."),
      .optional("health", .section(health), "Active health checks. Without them, only `ejection` detects failing endpoints."),
      .init(
        "ejection", .section(ejection), "{}", "Passive health checks: endpoints whose requests fail leave the rotation for a while."),
      .init(
        "panic_threshold", .number(0...1), "0.5",
        "If less than this share of the endpoints is healthy, all of them are used regardless of health. 0 disables this."),
      .init("limits", .section(upstreamLimits), "{}", "Circuit breaking: requests over these limits get 503 immediately."),
      .init("retries", .section(retries), "{}", "Retries of failed requests on another endpoint."),
      .init("timeouts", .section(timeouts), "{}", "Timeouts for requests to the upstream."),
      .init(
        "slow_start", .duration(zero: "full share at once"), "0",
        "Time over which a new or recovered endpoint ramps up to its full share of traffic."),
      .init("keepalive", .section(keepalive), "{}", "Reuse of idle connections."),
      .init("zone_aware", .flag, "true", "Prefer endpoints in the node's own zone, and use other zones when there are too few."),
      .init(
        "host", .choice(["preserve", "endpoint"]), "preserve",
        "The `Host` header sent to an endpoint: the client's (`preserve`) or the endpoint's own (`endpoint`). For endpoints "
          + "written as URLs, the default is `endpoint`."),
    ])

  static let balancePolicies = ["round_robin", "least_requests", "peak_ewma", "hash"]

  public static let endpoint = SectionTable(
    name: "endpoints[]", doc: "One server, or the servers behind one name.",
    keys: [
      .required("address", .text(.endpoint), "`host:port`, a URL, `unix:PATH`, or `srv:_service._tcp.name` for SRV records."),
      .init(
        "weight", .integer(1...10_000), "1", "Share of the traffic, relative to the other endpoints. SRV records supply their own weight."),
      .init("zone", .text(.any), "\"\"", "Failure domain of the endpoint."),
      .init(
        "priority", .integer(0...7), "0",
        "Endpoints with a higher number are used only when those with lower numbers are unhealthy. SRV records supply their own priority."),
    ])

  static let upstreamTLS = SectionTable(
    name: "tls of an upstream", doc: "TLS for connections to an upstream.",
    keys: [
      .init("verify", .flag, "true", "Verify the endpoint's certificate and its name."),
      .optional("server_name", .text(.hostName), "The name to send (SNI) and verify. By default, the host in the endpoint's address."),
      .optional("trust", .text(.certificate), "PEM file: CA certificates to trust instead of the system's. They need not be roots."),
      .optional("certificate", .text(.certificate), "PEM file: the gateway's client certificate, then its chain."),
      .optional("key", .text(.privateKey), "PEM file: the private key of the client certificate."),
      .init("post_quantum", .flag, "true", "Offer post-quantum key exchange. Turn it off for a server that fails on a large ClientHello."),
    ])

  public static let balance = SectionTable(
    name: "balance", doc: "Load balancing across the endpoints.",
    keys: [
      .required(
        "policy", .choice(balancePolicies),
        "`round_robin` rotates by weight, `least_requests` picks the less busy of two random endpoints, `peak_ewma` picks by "
          + "latency, and `hash` sends the same key to the same endpoint."),
      .optional(
        "on", .choice(["header", "cookie", "path", "client"]),
        "For `hash`: the source of the key, by default `client` (IP address). Requests without a value are balanced at random."),
      .optional("name", .text(.fieldName), "For `hash` on `header` or `cookie`: the name of the header or cookie."),
      .optional(
        "load_bound", .number(1...100),
        "For `hash`: an endpoint's maximum load as a multiple of the average (default 1.25). The excess goes to the next endpoint in "
          + "rank."),
    ])

  public static let health = SectionTable(
    name: "health", doc: "Active health checks.",
    keys: [
      .init(
        "type", .choice(["http", "tcp", "grpc"]), "http",
        "`http` requests `path`, `tcp` opens a connection, and `grpc` calls `grpc.health.v1.Health/Check`."),
      .optional("path", .text(.urlPath), "For `http`: the path to request; `/` by default."),
      .optional("service", .text(.nonEmpty), "For `grpc`: the service to check; the whole server by default."),
      .optional("host", .text(.authority), "For `http` and `grpc`: the `Host` sent; the endpoint's own by default."),
      .init("interval", .duration(zero: nil), "5s", "Time between two checks of an endpoint."),
      .init("timeout", .duration(zero: nil), "1s", "Timeout of one check."),
      .init("jitter", .number(0...1), "0.1", "Random variation in the time of each check, as a share of `interval`."),
      .init(
        "healthy", .integer(1...100), "2",
        "Consecutive successful checks that make an endpoint healthy again. For a new endpoint, the first check decides."),
      .init("unhealthy", .integer(1...100), "3", "Consecutive failed checks that make an endpoint unhealthy."),
      .optional("expect", .section(expectation), "For `http`: the response that counts as healthy."),
    ])

  public static let expectation = SectionTable(
    name: "expect", doc: "The response that counts as healthy.",
    keys: [
      .init("status", .list(.text(.status), atLeast: 1), "[2xx]", "Accepted statuses: a code such as `200`, or a class such as `2xx`."),
      .optional("body", .text(.nonEmpty), "Text that must appear in the first 64 KiB of the body."),
    ])

  public static let ejection = SectionTable(
    name: "ejection",
    doc: "Passive health checks. A connect failure, a reset, a timeout and the statuses 502, 503 and 504 count as failures.",
    keys: [
      .init("consecutive", .integer(0...10_000), "5", "Consecutive failures that eject an endpoint. 0 disables this."),
      .init("failure_ratio", .number(0...1), "0", "Share of failed requests within `interval` that ejects an endpoint. 0 disables this."),
      .init("min_requests", .integer(1...1_000_000), "20", "Minimum number of requests within `interval` for `failure_ratio` to apply."),
      .init("interval", .duration(zero: nil), "10s", "The time window for `failure_ratio`."),
      .init(
        "base_time", .duration(zero: nil), "30s",
        "Duration of an endpoint's first ejection. Each consecutive ejection is longer by this amount."),
      .init("max_time", .duration(zero: nil), "5m", "Maximum duration of an ejection."),
      .init("max_share", .number(0...1), "0.5", "Maximum share of the endpoints that can be ejected at once, rounded down."),
    ])

  static let upstreamLimits = SectionTable(
    name: "limits of an upstream", doc: "Circuit breaking. The limits apply per node and are divided among its workers.",
    keys: [
      .init("connections", .integer(1...1_000_000), "4096", "Maximum connections to all endpoints combined."),
      .init("pending", .integer(0...1_000_000), "4096", "Maximum requests waiting for a connection."),
      .init("requests", .integer(1...1_000_000), "16384", "Maximum requests in flight, including those that are waiting."),
      .init(
        "adaptive", .flag, "false",
        "Estimate the upstream's capacity from its latency, and reject excess requests early with 503."),
    ])

  public static let retries = SectionTable(
    name: "retries",
    doc: "Retries. A request is not retried once more than 64 KiB of its body, or the response headers, have been forwarded.",
    keys: [
      .init(
        "on", .list(.text(.retryCondition), atLeast: 0), "[connect_failure, reset, refused_stream]",
        "Conditions to retry: `connect_failure`, `reset` (closed before the response headers), `timeout` (no response headers in "
          + "time), `refused_stream`, `gateway_error` (502, 503, 504), a status from 400 to 599 such as `503`, or a class such as `5xx`."),
      .init("attempts", .integer(1...10), "3", "Maximum attempts per request, including the first. 1 disables retries."),
      .init("budget", .section(retryBudget), "{}", "A limit on total retries, so that they cannot overload a failing upstream."),
      .init(
        "unsafe_methods", .flag, "false",
        "Also retry non-idempotent methods (RFC 9110 §9.2.2), such as POST, even if the request may have reached the upstream."),
    ])

  static let retryBudget = SectionTable(
    name: "budget", doc: "The retry budget, per worker.",
    keys: [
      .init("ratio", .number(0...1), "0.2", "Maximum ratio of retries to requests, averaged over ten seconds."),
      .init("min_per_second", .integer(0...100_000), "10", "Retries per second that are always allowed."),
    ])

  public static let timeouts = SectionTable(
    name: "timeouts", doc: "Timeouts for requests to the upstream. When one expires, the client gets 504.",
    keys: [
      .init("connect", .duration(zero: nil), "2s", "Time for the TCP connection and the TLS handshake."),
      .init("first_byte", .duration(zero: "no limit"), "30s", "Time from sending the request to receiving the response headers."),
      .init("idle", .duration(zero: "no limit"), "60s", "Maximum pause within a response."),
      .init("request", .duration(zero: "no limit"), "0", "Total time for the request, including all attempts."),
    ])

  public static let keepalive = SectionTable(
    name: "keepalive", doc: "The pool of idle connections, per worker.",
    keys: [
      .init("connections", .integer(0...100_000), "64", "Maximum idle connections per endpoint. 0 disables reuse."),
      .init(
        "idle", .duration(zero: nil), "50s",
        "How long an idle connection is kept. A shorter `Keep-Alive: timeout=` from the upstream takes precedence."),
    ])
}
