// The metrics of `AWS/WAFV2` (AWS WAF developer guide, "AWS WAF metrics and dimensions").
import APIModel

public enum FirewallMetric: String, CaseIterable, Sendable {
  case allowed = "AllowedRequests"
  case blocked = "BlockedRequests"
  case counted = "CountedRequests"

  static let namespace: String = "AWS/WAFV2"

  /// As in logs and samples.
  public var action: String {
    switch self {
    case .allowed: "ALLOW"
    case .blocked: "BLOCK"
    case .counted: "COUNT"
    }
  }
}

/// Each metric is a series of its own under `allFunctions`, so the history keeps its format. Its stage lists the name and the dimensions.
extension TrafficSeries {
  public init(_ metric: FirewallMetric, dimensions: [String: String]) {
    let words: [String] = [metric.rawValue] + dimensions.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
    self.init(kind: .function, api: "", stage: words.joined(separator: " "))
  }

  var firewallMetric: FirewallMetric? {
    kind == .function ? stage.flatMap { FirewallMetric(rawValue: String($0.prefix { $0 != " " })) } : nil
  }

  var firewallDimensions: [MetricDimension] {
    (stage ?? "").split(separator: " ").dropFirst().map {
      MetricDimension(name: String($0.prefix { $0 != "=" }), value: String($0.drop { $0 != "=" }.dropFirst()))
    }
  }
}
