// Which requests a web ACL logs, and which of their parts it hides.

public struct WAFLogging: Equatable, Sendable {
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
public struct WAFDataProtection: Equatable, Sendable {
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

extension WAFLogging {
  init(_ node: WAFNode) throws(WAFError) {
    let destinations: WAFNode = node["LogDestinationConfigs"]
    let arn: String = destinations.items[0].text
    guard destinations.items.count == 1, let start = arn.firstRange(of: "aws-waf-logs-")?.lowerBound,
      case let name = arn[start...].prefix(while: { $0 != ":" }), name.utf8.count <= 512,
      name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "_-/.#".contains($0)) })
    else { throw destinations.error("needs the ARN of exactly one log group, whose name starts with aws-waf-logs-") }
    if let scope = node["LogScope"].given, scope.text != "CUSTOMER" { throw scope.error("must be CUSTOMER") }
    self.init(group: String(name))
    for item in node["RedactedFields"].items {
      guard ["Method", "QueryString", "SingleHeader", "UriPath"].contains(try item.only("part of the request").name) else {
        throw item.error("only Method, QueryString, SingleHeader and UriPath can be redacted")
      }
      redacted.append(try WAFField(item))
    }
    keepsByDefault = node["LoggingFilter"]["DefaultBehavior"].text != "DROP"
    filters = try node["LoggingFilter"]["Filters"].items.map { item throws(WAFError) in
      let conditions: [WAFNode] = try item["Conditions"].items.map { condition throws(WAFError) in try condition.only("condition") }
      return Filter(
        keeps: item["Behavior"].text == "KEEP", needsAll: item["Requirement"].text == "MEETS_ALL",
        actions: conditions.compactMap { $0["Action"].given?.text }, labels: conditions.compactMap { $0["LabelName"].given?.text })
    }
  }
}
