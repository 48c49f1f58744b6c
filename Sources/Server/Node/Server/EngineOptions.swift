// Owns the translation of checked settings into the engine's options, value by value.
import APIModel
import Config
import Gateway
import Proxy
import Runtime

extension Duration {
  /// Whole nanoseconds, as the engine counts.
  fileprivate var nanoseconds: UInt64 { UInt64(wholeNanoseconds) }
}

extension ForwardingOptions {
  /// - Parameter traces: share of the requests that are traced; nil where no collector is configured.
  init(_ forwarding: Configuration.Forwarding, traces: Double?) {
    let mode: Mode
    switch forwarding.mode {
    case .append: mode = .append
    case .replace: mode = .replace
    case .off: mode = .off
    }
    self.init(
      trusted: forwarding.trusted, sendsForwarded: forwarding.forwarded, via: forwarding.via ? "tidegate" : "", mode: mode,
      hops: forwarding.hops, traces: traces)
  }
}

extension UpstreamOptions {
  /// - Parameter tls: a context for `upstream.tls`, where it has one.
  init(_ upstream: UpstreamDefinition, zone: String?, tls: TLSClientContext?) {
    let endpoints = upstream.endpoints.map { endpoint in
      // Without zones on either side everything is near.
      let near = zone == nil || endpoint.zone == nil || endpoint.zone == zone
      var options = EndpointOptions(
        host: "", port: 0, weight: UInt16(clamping: endpoint.weight), sameZone: near, priority: UInt8(clamping: endpoint.priority))
      switch endpoint.address {
      case .host(let host): (options.host, options.port) = (host.host, host.port)
      case .service(let name): (options.host, options.isService) = (name, true)
      case .socket(let path):
        options.socket = SocketAddress(unixPath: path)
        // Without an address, the name must not be looked up instead.
        (options.host, options.port) = (options.socket == nil ? "socket.invalid" : "localhost", 80)
      }
      return options
    }
    self.init(name: upstream.name, endpoints: endpoints)
    // Equal settings keep their pool over a reload. The value never leaves this process.
    var hasher: Hasher = Hasher()
    hasher.combine(upstream)
    hasher.combine(zone)
    fingerprint = UInt64(truncatingIfNeeded: hasher.finalize())
    speaksHTTP2 = upstream.protocol == .http2
    rewritesHost = upstream.host == .endpoint
    switch upstream.dnsFamily {
    case .auto: dnsFamily = .any
    case .ipv4: dnsFamily = .ipv4
    case .ipv6: dnsFamily = .ipv6
    }
    self.tls = tls
    serverName = upstream.tls?.serverName
    takeBalance(upstream)
    takeHealth(upstream)
    takeBounds(upstream)
  }

  private mutating func takeBalance(_ upstream: UpstreamDefinition) {
    switch upstream.balance {
    case .roundRobin: balance.policy = .roundRobin
    case .leastRequests: balance.policy = .leastRequests
    case .peakEWMA: balance.policy = .peakEWMA
    case .hash(let key, let bound):
      balance.policy = .hash
      balance.hashLoadPercent = UInt16(clamping: Int(bound * 100))
      switch key {
      case .header(let name): hash = .header(Array(name.lowercased().utf8))
      case .cookie(let name): hash = .cookie(Array(name.utf8))
      case .path: hash = .path
      case .client: hash = .client
      }
    }
    balance.slowStart = upstream.slowStart.nanoseconds
    balance.panicThresholdPercent = UInt8(clamping: Int(upstream.panicThreshold * 100))
    balance.prefersSameZone = upstream.zoneAware
  }

