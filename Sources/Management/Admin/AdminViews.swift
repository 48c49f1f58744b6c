// Formats the admin API's responses as JSON and as plain text.
import APIModel
import Config
import Gateway
import Proxy
import Runtime

public enum AdminViews {
  // MARK: forms

  public static func response(_ value: JSONValue, _ format: AdminFormat = .json, status: Int = 200) -> LocalResponse {
    switch format {
    case .json: LocalResponse(status: status, json: value.text(.pretty) + "\n")
    case .text: LocalResponse(status: status, text: text(value))
    }
  }

  /// One line a value: its path with dots, a space, the value.
  static func text(_ value: JSONValue) -> String {
    var lines = ""
    func walk(_ value: JSONValue, _ path: String) {
      switch value {
      case .object(let members):
        for member in members { walk(member.value, path.isEmpty ? member.name : "\(path).\(member.name)") }
      case .array(let elements):
        for (i, element) in elements.enumerated() { walk(element, "\(path).\(i)") }
      case .null: lines += "\(path) -\n"
      case .bool(let flag): lines += "\(path) \(flag)\n"
      case .number(let text): lines += "\(path) \(text)\n"
      case .string(let text): lines += "\(path) \(text)\n"
      }
    }
    walk(value, "")
    return lines
  }

  // MARK: pages

  static func index(_ identity: AdminIdentity, _ format: AdminFormat) -> LocalResponse {
    switch format {
    case .text:
      let lines = AdminPath.allCases.map { path in
        let start = (path.tells ? "GET  " : "POST ") + path.rawValue
        return start + String(repeating: " ", count: max(18 - start.count, 1)) + path.summary + "\n"
      }
      return LocalResponse(text: "tidegate \(identity.version), node \(identity.name)\n\n" + lines.joined())
    case .json:
      let paths = AdminPath.allCases.map { path in
        JSONValue.object([
          JSONMember("path", .string(path.rawValue)), JSONMember("methods", .string(path.methods)),
          JSONMember("summary", .string(path.summary)),
        ])
      }
      return response(.object([JSONMember("paths", .array(paths))]))
    }
  }

  public static func logLevel(_ level: Configuration.Log.Level, _ format: AdminFormat = .json) -> LocalResponse {
    response(.object([JSONMember("level", .string(level.rawValue))]), format)
  }

  /// What an operator has changed.
  static func change(_ time: WallTime, _ request: OperatorRequest) -> JSONValue {
    .object([
      JSONMember("time", .string(time.rfc3339)), JSONMember("request", .string(request.target)),
      JSONMember("asked", .string(SecretMask().text(request.body))),
      JSONMember("by", .string(request.admission)), JSONMember("client", .string(request.client.hostText)),
    ])
  }

  static func readiness(_ reasons: [String], _ format: AdminFormat) -> LocalResponse {
    let status = reasons.isEmpty ? 200 : 503
    switch format {
    case .text: return LocalResponse(status: status, text: reasons.isEmpty ? "ready\n" : reasons.map { $0 + "\n" }.joined())
    case .json:
      let list = JSONValue.array(reasons.map { .string($0) })
      return response(.object([JSONMember("ready", .bool(reasons.isEmpty)), JSONMember("reasons", list)]), status: status)
    }
  }

  static func metrics(_ families: [MetricFamily], _ format: PrometheusWriter.Format) -> LocalResponse {
    var writer = PrometheusWriter(format)
    writer.write(families)
    writer.finish()
    return LocalResponse(status: 200, fields: [("Content-Type", format.contentType)], body: writer.bytes)
  }

  static func reload(_ outcome: ReloadOutcome, _ receipt: ChangeReceipt) -> LocalResponse {
    switch outcome {
    case .applied(let revision, let warnings, let deployments):
      // The configuration is this node's own; only deployments concern the others. A failed write is among `warnings` already.
      let isShared = deployments.apis.contains { $0.outcome == .deployed || $0.outcome == .withdrawn }
      let reach = isShared ? ChangeReceipt(unreached: receipt.unreached, isolation: receipt.isolation).warnings : []
      return response(
        .object(
          [JSONMember("revision", JSONValue(revision)), JSONMember("warnings", ChangeViews.list(warnings + reach))]
            + DeploymentViews.members(deployments) + ChangeViews.members(receipt)))
    case .refused(let faults):
      return response(
        .object([
          JSONMember("message", "The configuration was rejected; the previous one is still in effect."),
          JSONMember("faults", .array(faults.map { .string($0) })),
        ]), status: 422)
    case .unavailable(let reason):
      return .message(409, reason)
    }
  }

