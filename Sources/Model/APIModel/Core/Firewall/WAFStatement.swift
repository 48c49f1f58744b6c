// The condition of a WAF rule.

public indirect enum WAFStatement: Equatable, Sendable {
  case byteMatch(WAFInspection, search: [UInt8], position: Position)
  case sqlInjection(WAFInspection, isHighSensitivity: Bool)
  case xss(WAFInspection)
  case size(WAFInspection, Comparison, bytes: Int)
  case regex(WAFInspection, pattern: String)
  case patternSet(WAFInspection, reference: String)
  case ipSet(reference: String, forwarded: ForwardedIP?)
  case geo(countries: [String], forwarded: ForwardedIP?)
  case asn(numbers: [UInt32], forwarded: ForwardedIP?)
  case label(key: String, isNamespace: Bool)
  case and([WAFStatement])
  case or([WAFStatement])
  case not(WAFStatement)
  // The last three are never nested in another statement.
  case rate(Rate, scopeDown: WAFStatement?)
  case ruleGroup(reference: String, overrides: Overrides)
  case managedGroup(ManagedGroup, scopeDown: WAFStatement?)

  public enum Position: String, CaseIterable, Sendable {
    case exactly = "EXACTLY"
    case startsWith = "STARTS_WITH"
    case endsWith = "ENDS_WITH"
    case contains = "CONTAINS"
    case containsWord = "CONTAINS_WORD"
  }

  public enum Comparison: String, CaseIterable, Sendable {
    case equal = "EQ"
    case notEqual = "NE"
    case lessOrEqual = "LE"
    case less = "LT"
    case greaterOrEqual = "GE"
    case greater = "GT"
  }

  public enum ForwardedPosition: String, CaseIterable, Sendable {
    case first = "FIRST"
    case last = "LAST"
    case any = "ANY"
  }

  /// Takes the client's address from a header.
  public struct ForwardedIP: Equatable, Sendable {
    /// In lower case.
    public var header: String
    /// The result for a header without a valid address.
    public var fallbackMatches: Bool
    public var position: ForwardedPosition

    public init(header: String, fallbackMatches: Bool, position: ForwardedPosition = .first) {
      (self.header, self.fallbackMatches, self.position) = (header, fallbackMatches, position)
    }
  }

  /// Names of headers and query arguments are in lower case.
  public enum RateKey: Equatable, Sendable {
    case ip
    case forwardedIP
    case asn
    case method
    case header(String, [WAFTransformation])
    case cookie(String, [WAFTransformation])
    case queryArgument(String, [WAFTransformation])
    case queryString([WAFTransformation])
    case uriPath([WAFTransformation])
    case labelNamespace(String)
    case ja3(fallbackMatches: Bool)
    case ja4(fallbackMatches: Bool)
  }

  public struct Rate: Equatable, Sendable {
    public var limit: Int
    public var windowSeconds: Int
    /// The key type IP is `[.ip]`, FORWARDED_IP is `[.forwardedIP]`, and CONSTANT is empty.
    public var keys: [RateKey]
    public var forwarded: ForwardedIP?

    public init(limit: Int, windowSeconds: Int = 300, keys: [RateKey] = [.ip], forwarded: ForwardedIP? = nil) {
      (self.limit, self.windowSeconds, self.keys, self.forwarded) = (limit, windowSeconds, keys, forwarded)
    }
  }

  /// Changes to a group's rules, by their names.
  public struct Overrides: Equatable, Sendable {
    public var actions: [String: WAFAction]
    /// `ExcludedRules`, which only count.
    public var excluded: [String]

    public init(actions: [String: WAFAction] = [:], excluded: [String] = []) {
      (self.actions, self.excluded) = (actions, excluded)
    }
  }

  public struct ManagedGroup: Equatable, Sendable {
    public var vendor: String
    public var name: String
    public var version: String?
    public var overrides: Overrides

    public init(vendor: String, name: String, version: String? = nil, overrides: Overrides = Overrides()) {
      (self.vendor, self.name, self.version, self.overrides) = (vendor, name, version, overrides)
    }
  }

  /// This statement and all that are nested in it.
  public var flattened: [WAFStatement] {
    switch self {
    case .and(let parts), .or(let parts): [self] + parts.flatMap(\.flattened)
    case .not(let part): [self] + part.flattened
    case .rate(_, let part), .managedGroup(_, let part): [self] + (part?.flattened ?? [])
    case .byteMatch, .sqlInjection, .xss, .size, .regex, .patternSet, .ipSet, .geo, .asn, .label, .ruleGroup: [self]
    }
  }
}