  private mutating func takeHealth(_ upstream: UpstreamDefinition) {
    if let settings = upstream.health {
      var options = HealthCheckOptions()
      switch settings.check {
      case .http(let path, let statuses, let body):
        options.kind = .http
        options.path = path
        options.statuses = statuses.ranges
        options.body = Array((body ?? "").utf8)
      case .tcp: options.kind = .tcp
      case .grpc(let service):
        options.kind = .grpc
        options.service = service
      }
      options.host = settings.host
      options.interval = settings.interval.nanoseconds
      options.timeout = settings.timeout.nanoseconds
      options.jitter = settings.jitter
      options.healthy = settings.healthy
      options.unhealthy = settings.unhealthy
      check = options
    }
    ejection.consecutiveFailures = UInt32(clamping: upstream.ejection.consecutive)
    ejection.failurePermille = UInt32(clamping: Int(upstream.ejection.failureRatio * 1000))
    ejection.interval = upstream.ejection.interval.nanoseconds
    ejection.requestsMin = UInt32(clamping: upstream.ejection.minRequests)
    ejection.baseTime = upstream.ejection.baseTime.nanoseconds
    ejection.maxTime = upstream.ejection.maxTime.nanoseconds
    maxEjectedPercent = Int(upstream.ejection.maxShare * 100)
  }

  private mutating func takeBounds(_ upstream: UpstreamDefinition) {
    limits = CircuitLimits(
      connectionsMax: UInt32(clamping: upstream.limits.connections), pendingMax: UInt32(clamping: upstream.limits.pending),
      requestsMax: UInt32(clamping: upstream.limits.requests))
    isAdaptive = upstream.limits.isAdaptive
    var conditions: RetryConditions = []
    if upstream.retries.onConnectFailure { conditions.insert(.connect) }
    if upstream.retries.onReset { conditions.insert(.resetBeforeResponse) }
    if upstream.retries.onTimeout { conditions.insert(.firstByteTimeout) }
    if upstream.retries.onRefusedStream { conditions.insert(.refusedStream) }
    let statuses = upstream.retries.onStatuses.ranges.flatMap { $0 }.filter { (400...599).contains($0) }.map { UInt16($0) }
    if !statuses.isEmpty { conditions.insert(.status) }
    if upstream.retries.unsafeMethods { conditions.insert(.unsafeMethods) }
    retry = RetryPolicy(
      conditions: conditions, statuses: RetryStatuses(statuses), attemptsMax: UInt8(clamping: upstream.retries.attempts))
    budget = RetryBudgetSettings(
      ratioPercent: UInt32(clamping: Int(upstream.retries.budgetRatio * 100)),
      minimumPerSecond: UInt32(clamping: upstream.retries.budgetMinPerSecond))
    timeouts.connect = upstream.timeouts.connect.nanoseconds
    timeouts.firstByte = upstream.timeouts.firstByte.nanoseconds
    timeouts.idle = upstream.timeouts.idle.nanoseconds
    timeouts.request = upstream.timeouts.request.nanoseconds
    idleConnections = upstream.keepalive.connections
    idleTimeout = upstream.keepalive.idle.nanoseconds
  }
}

extension TLSClientOptions {
  init(_ settings: UpstreamDefinition.TLS, protocol spoken: UpstreamDefinition.`Protocol`) {
    self.init(verify: settings.verify, trustPath: settings.trust, alpn: spoken == .http2 ? ["h2"] : ["http/1.1"])
    certificate =
      settings.clientPEM.map { TLSCertificateFiles(name: $0.name, pem: $0.pem) }
      ?? settings.clientCertificate.map { TLSCertificateFiles(certificatePath: $0.certificate, keyPath: $0.key) }
    (trustPEM, acceptedNames) = (settings.trustPEM, TLSAcceptedNames(hosts: settings.acceptedHosts, uris: settings.acceptedURIs))
    (ciphers, verifyDepth, offersPostQuantum) = (settings.ciphers, settings.verifyDepth, settings.offersPostQuantum)
    (minVersion, maxVersion) = (settings.offersTLS12 ? .tls12 : .tls13, settings.offersTLS13 ? .tls13 : .tls12)
  }
}