  static func statistics(
    _ identity: AdminIdentity, _ uptimeSeconds: UInt64, _ traffic: TrafficNumbers, _ report: WorkerReport
  ) -> JSONValue {
    var node = [
      JSONMember("name", .string(identity.name)), JSONMember("version", .string(identity.version)),
      JSONMember("uptime_seconds", JSONValue(uptimeSeconds)), JSONMember("workers", JSONValue(identity.workers)),
      JSONMember("revision", JSONValue(report.revision)),
    ]
    // Their connections and requests are missing from the numbers below.
    if report.workers < identity.workers { node.append(JSONMember("workers_silent", JSONValue(identity.workers - report.workers))) }
    let requests = [
      JSONMember("total", JSONValue(traffic.total)),
      JSONMember("by_class", .object(traffic.byClass.map { JSONMember($0.name, JSONValue($0.count)) })),
      JSONMember("per_second", JSONValue(traffic.perSecond)), JSONMember("in_flight", JSONValue(report.exchanges)),
      JSONMember("errors", JSONValue(traffic.errors)),
    ]
    return .object([
      JSONMember("node", .object(node)), JSONMember("requests", .object(requests)),
      JSONMember("connections", .object([JSONMember("open", JSONValue(report.connections))])),
      JSONMember("websockets", .object([JSONMember("open", JSONValue(traffic.webSockets))])),
      JSONMember("latency_us", latency(traffic.latency)), JSONMember("latency_us_recent", latency(traffic.recent)),
      JSONMember("upstreams", .object(report.upstreams.map { JSONMember($0.name, .array($0.endpoints.map(glance))) })),
    ])
  }

  private static func latency(_ summary: LatencySummary?) -> JSONValue {
    func value(_ number: UInt64?) -> JSONValue { number.map { JSONValue($0) } ?? .null }
    return .object([
      JSONMember("p50", value(summary?.p50)), JSONMember("p90", value(summary?.p90)), JSONMember("p99", value(summary?.p99)),
      JSONMember("max", value(summary?.max)),
    ])
  }

  private static func glance(_ endpoint: EndpointReport) -> JSONValue {
    .object([
      JSONMember("address", .string(endpoint.address.description)), JSONMember("healthy", .bool(endpoint.isHealthy)),
      JSONMember("ejected", .bool(endpoint.isEjected)), JSONMember("active", JSONValue(endpoint.active)),
      JSONMember("requests", JSONValue(endpoint.requests)), JSONMember("failures", JSONValue(endpoint.failures)),
      JSONMember("failures_in_a_row", JSONValue(endpoint.outcomes.failuresInRow)),
      JSONMember("failing", .bool(endpoint.outcomes.isFailing)), JSONMember("checked", .bool(endpoint.isChecked)),
    ])
  }

  static func upstreams(_ report: WorkerReport) -> JSONValue {
    let upstreams = report.upstreams.map { upstream in
      JSONValue.object([
        JSONMember("name", .string(upstream.name)), JSONMember("requests_in_flight", JSONValue(upstream.requests)),
        JSONMember("requests_waiting", JSONValue(upstream.pending)), JSONMember("connections", JSONValue(upstream.connections)),
        JSONMember(
          "refused",
          .object([
            JSONMember("requests", JSONValue(upstream.requestsRefused)), JSONMember("waiting", JSONValue(upstream.pendingRefused)),
            JSONMember("connections", JSONValue(upstream.connectionsRefused)),
          ])),
        JSONMember("panic_picks", JSONValue(upstream.panicPicks)), JSONMember("endpoints", .array(upstream.endpoints.map(detail))),
      ])
    }
    return .object([JSONMember("revision", JSONValue(report.revision)), JSONMember("upstreams", .array(upstreams))])
  }

  private static func detail(_ endpoint: EndpointReport) -> JSONValue {
    var members = [
      JSONMember("address", .string(endpoint.address.description)), JSONMember("host", .string(endpoint.host)),
      JSONMember("healthy", .bool(endpoint.isHealthy)), JSONMember("ejected", .bool(endpoint.isEjected)),
      JSONMember("ejected_for_ms", JSONValue(endpoint.ejectedFor / 1_000_000)),
      JSONMember("held_by", .array(holds(endpoint.holds).map { .string($0) })), JSONMember("weight", JSONValue(endpoint.weight)),
      JSONMember("same_zone", .bool(endpoint.isSameZone)), JSONMember("priority", JSONValue(endpoint.priority)),
      JSONMember("active", JSONValue(endpoint.active)), JSONMember("connections", JSONValue(endpoint.connections)),
      JSONMember("idle", JSONValue(endpoint.idle)), JSONMember("requests", JSONValue(endpoint.requests)),
      JSONMember("failures", JSONValue(endpoint.failures)),
    ]
    if let failure = endpoint.connectFailure {
      members.append(JSONMember("last_connect_error", .string(failure.description)))
      members.append(JSONMember("last_connect_error_age_ms", JSONValue(endpoint.connectFailureAge / 1_000_000)))
    }
    return .object(members)
  }

  private static func holds(_ holds: EndpointHolds) -> [String] {
    let words: [(EndpointHolds, String)] = [
      (.failedCheck, "failed_check"), (.clusterVerdict, "cluster_verdict"), (.unchecked, "unchecked"), (.operatorHold, "operator"),
    ]
    return words.filter { holds.contains($0.0) }.map(\.1)
  }
}
