// Owns the web page for operators: the whole cluster at a glance, as one node tells it. What it shows is what the admin listener's other
// paths say, so that nothing is known here alone. Pure.
import Gateway
import Gossip
import Proxy
import Runtime

struct OverviewPage {
  var identity: AdminIdentity
  var cluster: ClusterView?
  /// What each node says of itself (`/overview`), by name; nil for one that does not answer.
  var nodes: [(name: String, view: JSONValue?)]
  /// The last minutes by route (`/apis`).
  var apis: JSONValue
  /// The last hour by API.
  var hour: JSONValue
  var deployments: [(api: String, revision: String, time: String, node: String)]

  var response: LocalResponse {
    let name = cluster.map { "\($0.name) – " } ?? ""
    return PageFrame.response(
      title: "\(name)Tidegate",
      """
      <header>
      <h1>Tidegate</h1>
      <p id="state" data-live role="status">\(problems)\(state)</p>
      <p class="dim" id="teller" data-live>\(cluster.map { "Cluster \($0.name), told by" } ?? "Told by") \(identity.name), \
      version \(identity.version)</p>
      </header>
      <main>
      <section id="now" data-live aria-label="Now">\(now)</section>
      <section id="hour" data-live aria-label="The last hour">\(hourChart)</section>
      <section id="nodes" data-live aria-label="Nodes">\(nodeTable)</section>
      <section aria-label="Routes"><h2>Routes <span class="dim">in the last five minutes</span></h2>
      <input id="filter" type="search" placeholder="Filter routes" aria-label="Filter routes" autocomplete="off">
      <div id="routes" data-live>\(routeTable)</div></section>
      <section id="functions" data-live aria-label="Functions">\(functionTable)</section>
      <section id="upstreams" data-live aria-label="Upstreams">\(upstreamTable)</section>
      <section id="cache" data-live aria-label="Cache">\(cacheTable)</section>
      <section id="limits" data-live aria-label="Limits">\(limitTable)</section>
      <section id="changes" data-live aria-label="Changes">\(changeTable)</section>
      </main>
      """)
  }

  /// The query by which a browser without scripts is asked for the token.
  static let login = "login"

  /// For somebody who has not said the listener's token yet.
  static func question() -> LocalResponse {
    var response = PageFrame.response(
      title: "Tidegate",
      """
      <header><h1>Tidegate</h1><p id="state" role="status">This node asks for its token.</p></header>
      <form id="token" method="post">
      <input name="value" type="password" aria-label="Token" autocomplete="current-password" autofocus></form>
      <noscript><p><a href="/ui?\(login)">Say it as a password</a>, with any name.</p></noscript>
      <main></main>
      """, status: 401)
    // No `Bearer` challenge, which browsers answer with nothing at all.
    response.fields.append(("Cache-Control", "no-store"))
    return response
  }

  // MARK: numbers

  /// The sum of a number over the nodes that answer.
  private func sum(_ path: String...) -> Double {
    nodes.reduce(0) { $0 + (OverviewPage.number($1.view, path) ?? 0) }
  }

  static func number(_ value: JSONValue?, _ path: [String]) -> Double? {
    path.reduce(value) { $0?[$1] }?.doubleValue
  }

  /// Without those in whose name another one lives now.
  private var members: [MemberStatus] {
    let all = cluster?.status.members ?? []
    let living = Set(all.filter { $0.state == .alive }.map(\.record.name))
    return all.filter { $0.state == .alive || !living.contains($0.record.name) }.sorted {
      ($0.record.name, $0.id) < ($1.record.name, $1.id)
    }
  }

  private var problems: [Markup] { ChangeViews.problemLines(nodes).map { "<span class=\"bad\">● \($0)</span><br>" } }

  private var state: Markup {
    let lost = members.filter { $0.state == .dead || $0.state == .suspect }
    let living = cluster == nil ? 1 : members.filter { $0.state == .alive }.count
    let count: Markup = "\(living) node\(living == 1 ? "" : "s") alive"
    if !lost.isEmpty {
      let names = lost.map(\.record.name).joined(separator: ", ")
      return "<span class=\"bad\">● \(names) \(lost.count == 1 ? "is" : "are") not answering</span>, \(count)"
    }
    let down = Glance.endpointsDown(nodes.compactMap(\.view))
    if !down.isEmpty { return "<span class=\"bad\">● endpoints down: \(down.joined(separator: ", "))</span>, \(count)" }
    let silent = nodes.filter { $0.view == nil }.map(\.name)
    if !silent.isEmpty { return "<span class=\"bad\">● no figures from \(silent.joined(separator: ", "))</span>, \(count)" }
    return "<span class=\"good\">● \(count)</span>"
  }

