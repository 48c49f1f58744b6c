// Counts, samples and logs the verdicts of one compiled web ACL. A request that is neither sampled nor logged allocates nothing here.
import APIModel
import Gateway
import Logs
import Proxy
import Runtime
import Synchronization
import Telemetry
import WAF

/// SAFETY: (@unchecked Sendable) inherited; nothing changes after `init`.
public final class WebACLObserver: FirewallObserver, @unchecked Sendable {
  /// The indices of a rule's counters.
  private struct Counters {
    let allowed: Int
    let blocked: Int
    let counted: Int

    init(_ counter: WebACLActivity.Counter, in activity: WebACLActivity) {
      func index(_ outcome: FirewallMetric) -> Int {
        var own: WebACLActivity.Counter = counter
        own.outcome = outcome
        return activity.index(of: own)
      }
      (allowed, blocked, counted) = (index(.allowed), index(.blocked), index(.counted))
    }

    subscript(action: WAFMatch.Action) -> Int {
      switch action {
      case .allow: allowed
      case .block: blocked
      case .count: counted
      }
    }
  }

  private let monitor: FirewallMonitor
  private let activity: WebACLActivity
  private let logging: WAFLogging?
  private let rules: [Counters]
  private let all: Counters
  private let byDefault: Counters
  private let samplesDefault: Bool
  private let blocksByDefault: Bool

  public init(_ program: WebACLProgram, _ logging: WAFLogging?, _ monitor: FirewallMonitor) {
    let (activity, own): (WebACLActivity, WAFVisibility) = (monitor.activity(of: program.acl), program.acl.visibility)
    (self.monitor, self.activity, self.logging) = (monitor, activity, logging)
    (samplesDefault, blocksByDefault) = (own.samplesRequests, program.acl.defaultAction.kind == .block)
    all = Counters(.init(rule: WebACLActivity.allRules, metric: "ALL", hasMetrics: own.hasMetrics), in: activity)
    byDefault = Counters(.init(rule: WebACLActivity.defaultRule, metric: own.metricName, hasMetrics: own.hasMetrics), in: activity)
    rules = program.rules.enumerated().map { index, rule in
      var counter: WebACLActivity.Counter = .init(
        rule: program.path(ofRule: index), metric: rule.visibility.metricName, hasMetrics: rule.visibility.hasMetrics)
      if let parent = rule.parent, let id = rule.groupID {
        (counter.group, counter.isManaged) = (WAFARN(id)?.name ?? String(id.drop { $0 != "#" }.dropFirst()), WAFARN(id) == nil)
        if counter.isManaged { counter.hasMetrics = program.rules[parent].visibility.hasMetrics }
      }
      return Counters(counter, in: activity)
    }
    super.init()
  }

  public override func observe(_ verdict: WAFVerdict, _ request: RoutedRequest) {
    let (worker, second): (Int, UInt64) = (request.view.worker.index, request.view.exchange.pointee.started / 1_000_000_000)
    activity.count(verdict.isBlocked ? all.blocked : all.allowed, worker: worker)
    if verdict.terminatingRule == nil {
      let counter: Int = verdict.isBlocked ? byDefault.blocked : blocksByDefault ? byDefault.counted : byDefault.allowed
      let weight: UInt64 = activity.count(counter, worker: worker, samplingAt: samplesDefault ? second : nil)
      if weight > 0 { sample(counter, weight, [verdict.program.acl.visibility.metricName], verdict, request) }
    }
    if !verdict.matches.isEmpty { observeMatches(verdict, request, worker: worker, second: second) }
    if logging != nil || monitor.hasFile.load(ordering: .relaxed) { log(verdict, request) }
  }

  private func observeMatches(_ verdict: WAFVerdict, _ request: RoutedRequest, worker: Int, second: UInt64) {
    if verdict.matches.contains(where: { $0.action == .count }) { activity.count(all.counted, worker: worker) }
    var lastParent: Int?
    for match in verdict.matches {
      let rule: RuleInfo = verdict.program.rules[match.rule]
      let outer: WAFVisibility = verdict.program.rules[rule.parent ?? match.rule].visibility
      // Several rules of a group can count one request, and their matches follow each other.
      if let parent = rule.parent.map({ rules[$0][match.action] }), exchange(&lastParent, with: parent) != parent {
        activity.count(parent, worker: worker)
      }
      let (counter, samples): (Int, Bool) = (rules[match.rule][match.action], outer.samplesRequests && rule.visibility.samplesRequests)
      let weight: UInt64 = activity.count(counter, worker: worker, samplingAt: samples ? second : nil)
      if weight > 0 {
        let overridden: String? = rule.overriddenAction?.rawValue ?? (match.ruleAction == match.action ? nil : match.ruleAction.rawValue)
        sample(counter, weight, [outer.metricName, rule.visibility.metricName], verdict, request, overridden: overridden?.uppercased())
      }
      if let rate = rule.rate, rate.keys == [.ip] || rate.keys == [.forwardedIP], let address = match.rateKey.first {
        activity.noteLimited(address, rule: verdict.program.path(ofRule: match.rule), seconds: rate.windowSeconds)
      }
    }
  }

  private func sample(
    _ counter: Int, _ weight: UInt64, _ metrics: [String], _ verdict: WAFVerdict, _ request: RoutedRequest, overridden: String? = nil
  ) {
    let observed: ObservedRequest = ObservedRequest(request, verdict, hiding: Redaction(verdict.program.acl), valueBytesMax: 256)
    activity.add(WebACLActivity.Sample(counter: counter, metrics: metrics, weight: weight, request: observed, overriddenAction: overridden))
  }

  private func log(_ verdict: WAFVerdict, _ request: RoutedRequest) {
    let record: FirewallLogRecord = FirewallLogRecord(verdict: verdict, redaction: Redaction(verdict.program.acl, logging))
    guard logging?.keeps(actions: record.actions, labels: verdict.labels) != false else { return }
    let line: String = record.json(request).text()
    if monitor.hasFile.load(ordering: .relaxed) { monitor.file.write(line) }
    if let group = logging?.group { monitor.logGroups.withLock { $0 }?.add(line, toGroup: group, lane: request.view.worker.index) }
  }
}
