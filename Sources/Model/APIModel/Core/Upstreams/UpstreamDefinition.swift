// An upstream: a pool of endpoints with its balancing, health checks, limits, retries and timeouts.

public struct UpstreamDefinition: Sendable, Hashable {
  public enum `Protocol`: String, Sendable { case http1, http2 }
  public enum Host: String, Sendable { case preserve, endpoint }
  public enum AddressFamily: String, Sendable { case auto, ipv4, ipv6 }

  public var name: String
  /// At least one.
  public var endpoints: [Endpoint]
  public var `protocol`: `Protocol`
  /// Nil for plain text.
  public var tls: TLS?
  public var balance: Balance
  /// Nil for no active checks.
  public var health: Health?
  public var ejection: Ejection
  /// 0...1; 0 never panics.
  public var panicThreshold: Double
  public var limits: Limits
  public var retries: Retries
  public var timeouts: Timeouts
  /// Zero for none.
  public var slowStart: Duration
  public var keepalive: Keepalive
  public var zoneAware: Bool
  public var host: Host
  public var dnsFamily: AddressFamily = .auto

  public init(
    name: String, endpoints: [Endpoint], protocol: `Protocol`, tls: TLS? = nil, balance: Balance, health: Health? = nil, ejection: Ejection,
    panicThreshold: Double, limits: Limits, retries: Retries, timeouts: Timeouts, slowStart: Duration, keepalive: Keepalive,
    zoneAware: Bool, host: Host, dnsFamily: AddressFamily = .auto
  ) {
    (self.name, self.endpoints, self.tls, self.balance) = (name, endpoints, tls, balance)
    (self.health, self.ejection, self.panicThreshold, self.limits) = (health, ejection, panicThreshold, limits)
    (self.retries, self.timeouts, self.slowStart, self.keepalive) = (retries, timeouts, slowStart, keepalive)
    (self.protocol, self.zoneAware, self.host, self.dnsFamily) = (`protocol`, zoneAware, host, dnsFamily)
  }

  /// The hosts by which its endpoints may refer to themselves.
  public var authorities: Set<String> {
    Set(
      endpoints.flatMap { endpoint -> [String] in
        switch endpoint.address {
        case .host(let host):
          let hasDefaultPort: Bool = host.port == 80 || host.port == 443
          return [host.description] + (hasDefaultPort ? [String(host.description.dropLast(":\(host.port)".count))] : [])
        case .socket: return ["localhost"]
        case .service: return []
        }
      })
  }

  public struct Endpoint: Sendable, Hashable {
    public var address: EndpointAddress
    /// 1...10000
    public var weight: Int
    public var zone: String?
    /// 0 first.
    public var priority: Int

    public init(address: EndpointAddress, weight: Int, zone: String? = nil, priority: Int) {
      (self.address, self.weight, self.zone, self.priority) = (address, weight, zone, priority)
    }
  }

  public struct TLS: Sendable, Hashable {
    public var verify: Bool
    /// Nil for the host of the endpoint's address.
    public var serverName: String?
    /// PEM file path; nil for the system's authorities.
    public var trust: String?
    public var clientCertificate: CertificateFiles?
    /// Instead of `trust` and `clientCertificate`, for material that is held in memory.
    public var trustPEM: String?
    public var clientPEM: PEMCertificate?
    /// If either has entries, the certificate must have one of them as a subject alternative name, and `serverName` is only sent.
    public var acceptedHosts: [String] = []
    public var acceptedURIs: [String] = []
    /// An OpenSSL cipher list for TLS 1.2.
    public var ciphers: String?
    /// The most intermediate certificates in a verified chain.
    public var verifyDepth: Int?
    public var offersTLS12: Bool = true
    public var offersTLS13: Bool = true
    public var offersPostQuantum: Bool = true

    public init(verify: Bool, serverName: String? = nil, trust: String? = nil, clientCertificate: CertificateFiles? = nil) {
      (self.verify, self.serverName, self.trust, self.clientCertificate) = (verify, serverName, trust, clientCertificate)
    }
  }

  public enum Balance: Sendable, Hashable {
    case roundRobin
    case leastRequests
    case peakEWMA
    /// `loadBound` is the most that an endpoint takes, in averages; at least 1.
    case hash(on: HashKey, loadBound: Double)
  }