  private var now: Markup {
    let all = apis["all"]
    func total(_ name: String) -> Double { all?[name]?.doubleValue ?? 0 }
    let (requests, hits) = (total("requests"), total("cache_hits"))
    func latency(_ name: String) -> String { Figures.milliseconds(all?["latency_ms"]?[name]?.doubleValue) }
    return """
      <dl>
      <div><dt>Requests a second</dt><dd>\(Figures.rate(sum("stats", "requests", "per_second")))
      <small>\(Figures.count(sum("stats", "requests", "in_flight"))) under way</small></dd></div>
      <div><dt>Latency, p50</dt><dd>\(latency("p50"))<small>p99 \(latency("p99"))</small></dd></div>
      <div><dt>Server errors</dt><dd>\(Figures.percent(total("errors_5xx"), of: requests))
      <small>\(Figures.percent(total("errors_4xx"), of: requests)) client errors</small></dd></div>
      <div><dt>Cache hits</dt><dd>\(Figures.percent(hits, of: hits + total("cache_misses")))<small>of what may be cached</small></dd></div>
      <div><dt>Connections</dt><dd>\(Figures.count(sum("stats", "connections", "open")))<small>of clients</small></dd></div>
      </dl>
      """
  }

  /// A bar a minute, errors at its foot.
  private var hourChart: Markup {
    let apis = hour["apis"]?.arrayValue ?? []
    func line(_ name: String) -> [Double] {
      apis.reduce([Double](repeating: 0, count: 60)) { sums, api in
        zip(sums, api[name]?.arrayValue ?? []).map { $0 + ($1.doubleValue ?? 0) }
      }
    }
    let (requests, errors) = (line("by_minute"), line("errors_by_minute"))
    let highest = max(requests.max() ?? 0, 1)
    let bars = zip(requests, errors).enumerated().map { i, counts -> Markup in
      let (height, broken) = (counts.0 / highest * 58, counts.1 / highest * 58)
      func bar(_ height: Double, _ kind: String) -> Markup {
        if height <= 0 { return "" }
        // Seen, however little it is.
        let height = max(height, 0.8)
        return "<rect class=\"\(kind)\" x=\"\(i * 10)\" width=\"8\" y=\"\(String(60 - height))\" height=\"\(String(height))\"/>"
      }
      return "\(bar(height, i == 59 ? "bar now" : "bar"))\(bar(broken, "err"))"
    }
    let (total, broken) = (Figures.count(requests.reduce(0, +)), Figures.count(errors.reduce(0, +)))
    let said = "\(total) requests in the last hour, \(Figures.count(highest)) in its busiest minute, \(broken) server errors"
    return """
      <h2>Requests a minute <span class="dim">in the last hour, server errors in red</span></h2>
      <svg viewBox="0 0 600 60" preserveAspectRatio="none" role="img" aria-label="\(said)">\(bars)</svg>
      <p class="axis dim"><span>an hour ago</span><span>at most \(Figures.count(highest))</span><span>now</span></p>
      """
  }

  private var nodeTable: Markup {
    let names = members.isEmpty ? [identity.name] : members.map(\.record.name)
    let rows = names.enumerated().map { i, name -> Markup in
      let member = members.isEmpty ? nil : members[i]
      let view = nodes.first { $0.name == name }?.view
      func number(_ path: String...) -> Double? { OverviewPage.number(view, path) }
      let state: Markup
      switch (member?.state ?? .alive, member?.record.isDraining ?? false) {
      case (.alive, false): state = "<span class=\"good\">alive</span>"
      case (.alive, true): state = "<span class=\"warn\">draining</span>"
      case (.suspect, _): state = "<span class=\"warn\">suspect</span>"
      case (.dead, _): state = "<span class=\"bad\">dead</span>"
      case (.left, _): state = "<span class=\"dim\">left</span>"
      }
      return """
        <tr><th scope="row">\(name)</th><td>\(state)</td><td>\(member?.record.zone ?? "")</td>
        <td class="n">\(Figures.rate(number("stats", "requests", "per_second")))</td>
        <td class="n">\(Figures.milliseconds(number("stats", "latency_us_recent", "p99").map { $0 / 1000 }))</td>
        <td class="n">\(Figures.count(number("stats", "connections", "open")))</td>
        <td class="n">\(number("stats", "node", "uptime_seconds").map { Figures.duration(seconds: Int($0)) } ?? "–")</td>
        <td>\(view?["stats"]?["node"]?["version"]?.stringValue ?? "")</td></tr>
        """
    }
    return table("Nodes", ["Name", "State", "Zone", "*Requests/s", "*p99 now", "*Connections", "*Up for", "Version"], rows)
  }

  private var routeTable: Markup {
    let rows = RouteTraffic.rows(apis)
    if rows.isEmpty { return "<p class=\"dim\">No requests yet.</p>" }
    let shown = rows.prefix(500).map { route -> Markup in
      let broken = route.number("errors_5xx")
      let errors: Markup = broken > 0 ? "<span class=\"bad\">\(Figures.count(broken))</span>" : "0"
      return """
        <tr><th scope="row" class="wide">\(route.name)</th>
        <td>\(route.api)</td>
        <td class="n">\(Figures.count(route.number("requests")))</td>
        <td class="n">\(Figures.count(route.number("errors_4xx")))</td><td class="n">\(errors)</td>
        <td class="n">\(route.latency("p50"))</td><td class="n">\(route.latency("p99"))</td>
        <td class="n">\(route.hitRatio)</td></tr>
        """
    }
    let rest: Markup = rows.count > 500 ? "<p class=\"dim\">The 500 busiest of \(rows.count); <code>/apis</code> has all.</p>" : ""
    return "\(table(nil, ["Route", "API", "*Requests", "*4xx", "*5xx", "*p50", "*p99", "*Cache hits"], shown))\(rest)"
  }
}
