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
  let viewer: PageViewer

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

  /// - Parameter api: as metrics name it, by its title or by its id.
  private func displayName(_ api: String) -> String { ServedStageView.all(stages, api: api).first?.apiName ?? api }

  /// Such as `open`, or `cognito Users; 2 of 5 routes open`.
  static func protection(of routes: [RouteOutline]) -> String {
    // A route with several entries is as open as its least protected one.
    let entries: [[RouteOutline]] = Array(Dictionary(grouping: routes, by: \.subject.route).values)
    let checks: [[String]] = entries.compactMap { $0.min { $0.protections.count < $1.protections.count } }.filter {
      $0.series.kind != .webSocket || $0.subject.route == WebSocketDefinition.connectKey
    }.map(
      \.protections)
    if checks.isEmpty { return routes.isEmpty ? "" : "checked at $connect" }
    let open: Int = checks.count(where: \.isEmpty)
    return open == checks.count
      ? "open" : Set(checks.joined()).sorted().joined(separator: ", ") + (open == 0 ? "" : "; \(open) of \(checks.count) routes open")
  }

  private func heading(_ api: String) -> Markup {
    var trail: [Markup] = [address.showing(.apis).link("APIs"), address.showing(api: api).link(displayName(api))]
    if let stage = address.stage, stage != "$default" { trail.append(address.showing(api: api, stage: stage).link(stage)) }
    if let route = address.route { trail.append("\(route)") }
    let served: [ServedStageView] = ServedStageView.all(stages, api: api, stage: address.stage)
    var requests: PageAddress = address.showing(.requests)
    requests.filters = ["api": api, "stage": address.stage, "route": address.route].compactMapValues(\.self)
    let operations: [Markup] = served.map { stage in
      let title: String = address.route != nil ? "Try this route" : served.count == 1 ? "Operations" : "Operations of \(stage.name)"
      return address.showingOperations(of: stage, route: address.route).link(title)
    }
    let recorded: Markup = viewer.isOperator ? requests.link(viewer.isDevelopment ? "Requests" : "Capture requests") : ""
    let actions: Markup = "<p class=\"actions\">\(operations)\(recorded)</p>"
    return PageParts.trail(trail, note: "\(served.map { $0.links(host: viewer.host) })\(actions)")
  }

  private var apiTable: Markup {
    var routes: [TrafficSeries: [RouteOutline]] = Dictionary(grouping: outlines) {
      TrafficSeries(kind: $0.series.kind, api: $0.series.api, stage: $0.series.stage)
    }
    for series in traffic.totals.keys where series.stage != nil && series.operation == nil { routes[series, default: []] += [] }
    let served: [[String]: ServedStageView] = Dictionary(
      ServedStageView.all(stages).flatMap { [([$0.apiID, $0.name], $0), ([$0.apiName, $0.name], $0)] }
    ) { first, _ in first }
    let rows: [(order: [String], cells: [Markup])] = routes.map { series, routes in
      let stage: String = series.stage ?? ""
      let view: ServedStageView? = served[[routes.first?.subject.apiNames.dropFirst().first ?? series.api, stage]]
      let count: String = String(Set(routes.map(\.subject.route)).count)
      let cells: [Markup] = [
        address.showing(api: series.api).link(view?.apiName ?? series.api), address.showing(api: series.api, stage: stage).link(stage),
        "\(view?.kind ?? "")", PageParts.origin(view?.origin ?? "", address), view?.links(host: viewer.host) ?? "no longer served",
        "\(APIPage.protection(of: routes))", view.map { address.showingOperations(of: $0).link(count) } ?? "",
      ]
      return ([view?.apiName ?? series.api, stage], cells + (traffic.totals[series] ?? TrafficCount()).cells.prefix(3))
    }
    let headings: [String] = ["API", "Stage", "Kind", "Origin", "~Address", "~Protection", "*Routes"] + RangeTraffic.headings.prefix(3)
    return Table.titled(
      "APIs", headings, rows.sorted { $0.order.lexicographicallyPrecedes($1.order) }.map(\.cells), empty: "This node serves no API.")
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
      let recorded: Markup = address.showing(.requests, text("request_id")).link(text("request_id"))
      return [
        route == address ? "\(text("request"))" : route.link(text("request")),
        "<span class=\"\(status >= 500 ? "bad" : "warn")\">\(status)</span>",
        "\(text("reason").isEmpty ? "the backend's response" : text("reason"))", "\(Figures.time(text("time")))", "\(node)",
        "<code>\(viewer.isDevelopment ? recorded : error[shown: "request_id"])</code>",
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
