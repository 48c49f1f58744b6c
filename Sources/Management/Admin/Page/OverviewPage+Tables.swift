// The overview's tables of upstreams, the cache, rate limits, changes and certificates.
import APIModel
import Runtime

extension OverviewPage {
  /// An endpoint over all nodes.
  private struct Endpoint {
    var upstream: String
    var address: String
    var healthy = 0
    var seen = 0
    var active = 0.0
    var requests = 0.0
    var failures = 0.0
    /// Whether the latest attempt failed on some node.
    var hasLastFailed: Bool = false
    /// Whether a health check or a request has shown how it is.
    var isTested: Bool = false
  }

  var upstreamTable: Markup {
    var endpoints: [Endpoint] = []
    for (_, view) in nodes {
      for upstream in view?["stats"]?["upstreams"]?.objectValue ?? [] {
        if upstream.value == [], !endpoints.contains(where: { $0.upstream == upstream.name && $0.seen == 0 }) {
          endpoints.append(Endpoint(upstream: upstream.name, address: "–"))
        }
        for endpoint in upstream.value.arrayValue ?? [] {
          let address = endpoint["address"]?.stringValue ?? ""
          var at = endpoints.firstIndex { $0.upstream == upstream.name && $0.address == address }
          if at == nil {
            endpoints.append(Endpoint(upstream: upstream.name, address: address))
            at = endpoints.count - 1
          }
          endpoints[at!].seen += 1
          if !EndpointHealth.isDown(endpoint) { endpoints[at!].healthy += 1 }
          if endpoint["failures_in_a_row"]?.doubleValue ?? 0 > 0 { endpoints[at!].hasLastFailed = true }
          if endpoint["checked"] != false || endpoint["requests"]?.doubleValue ?? 0 > 0 { endpoints[at!].isTested = true }
          endpoints[at!].active += endpoint["active"]?.doubleValue ?? 0
          endpoints[at!].requests += endpoint["requests"]?.doubleValue ?? 0
          endpoints[at!].failures += endpoint["failures"]?.doubleValue ?? 0
        }
      }
    }
    let rows = endpoints.map { endpoint -> [Markup] in
      let (style, text): (String, String) =
        switch endpoint.healthy {
        case _ where endpoint.seen == 0: ("bad", "no address")
        case 0: ("bad", "down")
        case ..<endpoint.seen: ("warn", "down for \(endpoint.seen - endpoint.healthy) of \(endpoint.seen) nodes")
        case _ where endpoint.hasLastFailed: ("warn", "last request failed")
        case _: endpoint.isTested ? ("good", "healthy") : ("dim", "no requests yet")
        }
      let state: Markup = "<span class=\"\(style)\">\(text)</span>"
      let counts = [endpoint.active, endpoint.requests, endpoint.failures].map { Markup(text: Figures.count($0)) }
      return ["\(endpoint.upstream)", "\(endpoint.address)", state] + counts
    }
    return Table.titled(
      "Upstreams", ["~Name", "~Endpoint", "State", "*In flight", "*Requests", "*Failures"], rows, empty: "There are none.")
  }

  var cacheTable: Markup {
    let rows = nodes.compactMap { name, view -> [Markup]? in
      guard let cache = view?["cache"] else { return nil }
      func number(_ path: String...) -> Double? { OverviewPage.number(cache, path) }
      func ratio(_ name: String) -> String { number("requests", name).map { Figures.percent($0, of: 1) } ?? "–" }
      return [
        name, ratio("hit_ratio_memory"), ratio("hit_ratio_disk"),
        "\(Figures.bytes(number("ram", "bytes"))) of \(Figures.bytes(number("ram", "bytes_max")))",
        cache["disk"]?.isNull == false ? Figures.bytes(number("disk", "bytes")) : "–", Figures.count(number("ram", "entries")),
      ].map(Markup.init(text:))
    }
    // The first of each node, then the second ones.
    let ranked = nodes.flatMap { ($0.view?["cache"]?["hot_keys"]?.arrayValue ?? []).compactMap(\.stringValue).enumerated() }
    var seen: Set<String> = []
    let hot = ranked.sorted { $0.offset < $1.offset }.map(\.element).filter { seen.insert($0).inserted }.prefix(10)
    let keys: Markup =
      hot.isEmpty ? "" : "<p class=\"wide\"><span class=\"dim\">Most requested:</span> \(hot.joined(separator: "  "))</p>"
    return "\(Table.titled("Cache", ["Node", "*Hits in RAM", "*Hits on disk", "*RAM", "*Disk", "*Entries"], rows))\(keys)"
  }

  var limitTable: Markup {
    let refused = nodes.flatMap { name, view in (view?["limits"]?["refused_lately"]?.arrayValue ?? []).map { (name, $0) } }
    let rows = refused.sorted { $0.1["refused"]?.doubleValue ?? 0 > $1.1["refused"]?.doubleValue ?? 0 }.prefix(20).map {
      node, record -> [Markup] in
      let client = record["client"]?.stringValue ?? ""
      let count = Figures.count(record["refused"]?.doubleValue)
      return [client.isEmpty ? "all clients" : client, record["of"]?.stringValue ?? "", count, node].map(Markup.init(text:))
    }
    let total: Double = nodes.compactMap { OverviewPage.number($0.view, ["limits", "requests", "refused"]) }.reduce(0, +)
    let table: Markup = Table.titled("Rate limits", ["~Client", "Limit", "*Rejected", "Node"], rows)
    return """
      \(table)<p>Requests rejected by limits and quotas since the nodes started: \(Figures.count(total)).</p>
      <p class="dim">A client is listed for a minute after its last rejection. A 429 can also come from a backend or a function.</p>
      """
  }

  var changeTable: Markup {
    var all = deployments.map { (time: $0.time, what: $0.api, detail: "revision \($0.revision) deployed by \($0.node)") }
    for (name, view) in nodes {
      for change in view?["changes"]?.arrayValue ?? [] {
        func text(_ name: String) -> String { change[name]?.stringValue ?? "" }
        let request: String = ChangeText.sentence(request: text("request"), body: text("asked"))
        all.append((text("time"), request, "sent to \(name) from \(text("client")) (\(text("by")))"))
      }
    }
    // RFC 3339 in UTC: the order of texts is that of time.
    let changes = all.sorted { $0.time > $1.time }.prefix(10).map { [$0.what, $0.detail, Figures.time($0.time)].map(Markup.init(text:)) }
    var seen: Set<String> = []
    let certificates = nodes.flatMap { $0.view?["certificates"]?.arrayValue ?? [] }.filter {
      seen.insert($0["fingerprint"]?.stringValue ?? "").inserted
    }
    let expiring = certificates.map { certificate -> [Markup] in
      let names = (certificate["names"]?.arrayValue ?? []).compactMap(\.stringValue).joined(separator: ", ")
      let expiry = Figures.time(certificate["not_after"]?.stringValue ?? "")
      return ["\(names)", "certificate, \(DomainsPage.daysLeft(of: certificate))", "\(expiry)"]
    }
    return Table.titled("Changes and certificates", ["~Subject", "~State", "Time (UTC)"], changes + expiring, empty: "There are none.")
  }
}