  public enum HashKey: Sendable, Hashable {
    case header(String)
    case cookie(String)
    case path
    case client
  }

  public struct Health: Sendable, Hashable {
    public enum Check: Sendable, Hashable {
      /// `body` is a text that the answer must hold.
      case http(path: String, statuses: StatusSet, body: String?)
      case tcp
      /// An empty service asks about the whole server.
      case grpc(service: String)
    }

    public var check: Check
    /// `Host` to send; nil for the endpoint's own.
    public var host: String?
    public var interval: Duration
    public var timeout: Duration
    /// 0...1, a share of the interval.
    public var jitter: Double
    public var healthy: Int
    public var unhealthy: Int

    public init(check: Check, host: String? = nil, interval: Duration, timeout: Duration, jitter: Double, healthy: Int, unhealthy: Int) {
      (self.check, self.host, self.interval, self.timeout) = (check, host, interval, timeout)
      (self.jitter, self.healthy, self.unhealthy) = (jitter, healthy, unhealthy)
    }
  }

  public struct Ejection: Sendable, Hashable {
    /// 0 never ejects.
    public var consecutive: Int
    /// 0 never ejects.
    public var failureRatio: Double
    public var minRequests: Int
    public var interval: Duration
    public var baseTime: Duration
    /// At least `baseTime`.
    public var maxTime: Duration
    /// 0...1
    public var maxShare: Double

    public init(
      consecutive: Int, failureRatio: Double, minRequests: Int, interval: Duration, baseTime: Duration, maxTime: Duration, maxShare: Double
    ) {
      (self.consecutive, self.failureRatio, self.minRequests, self.interval) = (consecutive, failureRatio, minRequests, interval)
      (self.baseTime, self.maxTime, self.maxShare) = (baseTime, maxTime, maxShare)
    }
  }

  /// Of the node, to be shared out among its workers.
  public struct Limits: Sendable, Hashable {
    public var connections: Int
    public var pending: Int
    public var requests: Int
    /// Whether the upstream's own pace is found out and kept to.
    public var isAdaptive: Bool

    public init(connections: Int, pending: Int, requests: Int, isAdaptive: Bool) {
      (self.connections, self.pending, self.requests, self.isAdaptive) = (connections, pending, requests, isAdaptive)
    }
  }

  public struct Retries: Sendable, Hashable {
    public var onConnectFailure: Bool
    public var onReset: Bool
    public var onTimeout: Bool
    public var onRefusedStream: Bool
    /// 400...599; `gateway_error` is here as 502, 503 and 504.
    public var onStatuses: StatusSet
    /// The first try included; 1 never retries.
    public var attempts: Int
    /// Retries per request.
    public var budgetRatio: Double
    public var budgetMinPerSecond: Int
    public var unsafeMethods: Bool

    public init(
      onConnectFailure: Bool, onReset: Bool, onTimeout: Bool, onRefusedStream: Bool, onStatuses: StatusSet, attempts: Int,
      budgetRatio: Double, budgetMinPerSecond: Int, unsafeMethods: Bool
    ) {
      (self.onConnectFailure, self.onReset, self.onTimeout, self.onRefusedStream) = (onConnectFailure, onReset, onTimeout, onRefusedStream)
      (self.onStatuses, self.attempts, self.budgetRatio, self.budgetMinPerSecond) = (onStatuses, attempts, budgetRatio, budgetMinPerSecond)
      self.unsafeMethods = unsafeMethods
    }
  }

  public struct Timeouts: Sendable, Hashable {
    public var connect: Duration
    /// Zero is no limit.
    public var firstByte: Duration
    /// Zero is no limit.
    public var idle: Duration
    /// Zero is no limit.
    public var request: Duration

    public init(connect: Duration, firstByte: Duration, idle: Duration, request: Duration) {
      (self.connect, self.firstByte, self.idle, self.request) = (connect, firstByte, idle, request)
    }
  }

  /// For each worker.
  public struct Keepalive: Sendable, Hashable {
    /// Idle connections to one endpoint.
    public var connections: Int
    public var idle: Duration

    public init(connections: Int, idle: Duration) { (self.connections, self.idle) = (connections, idle) }
  }
}

/// The paths of two PEM files.
public struct CertificateFiles: Sendable, Hashable {
  public var certificate: String
  public var key: String

  public init(certificate: String, key: String) { (self.certificate, self.key) = (certificate, key) }
}
