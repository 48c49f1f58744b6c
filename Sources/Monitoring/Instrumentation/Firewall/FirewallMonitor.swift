// Collects what the node's web ACLs do, for metrics, sampled requests and logs.
import APIModel
import Logs
import Observability
import Runtime
import Synchronization
import Telemetry

public final class FirewallMonitor: Sendable {
  /// The buffer in front of `waf.log`.
  public let file: FunctionLog = FunctionLog()
  let hasFile: Atomic<Bool> = Atomic(false)
  public let logGroups: Locked<LogCollector?> = Locked(nil)
  /// By ARN.
  private let activities: Locked<[String: WebACLActivity]> = Locked([:])
  private let destination: Locked<String?> = Locked(nil)

  public init() {}

  func activity(of acl: WebACL) -> WebACLActivity {
    activities.withLock { all in
      let activity: WebACLActivity = all[acl.arn] ?? WebACLActivity(acl)
      all[acl.arn] = activity
      return activity
    }
  }

  public var all: [WebACLActivity] { activities.withLock { Array($0.values) } }

  public subscript(arn: String) -> WebACLActivity? { activities.withLock { $0[arn] } }

  /// Forgets the web ACLs that no longer exist.
  public func keep(_ exists: (String) -> Bool) { activities.withLock { $0 = $0.filter { exists($0.key) } } }

  public func openLog(_ place: String?) throws(AccessLogFault) {
    guard destination.withLock({ $0 }) != place else { return }
    file.use(try place.map { place throws(AccessLogFault) in try AccessLog.sink(place, .waf) })
    hasFile.store(place != nil, ordering: .relaxed)
    destination.withLock { $0 = place }
  }

  /// The metrics of `AWS/WAFV2` since the last call.
  public func takeCounts() -> [(series: TrafficSeries, count: TrafficCount)] {
    all.flatMap { activity in
      activity.takeCounts().filter(\.counter.hasMetrics).map { counter, requests in
        var dimensions: [String: String] = ["Region": activity.region, "WebACL": activity.name]
        if let group = counter.group, counter.isManaged {
          (dimensions["ManagedRuleGroup"], dimensions["ManagedRuleGroupRule"]) = (group, counter.metric)
        } else {
          (dimensions["Rule"], dimensions["RuleGroup"]) = (counter.metric, counter.group)
          if counter.group != nil { dimensions["WebACL"] = nil }
        }
        var count: TrafficCount = TrafficCount()
        count.requests = requests
        return (TrafficSeries(counter.outcome, dimensions: dimensions), count)
      }
    }
  }

  public func families() -> [MetricFamily] {
    // Web ACLs of different origins can share a name.
    var sums: [[String]: UInt64] = [:]
    for activity in all {
      for (counter, total) in activity.totals where total > 0 || counter.rule == WebACLActivity.allRules {
        sums[[activity.name, counter.rule, counter.outcome.action.lowercased()], default: 0] += total
      }
    }
    var (requests, matches): ([MetricSeries], [MetricSeries]) = ([], [])
    for (key, total) in sums.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
      if key[1] != WebACLActivity.allRules {
        matches.append(MetricSeries(labels: ["web_acl": key[0], "rule": key[1], "action": key[2]], value: .counter(total)))
      } else if key[2] != "count" {
        requests.append(MetricSeries(labels: ["web_acl": key[0], "action": key[2]], value: .counter(total)))
      }
    }
    return [
      MetricFamily(
        name: "tidegate_waf_requests_total", help: "Requests that a web ACL has allowed or blocked.", kind: .counter, series: requests),
      MetricFamily(
        name: "tidegate_waf_rule_matches_total", help: "Requests that a rule of a web ACL has matched, by action.", kind: .counter,
        series: matches),
    ]
  }
}
