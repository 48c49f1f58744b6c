// Which requests a web ACL logs, and which of their parts it hides.

public struct WAFLogging: Hashable, Sendable {
  public struct Filter: Hashable, Sendable {
    public var keeps: Bool
    public var needsAll: Bool
    /// In upper case, such as `BLOCK` and `EXCLUDED_AS_COUNT`.
    public var actions: [String]
    public var labels: [String]
  }

  /// The name of a log group.
  public var group: String
  public var redacted: [WAFField] = []
  public var filters: [Filter] = []
  public var keepsByDefault: Bool = true

  public init(group: String) { self.group = group }

  /// Whether a request is logged. The first filter that matches decides.
  public func keeps(actions: [String], labels: [String]) -> Bool {
    let match: Filter? = filters.first { filter in
      let results: [Bool] = filter.actions.map(actions.contains) + filter.labels.map(labels.contains)
      return filter.needsAll ? !results.contains(false) : results.contains(true)
    }
    return match?.keeps ?? keepsByDefault
  }
}

/// Hides a part of requests in logs and samples.
public struct WAFDataProtection: Hashable, Sendable {
  public enum Field: String, CaseIterable, Sendable {
    case singleHeader = "SINGLE_HEADER"
    case singleCookie = "SINGLE_COOKIE"
    case singleQueryArgument = "SINGLE_QUERY_ARGUMENT"
    case queryString = "QUERY_STRING"
    case body = "BODY"
  }

  public var field: Field
  /// In lower case. Empty for all.
  public var keys: [String]
  /// Whether a value is replaced by its hash instead of `REDACTED`.
  public var hashes: Bool
  public var excludesMatchDetails: Bool
  public var excludesRateDetails: Bool
}
