// A rate limit as a value: the number of requests, the period, what they are counted by, and how clients are informed. `RateLimiter`
// counts, and `ThrottlePlan` selects the requests.
import Runtime

/// How often something may be asked for.
public struct RateLimit: Hashable, Sendable {
  public enum Algorithm: String, Hashable, Sendable, CaseIterable {
    /// `burst` at once, and `units` each `period` in the long run.
    case tokenBucket = "token_bucket"
    /// `units` in any `period`.
    case slidingWindow = "sliding_window"
    /// `units` at once: each counts until it is answered.
    case concurrent
  }

  /// What requests have to have in common to be counted together. Without any, all are.
  public enum Subject: Hashable, Sendable {
    /// The client's address, cut to so many leading bits.
    case client(ipv4Bits: Int, ipv6Bits: Int)
    /// The value of a header field, by its name in lower case. Requests without it, or with several, are counted together.
    case header(String)
    /// The value of a query parameter, as it was sent.
    case query(String)
    /// A claim of the JWT in `Authorization`, as `BearerClaim` reads it.
    case claim(String)
    /// Whose API key came with it. Requests without one are counted together.
    case apiKey

    /// As a configuration has it.
    public var text: String {
      switch self {
      case .client: "client"
      case .header(let name): "header:\(name)"
      case .query(let name): "query:\(name)"
      case .claim(let name): "claim:\(name)"
      case .apiKey: "api_key"
      }
    }
  }

  /// What is limited, the same on every node and in every revision: two limits of one scope and place count together.
  public var scope: String
  /// What clients know it by (RateLimit fields): `account`, `api`, `route`.
  public var name: String
  public var units: UInt32
  /// Nanoseconds.
  public var period: UInt64
  public var burst: UInt32
  public var algorithm: Algorithm
  public var subjects: [Subject]
  /// Whose requests are not counted.
  public var exempt: [AddressRange]
  /// False: each node counts for itself.
  public var isShared: Bool
  /// Counts, and refuses nothing.
  public var isDryRun: Bool
  /// Whether responses say what is left.
  public var tellsClients: Bool
  /// Nil: a rate. Else `units` are a quota: so many from one of these days to the next, counted over restarts.
  public var quotaPeriod: QuotaPeriod?

  public init(
    scope: String, name: String, units: UInt32, period: UInt64, burst: UInt32, algorithm: Algorithm = .tokenBucket,
    subjects: [Subject] = [], exempt: [AddressRange] = [], isShared: Bool = true, isDryRun: Bool = false, tellsClients: Bool = true,
    quotaPeriod: QuotaPeriod? = nil
  ) {
    self.scope = scope
    self.name = name
    self.units = units
    self.period = period
    self.burst = burst
    self.algorithm = algorithm
    self.subjects = subjects
    self.exempt = exempt
    self.isShared = isShared
    self.isDryRun = isDryRun
    self.tellsClients = tellsClients
    self.quotaPeriod = quotaPeriod
  }

  /// The time in which what may be consumed at once flows in, in whole seconds, at least 1.
  public var windowSeconds: UInt64 {
    let seconds = algorithm == .slidingWindow ? Double(period) / 1e9 : Double(burst) * Double(period) / Double(units) / 1e9
    return UInt64(max(seconds.rounded(.up), 1))
  }

  /// What may be consumed in that time: all that flows in, where a small burst takes less than a second.
  public var quota: UInt32 {
    algorithm == .slidingWindow ? units : max(burst, UInt32(min(Double(units) * 1e9 / Double(period), Double(UInt32.max))))
  }
}
