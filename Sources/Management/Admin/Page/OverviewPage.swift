// The web page's first view: the whole cluster at a glance, as one node sees it.
import APIModel
import Gateway
import Gossip
import Runtime
import Telemetry

public struct OverviewPage {
  let address: PageAddress
  let header: PageHeader
  /// The last five minutes by API, as `/apis` has them.
  let apis: JSONValue
  let traffic: RangeTraffic
  let deployments: [(api: String, revision: String, time: String, node: String)]
  /// The response to `/stages`.
  let stages: JSONValue
  /// The response to `/functions`.
  let functions: JSONValue

  var nodes: [(name: String, view: JSONValue?)] { header.nodes }

  var markup: Markup {
    """
    \(PageFrame.section("now", "Now", now))
    \(PageFrame.foldingSection("charts", "Charts", traffic.charts))
    \(PageFrame.foldingSection("nodes", "Nodes", nodeTable))
    \(PageFrame.routeSection(routeTable, range: address.range))
    \(PageFrame.foldingSection("functions", "Functions", FunctionTable(address: address, functions: functions, apis: apis).markup))
    \(PageFrame.foldingSection("upstreams", "Upstreams", upstreamTable))
    \(PageFrame.foldingSection("cache", "Cache", cacheTable))
    \(PageFrame.foldingSection("limits", "Rate limits", limitTable))
    \(PageFrame.foldingSection("changes", "Changes", changeTable))
    """
  }

  /// The sum of a number over the nodes that respond.
  private func sum(_ path: String...) -> Double {
    nodes.reduce(0) { $0 + (OverviewPage.number($1.view, path) ?? 0) }
  }

  public static func number(_ value: JSONValue?, _ path: [String]) -> Double? {
    path.reduce(value) { $0?[$1] }?.doubleValue
  }

  private var now: Markup {
    let all = apis["all"]
    func total(_ name: String) -> Double { all?[name]?.doubleValue ?? 0 }
    let (requests, hits) = (total("requests"), total("cache_hits"))
    func latency(_ name: String) -> String { Figures.milliseconds(all?["latency_ms"]?[name]?.doubleValue) }
    return """
      <h2>Now <span class="dim">and the last five minutes</span></h2>
      <dl>
      <div><dt>Requests per second</dt><dd>\(Figures.rate(sum("stats", "requests", "per_second")))
      <small>\(Figures.count(sum("stats", "requests", "in_flight"))) in flight</small></dd></div>
      <div><dt>Latency, p50</dt><dd>\(latency("p50"))<small>p99 \(latency("p99"))</small></dd></div>
      <div><dt>Server errors</dt><dd>\(Figures.percent(total("errors_5xx"), of: requests))
      <small>\(Figures.percent(total("errors_4xx"), of: requests)) client errors</small></dd></div>
      <div><dt>Cache hits</dt><dd>\(Figures.percent(hits, of: hits + total("cache_misses")))<small>of cacheable requests</small></dd></div>
      <div><dt>Client connections</dt><dd>\(Figures.count(sum("stats", "connections", "open")))</dd></div>
      <div><dt>WebSocket connections</dt><dd>\(Figures.count(sum("stats", "websockets", "open")))</dd></div>
      </dl>
      """
  }

  private var nodeTable: Markup {
    let members = header.members
    let names = members.isEmpty ? [header.identity.name] : members.map(\.record.name)
    let rows = names.enumerated().map { index, name -> [Markup] in
      let member = members.isEmpty ? nil : members[index]
      let view = nodes.first { $0.name == name }?.view
      func number(_ path: String...) -> Double? { OverviewPage.number(view, path) }
      let state: Markup =
        switch (member?.state ?? .alive, member?.record.isDraining ?? false) {
        case (.alive, false): "<span class=\"good\">alive</span>"
        case (.alive, true): "<span class=\"warn\">draining</span>"
        case (.suspect, _): "<span class=\"warn\">suspect</span>"
        case (.dead, _): "<span class=\"bad\">dead</span>"
        case (.left, _): "<span class=\"dim\">left</span>"
        }
      let texts: [String] = [
        member?.record.zone ?? "", Figures.rate(number("stats", "requests", "per_second")),
        Figures.milliseconds(number("stats", "latency_us_recent", "p99").map { $0 / 1000 }),
        Figures.count(number("stats", "connections", "open")),
        number("stats", "node", "uptime_seconds").map { Figures.duration(seconds: Int($0)) } ?? "–",
        view?["stats"]?["node"]?["version"]?.stringValue ?? "",
      ]
      return ["\(name)", state] + texts.map(Markup.init(text:))
    }
    return Table.titled("Nodes", ["Name", "State", "Zone", "*Requests/s", "*p99 now", "*Connections", "*Uptime", "Version"], rows)
  }

  /// Requests that matched no route, or whose route has no metrics of its own, have one row for each stage.
  private var routeTable: Markup {
    var listed = traffic.totals.filter { $0.key.operation != nil }
    let routesByStage = Dictionary(grouping: listed) { TrafficSeries(kind: $0.key.kind, api: $0.key.api, stage: $0.key.stage) }
    for (stage, count) in traffic.totals where stage.operation == nil {
      let rest = count.without((routesByStage[stage] ?? []).map(\.value))
      if rest.requests > 0 { listed[stage] = rest }
    }
    let ids = (stages["stages"]?.arrayValue ?? []).map { ($0["api_id"]?.stringValue ?? "", $0["api"]?.stringValue ?? "") }
    let names = Dictionary(ids) { first, _ in first }
    let rows = RangeTraffic.busiestFirst(listed.keys, by: listed).map { series -> [Markup] in
      let place = (names[series.api] ?? series.api) + (series.stage == "$default" ? "" : "/\(series.stage ?? "")")
      let name = series.operation ?? (routesByStage[series] == nil ? "(all)" : "(others)")
      let links = [
        address.showing(api: series.api, stage: series.stage, route: series.operation).link(name),
        address.showing(api: series.api, stage: series.stage).link(place),
      ]
      return links + (listed[series] ?? TrafficCount()).cells
    }
    return Table.markup("Routes", ["~Route", "API"] + RangeTraffic.headings, rows, empty: "No requests in this time.")
  }
}
