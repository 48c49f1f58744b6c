// Gives the WAF API and the admin API what this node serves now, and what its web ACLs have seen.
import APIModel
import Admin
import Catalog
import Config
import ControlPlane
import Dispatch
import Gateway
import Instrumentation
import Logs
import Observability
import Runtime
import Telemetry
import WAF

final class NodeFirewallHost: FirewallHost {
  private static let samplesMax: Int = 200

  private unowned let server: ServerState
  private let served: Locked<(firewalls: ServedFirewalls, monitor: FirewallMonitor)?> = Locked(nil)

  init(server: ServerState) { self.server = server }

  /// On the main thread, when a configuration is published.
  func activate(_ firewalls: ServedFirewalls, _ monitor: FirewallMonitor) -> FirewallTable? {
    for problem in Set(firewalls.problems).subtracting(problems) {
      server.log.error("cannot enforce a web ACL", ["reason": .string(problem)])
    }
    served.withLock { $0 = (firewalls, monitor) }
    catalog.update { $0.firewall = firewalls.resources }
    monitor.logGroups.withLock { [logs = server.controlPlane.logs] in $0 = logs }
    monitor.keep { firewalls.resources[WebACLBundle.key(.webACL, $0)] != nil }
    return firewalls.table
  }

  func close() { served.withLock { exchange(&$0, with: nil) }?.monitor.file.close() }

  private var firewalls: ServedFirewalls? { served.withLock { $0?.firewalls } }
  var problems: [String] { firewalls?.problems ?? [] }

  // MARK: For the WAF API

  var catalog: SharedCatalog { server.catalog }

  func review(_ bundle: WebACLBundle) throws -> WebACLReview {
    guard let firewalls else { throw ControlError.unavailable("The node is starting.") }
    return firewalls.settings.shared.environment.review(bundle)
  }

  var configuredStages: [(api: String, stage: String, webACL: String)] {
    guard let firewalls else { return [] }
    return firewalls.uses.filter(\.origin.isConfigured).map { ($0.apiID, $0.stage, firewalls.arn(of: $0)) }
  }

  func samples(of arn: String, metric: String?) -> [JSONValue] {
    let query: String = "?arn=\(PercentEncoding.encoded(arn.utf8))" + (metric.map { "&metric=\(PercentEncoding.encoded($0.utf8))" } ?? "")
    let done: DispatchSemaphore = DispatchSemaphore(value: 0)
    let found: Locked<[JSONValue]> = Locked([])
    server.gatherViews(AdminPath.firewallSamples.rawValue + query) { views in
      found.withLock { $0 = views.compactMap(\.json) }
      done.signal()
    }
    done.wait()
    return found.withLock { $0 }
  }

  // MARK: For the admin API

  /// The response to `/waf`.
  func listing() -> JSONValue {
    guard let (firewalls, monitor) = served.withLock({ $0 }) else { return ["web_acls": []] }
    let uses: [String: [ServedFirewalls.Use]] = Dictionary(grouping: firewalls.uses, by: firewalls.arn)
    let known: [String] = firewalls.resources.unordered.filter { $0.value.kind == .webACL }.map(\.value.arn)
    let acls: [JSONValue] = Set(known + uses.keys).sorted().map { arn in
      let entries: [ServedFirewalls.Entry] = uses[arn, default: []].compactMap { firewalls.entries[$0.attachment] }
      let counts: [JSONValue] = (monitor[arn]?.totals ?? []).filter { $0.requests > 0 }.map {
        ["rule": .string($0.rule), "action": .string($0.outcome.action), "requests": JSONValue($1)]
      }
      let protected: [String] = uses[arn, default: []].map { "\($0.apiName) \($0.route ?? $0.stage)" }
      var acl: JSONValue = [
        "name": .string(WAFARN(arn)?.name ?? arn), "arn": .string(arn), "protects": JSONValue(strings: protected), "counts": .array(counts),
        "count_only": .bool(firewalls.settings.shared.environment.countsOnly),
        "warnings": JSONValue(strings: entries.first?.firewall.program?.warnings ?? []),
      ]
      acl[text: "origin"] = firewalls.resources[WebACLBundle.key(.webACL, arn)]?.origin.label
      acl[text: "problem"] = entries.compactMap(\.problem).first
      return acl
    }
    return ["web_acls": .array(acls)]
  }

  /// The response to `/waf/samples`. The matches of rules come before the requests that got the default action.
  func ownSamples(of arn: String?, metric: String?, mask: DataMask?) -> JSONValue {
    let activities: [WebACLActivity] =
      served.withLock { $0?.monitor }.map { monitor in arn.map { [monitor[$0]].compactMap(\.self) } ?? monitor.all } ?? []
    var all: [(acl: String, counter: WebACLActivity.Counter, sample: WebACLActivity.Sample)] = []
    for activity in activities {
      all += activity.samples.filter { metric.map($0.sample.metrics.contains) ?? true }.map { (activity.name, $0, $1) }
    }
    func rank(_ counter: WebACLActivity.Counter) -> Int { counter.rule == WebACLActivity.defaultRule ? 0 : 1 }
    all.sort { (rank($0.counter), $0.sample.request.time.nanoseconds) > (rank($1.counter), $1.sample.request.time.nanoseconds) }
    let samples: [JSONValue] = all.prefix(NodeFirewallHost.samplesMax).map { acl, counter, sample in
      [
        "time": .string(sample.request.time.rfc3339), "web_acl": .string(acl), "rule": .string(counter.rule),
        "sample": sample.json(counter, mask),
      ]
    }
    return ["samples": .array(samples), "limited": .array(arn == nil || metric != nil ? [] : activities.flatMap(\.limited))]
  }
}

extension WebACLActivity.Sample {
  /// AWS's `SampledHTTPRequest`.
  fileprivate func json(_ counter: WebACLActivity.Counter, _ mask: DataMask?) -> JSONValue {
    func headers(_ all: [WAFAction.Header]) -> JSONValue {
      .array(all.map { ["Name": .string($0.name), "Value": .string(mask?.header($0.name, $0.value) ?? $0.value)] })
    }
    let uri: String = request.path + (request.query.isEmpty ? "" : "?" + request.query)
    var result: JSONValue = [
      "Timestamp": JSONValue(Double(request.time.nanoseconds / 1_000_000) / 1_000), "Weight": JSONValue(weight),
      "Action": .string(counter.outcome.action), "Labels": .array(request.labels.map { ["Name": .string($0)] }),
    ]
    result[at: "Request"] = [
      "ClientIP": .string(request.client), "Country": .string(request.country), "URI": .string(mask?.text(uri) ?? uri),
      "Method": .string(request.method), "HTTPVersion": .string(request.version), "Headers": headers(request.headers),
    ]
    result[text: "RuleNameWithinRuleGroup"] = counter.group.map {
      "\(counter.isManaged ? "AWS#" : "")\($0)#\(counter.rule.drop { $0 != "/" }.dropFirst())"
    }
    (result[text: "OverriddenAction"], result[at: "RequestHeadersInserted"]) = (
      overriddenAction, headers(request.insertedHeaders).unlessEmpty
    )
    result[at: "ResponseCodeSent"] = request.responseCode.map { JSONValue($0) } ?? JSONValue.null
    return result
  }
}
