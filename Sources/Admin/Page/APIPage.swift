// The web page's views of APIs: the list of all, and one API, stage or route with its charts, pipeline steps and recent errors.
import APIModel
import Gateway
import Runtime
import Telemetry

struct APIPage {
  let address: PageAddress
  let traffic: RangeTraffic
  /// The routes within the selection that this node serves.
  let outlines: [RouteOutline]
  /// Each node's response to `/errors`, by its name.
  let errors: [(node: String, view: JSONValue?)]
  /// The response to `/stages`.
  let stages: JSONValue

  /// Whether the selection is served, or has had requests.
  var exists: Bool { address.api == nil || !outlines.isEmpty || traffic.total.requests > 0 }

  var title: String { address.route ?? address.api.map(displayName) ?? "APIs" }

  var markup: Markup {
    guard exists else {
      let missing = [address.api, address.stage, address.route].compactMap { $0 }.joined(separator: " ")
      return
        "<section aria-label=\"Not found\"><p>This node does not serve \(missing). \(address.showing(.apis).link("All APIs"))</p></section>"
    }
    let recentErrors = PageFrame.section("errors", "Recent errors", errorTable)
    guard let api = address.api else { return "\(PageFrame.section("apis", "APIs", apiTable))\(recentErrors)" }
    return """
      \(heading(api))
      \(PageFrame.section("totals", "Totals", traffic.figures))
      \(PageFrame.section("charts", "Charts", traffic.charts))
      \(address.route == nil ? routeTable : PageFrame.section("pipeline", "Pipeline", pipeline))
      \(recentErrors)
      """
  }

  /// The entries of `/stages` for an API as metrics name it: by its title or by its id.
  private func stages(of api: String) -> [JSONValue] {
    (stages["stages"]?.arrayValue ?? []).filter { $0["api"]?.stringValue == api || $0["api_id"]?.stringValue == api }
  }

  private func displayName(_ api: String) -> String { stages(of: api).first?["api"]?.stringValue ?? api }

  private func urls(of api: String, stage: String?) -> String {
    let wanted = stages(of: api).filter { stage ?? $0["stage"]?.stringValue == $0["stage"]?.stringValue }
    let urls = wanted.flatMap { $0["urls"]?.arrayValue ?? [] }.compactMap(\.stringValue)
    return urls.map { $0 == "*" ? "any host" : $0 }.joined(separator: ", ")
  }

  private func heading(_ api: String) -> Markup {
    var trail: [Markup] = [address.showing(.apis).link("APIs"), address.showing(api: api).link(displayName(api))]
    if let stage = address.stage, stage != "$default" { trail.append(address.showing(api: api, stage: stage).link(stage)) }
    if let route = address.route { trail.append("\(route)") }
    let separated: [Markup] = trail.enumerated().map { $0 == 0 ? $1 : " <span class=\"dim\">›</span> \($1)" }
    return "<div class=\"trail\"><h2>\(separated)</h2><p class=\"dim\">\(urls(of: api, stage: address.stage))</p></div>"
  }

  private var apiTable: Markup {
    var routes: [TrafficSeries: Set<String>] = [:]
    for series in outlines.map(\.series) + traffic.totals.keys {
      let stage = TrafficSeries(kind: series.kind, api: series.api, stage: series.stage)
      if series.stage != nil { routes[stage, default: []].formUnion(series.operation.map { [$0] } ?? []) }
    }
    let rows = routes.keys.sorted { (displayName($0.api), $0.stage ?? "") < (displayName($1.api), $1.stage ?? "") }.map {
      series -> [Markup] in
      let stage = series.stage ?? ""
      let names: [Markup] = [
        address.showing(api: series.api).link(displayName(series.api)), address.showing(api: series.api, stage: stage).link(stage),
        "\(urls(of: series.api, stage: stage))", "\(routes[series]?.count ?? 0)",
      ]
      return names + (traffic.totals[series] ?? TrafficCount()).cells
    }
    return Table.titled(
      "APIs", ["~API", "Stage", "~Served at", "*Routes"] + RangeTraffic.headings, rows, empty: "This node serves no API.")
  }

  /// Routes without requests are listed too.
  private var routeTable: Markup {
    let targets = Dictionary(grouping: outlines, by: \.series).mapValues { $0.map(\.target).joined(separator: ", ") }
    let all = Set(targets.keys).union(traffic.totals.keys).filter { $0.operation != nil }
    let hasStages = all.contains { $0.stage != "$default" }
    let rows = RangeTraffic.busiestFirst(all, by: traffic.totals).map { series -> [Markup] in
      let name = address.showing(api: series.api, stage: series.stage, route: series.operation).link(series.operation ?? "")
      let stage: [Markup] = hasStages ? ["\(series.stage ?? "")"] : []
      return [name] + stage + ["\(targets[series] ?? "no longer served")"] + (traffic.totals[series] ?? TrafficCount()).cells
    }
    let headings = ["~Route"] + (hasStages ? ["Stage"] : []) + ["~Target"] + RangeTraffic.headings
    return PageFrame.routeSection(Table.markup("Routes", headings, rows, empty: "It has no routes."), range: address.range)
  }

  private var pipeline: Markup {
    if outlines.isEmpty { return "<h2>Pipeline</h2><p class=\"dim\">This route is no longer served.</p>" }
    let plans = outlines.map { outline -> Markup in
      let steps: [Markup] = outline.steps.map { "<li><b>\($0.name)</b><span class=\"dim\">\($0.detail)</span></li>" }
      let condition = outline.condition.isEmpty && outlines.count > 1 ? "other requests" : outline.condition
      return "\(condition.isEmpty ? Markup([]) : "<h3>\(condition)</h3>")<ol class=\"steps\">\(steps)</ol>"
    }
    return "<h2>Pipeline</h2>\(plans)"
  }

  private var errorTable: Markup {
    let all = errors.flatMap { node, view in (view?["errors"]?.arrayValue ?? []).map { (node: node, error: $0) } }
    let latest = all.sorted { $0.error["time"]?.stringValue ?? "" > $1.error["time"]?.stringValue ?? "" }.prefix(20)
    let rows = latest.map { node, error -> [Markup] in
      func text(_ name: String) -> String { error[name]?.stringValue ?? "" }
      let status = Int(error["status"]?.doubleValue ?? 0)
      let route = address.showing(api: text("api"), stage: text("stage"), route: error["route"]?.stringValue)
      return [
        route == address ? "\(text("request"))" : route.link(text("request")),
        "<span class=\"\(status >= 500 ? "bad" : "warn")\">\(status)</span>",
        "\(text("reason").isEmpty ? "the backend's response" : text("reason"))", "\(Figures.time(text("time")))", "\(node)",
        "<code>\(text("request_id"))</code>",
      ]
    }
    return Table.titled(
      "Recent errors", ["~Request", "Status", "~Reason", "Time (UTC)", "Node", "~Request id"], rows, empty: "None since the nodes started.")
  }
}

extension RangeTraffic {
  static func busiestFirst(_ series: some Sequence<TrafficSeries>, by totals: [TrafficSeries: TrafficCount]) -> [TrafficSeries] {
    let ranked = series.map { (series: $0, requests: totals[$0]?.requests ?? 0, name: [$0.api, $0.stage ?? "", $0.operation ?? ""]) }
    return ranked.sorted { $0.requests != $1.requests ? $0.requests > $1.requests : $0.name.lexicographicallyPrecedes($1.name) }.map(
      \.series)
  }
}
