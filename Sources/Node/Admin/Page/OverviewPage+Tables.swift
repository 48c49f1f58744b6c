// Owns the page's tables of what stands behind the traffic: upstreams, cache, limits, changes and certificates. Pure.
import Runtime

extension OverviewPage {
  /// - Parameters:
  ///   - title: nil where a heading stands above already.
  ///   - heads: those of numbers begin with a star.
  func table(_ title: String?, _ heads: [String], _ rows: [Markup]) -> Markup {
    let cells = heads.map { head -> Markup in
      head.hasPrefix("*") ? "<th scope=\"col\" class=\"n\">\(String(head.dropFirst()))</th>" : "<th scope=\"col\">\(head)</th>"
    }
    let heading: Markup = title.map { "<h2>\($0)</h2>" } ?? ""
    return """
      \(heading)<div class="scroll" tabindex="0" role="group" aria-label="\(title ?? heads[0] + "s")">
      <table><thead><tr>\(cells)</tr></thead><tbody>\(rows)</tbody></table></div>
      """
  }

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
          if !Glance.isDown(endpoint) { endpoints[at!].healthy += 1 }
          if endpoint["failures_in_a_row"]?.doubleValue ?? 0 > 0 { endpoints[at!].hasLastFailed = true }
          if endpoint["checked"] != false || endpoint["requests"]?.doubleValue ?? 0 > 0 { endpoints[at!].isTested = true }
          endpoints[at!].active += endpoint["active"]?.doubleValue ?? 0
          endpoints[at!].requests += endpoint["requests"]?.doubleValue ?? 0
          endpoints[at!].failures += endpoint["failures"]?.doubleValue ?? 0
        }
      }
    }
    if endpoints.isEmpty { return "<h2>Upstreams</h2><p class=\"dim\">There are none.</p>" }
    let rows = endpoints.map { endpoint -> Markup in
      let (style, text): (String, String) =
        switch endpoint.healthy {
        case _ where endpoint.seen == 0: ("bad", "no address")
        case 0: ("bad", "down")
        case ..<endpoint.seen: ("warn", "down for \(endpoint.seen - endpoint.healthy) of \(endpoint.seen) nodes")
        case _ where endpoint.hasLastFailed: ("warn", "last request failed")
        case _: endpoint.isTested ? ("good", "healthy") : ("dim", "no requests yet")
        }
      let state: Markup = "<span class=\"\(style)\">\(text)</span>"
      return """
        <tr><th scope="row">\(endpoint.upstream)</th><td>\(endpoint.address)</td><td>\(state)</td>
        <td class="n">\(Figures.count(endpoint.active))</td>
        <td class="n">\(Figures.count(endpoint.requests))</td><td class="n">\(Figures.count(endpoint.failures))</td></tr>
        """
    }
    return table("Upstreams", ["Name", "Endpoint", "State", "*Under way", "*Requests", "*Failures"], rows)
  }

  var cacheTable: Markup {
    let rows = nodes.compactMap { name, view -> Markup? in
      guard let cache = view?["cache"] else { return nil }
      func number(_ path: String...) -> Double? { OverviewPage.number(cache, path) }
      func ratio(_ name: String) -> String { number("requests", name).map { Figures.percent($0, of: 1) } ?? "–" }
      return """
        <tr><th scope="row">\(name)</th><td class="n">\(ratio("hit_ratio_memory"))</td><td class="n">\(ratio("hit_ratio_disk"))</td>
        <td class="n">\(Figures.bytes(number("ram", "bytes"))) of \(Figures.bytes(number("ram", "bytes_max")))</td>
        <td class="n">\(cache["disk"]?.isNull == false ? Figures.bytes(number("disk", "bytes")) : "–")</td>
        <td class="n">\(Figures.count(number("ram", "entries")))</td></tr>
        """
    }
    // The first of each node, then the second ones.
    let ranked = nodes.flatMap { ($0.view?["cache"]?["hot_keys"]?.arrayValue ?? []).compactMap(\.stringValue).enumerated() }
    var seen: Set<String> = []
    let hot = ranked.sorted { $0.offset < $1.offset }.map(\.element).filter { seen.insert($0).inserted }.prefix(10)
    let keys: Markup =
      hot.isEmpty ? "" : "<p class=\"wide\"><span class=\"dim\">Asked for again and again:</span> \(hot.joined(separator: "  "))</p>"
    return "\(table("Cache", ["Node", "*Hits in RAM", "*Hits on disk", "*RAM", "*Disk", "*Entries"], rows))\(keys)"
  }

  var limitTable: Markup {
    let refused = nodes.flatMap { name, view in (view?["limits"]?["refused_lately"]?.arrayValue ?? []).map { (name, $0) } }
    if refused.isEmpty { return "<h2>Limits</h2><p class=\"dim\">Nobody was refused lately.</p>" }
    let rows = refused.sorted { $0.1["refused"]?.doubleValue ?? 0 > $1.1["refused"]?.doubleValue ?? 0 }.prefix(20).map {
      node, record -> Markup in
      let client = record["client"]?.stringValue ?? ""
      return """
        <tr><th scope="row" class="wide">\(client.isEmpty ? "everybody" : client)</th><td>\(record["of"]?.stringValue ?? "")</td>
        <td class="n">\(Figures.count(record["refused"]?.doubleValue))</td><td>\(node)</td></tr>
        """
    }
    return table("Limits", ["Refused", "Limit of", "*Times", "By"], Array(rows))
  }

  var changeTable: Markup {
    var all = deployments.map { change -> (time: String, row: Markup) in
      (
        change.time,
        "<tr><th scope=\"row\">\(change.api)</th><td>deployed as \(change.revision) by \(change.node)</td><td>\(change.time)</td></tr>"
      )
    }
    for (name, view) in nodes {
      for change in view?["changes"]?.arrayValue ?? [] {
        func text(_ name: String) -> String { change[name]?.stringValue ?? "" }
        let row: Markup = """
          <tr><th scope="row" class="wide">\(text("request")) \(text("asked") == "{}" ? "" : text("asked"))</th>
          <td>asked of \(name) from \(text("client")), by \(text("by"))</td><td>\(text("time"))</td></tr>
          """
        all.append((text("time"), row))
      }
    }
    // RFC 3339 in UTC: the order of texts is that of time.
    let changes = all.sorted { $0.time > $1.time }.prefix(10).map(\.row)
    var seen: Set<String> = []
    let certificates = nodes.flatMap { $0.view?["certificates"]?.arrayValue ?? [] }.filter {
      seen.insert($0["fingerprint"]?.stringValue ?? "").inserted
    }
    let expiring = certificates.map { certificate -> Markup in
      let days = certificate["days_left"]?.doubleValue ?? 0
      let kind = days < 7 ? "bad" : days < 30 ? "warn" : "good"
      let names = (certificate["names"]?.arrayValue ?? []).compactMap(\.stringValue).joined(separator: ", ")
      return """
        <tr><th scope="row" class="wide">\(names)</th><td>certificate, <span class="\(kind)">\(Int(days)) days left</span></td>
        <td>\(certificate["not_after"]?.stringValue ?? "")</td></tr>
        """
    }
    if changes.isEmpty && expiring.isEmpty {
      return "<h2>Changes and certificates</h2><p class=\"dim\">No deployments, no certificates.</p>"
    }
    return table("Changes and certificates", ["What", "State", "Time"], Array(changes) + expiring)
  }
}
