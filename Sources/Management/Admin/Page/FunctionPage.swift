// The web page's view of one function: settings, triggers, processes, events, logs and a test call.
import APIModel
import Catalog
import Gateway
import Runtime

struct FunctionPage {
  /// What the nodes report about the function.
  struct Reports: Sendable {
    /// The responses to `/functions/state` and `/requests`.
    var states: [NodeView] = []
    var requests: [NodeView] = []
    var log: [String] = []
    /// The responses to `/events`, by state.
    var events: [String: JSONValue] = [:]
  }

  let address: PageAddress
  /// One for each origin that has the name. Figures and logs are by name.
  let entries: [CatalogEntry<CatalogFunction>]
  let routes: [RouteOutline]
  let triggers: [FunctionTrigger]
  /// Its entry in `/apis`.
  let traffic: JSONValue
  let reports: Reports
  let mask: DataMask?
  let viewer: PageViewer

  private var name: String { entries[0].id }

  var markup: Markup {
    """
    \(PageParts.trail([address.showing(.functions).link("Functions"), "\(name)"]))
    \(PageFrame.section("totals", "Totals", totals))
    \(PageFrame.section("settings", "Settings", "<h2>Settings</h2>\(entries.map(settings))"))
    \(PageFrame.section("triggers", "Triggers", triggerTable))
    \(PageFrame.section("processes", "Processes", processTable))
    \(PageFrame.section("events", "Asynchronous calls", eventTable))
    \(viewer.isOperator ? operatorParts : PageParts.section("Log", "<p class=\"dim\">\(InspectionAPI.readOnlyRefusal)</p>"))
    """
  }

  private var operatorParts: Markup {
    let forms: [Markup] = entries.map { entry in
      let form: Markup = FunctionPage.testForm(["name": .string(name), "origin": .string(entry.origin.label)], event: "{}")
      return entries.count == 1 ? form : "<h3>\(PageParts.origin(entry.origin.label, address))</h3>\(form)"
    }
    let calls: Markup = RequestsPage.table(reports.requests, address, empty: "There are none.")
    let lines: Markup =
      reports.log.isEmpty ? "<p class=\"dim\">No recent lines.</p>" : PageParts.code(reports.log.joined(separator: "\n"), style: "tail")
    return """
      \(PageParts.section("Test call", "<h2>Test call</h2>\(forms)"))
      \(PageFrame.section("requests", "Recorded calls", "<h2>Recorded calls</h2>\(calls)"))
      \(PageFrame.section("log", "Log", "<h2>Log</h2>\(lines)"))
      """
  }

  static func testForm(_ function: JSONValue, event: String) -> Markup {
    PageParts.action(.invokeFunction, PageParts.area("Event, in JSON", name: "event", value: event), button: "Call", fixed: function)
  }

  private var totals: Markup {
    func count(_ member: String) -> String { Figures.count(traffic[member]?.doubleValue ?? 0) }
    return """
      <h2>The last five minutes</h2><dl>
      <div><dt>Invocations</dt><dd>\(count("invocations"))</dd></div><div><dt>Errors</dt><dd>\(count("errors"))</dd></div>
      <div><dt>Throttles</dt><dd>\(count("throttles"))</dd></div>
      <div><dt>Duration, p50</dt><dd>\(traffic[at: "duration_ms"].duration("p50"))\
      <small>p99 \(traffic[at: "duration_ms"].duration("p99"))</small></dd></div></dl>
      """
  }

  /// The values of variables, and a command, may hold secrets.
  private func settings(_ entry: CatalogEntry<CatalogFunction>) -> Markup {
    let origin: (String, Markup) = ("Origin", PageParts.origin(entry.origin.label, address))
    if let remote = entry.value.remote { return PageParts.facts([origin, ("Runs at AWS", "\(remote)")]) }
    let function: FunctionDefinition = entry.value.current.definition
    let texts: [(String, String)] = [
      ("Runtime", function.runtime ?? "its own command"), ("Handler", function.handler ?? ""),
      ("Timeout", Figures.milliseconds(Double(function.timeoutMilliseconds))), ("Memory", Figures.bytes(Double(function.memoryBytes))),
      ("Concurrency on each node", "\(function.concurrencyMin) to \(function.concurrencyMax)"), ("Role", function.role?.name ?? ""),
      ("Layers", function.layers.isEmpty ? "" : String(function.layers.count)),
      ("Versions", entry.value.versions.isEmpty ? "" : String(entry.value.versions.count)),
      ("Aliases", entry.value.aliases.keys.sorted().joined(separator: ", ")),
      ("Variables", function.environment.keys.sorted().joined(separator: ", ")),
    ]
    let blockers: [Markup] = entry.value.current.blockers.map { "<p class=\"reason\">Cannot run: \($0)</p>" }
    return "\(blockers)\(PageParts.facts([origin] + texts.map { ($0, Markup(text: $1)) }))"
  }

  private var triggerTable: Markup {
    let served: [[Markup]] = routes.map { route in
      let link: Markup = address.showing(api: route.series.api, stage: route.series.stage, route: route.series.operation).link(
        route.subject.route ?? "")
      return [link, "route", "\(route.subject.apiNames.first ?? ""), stage \(route.subject.stage ?? "")", "served"]
    }
    let others: [[Markup]] = triggers.filter { $0.asyncSettings == nil }.map { trigger in
      let state: Markup = trigger.blocker.map { "<span class=\"warn\">\($0)</span>" } ?? (trigger.isEnabled ? "enabled" : "disabled")
      let isFireable: Bool = trigger.schedule != nil && viewer.isOperator
      let fire: Markup = isFireable ? PageParts.action(.runSchedule, button: "Fire now", fixed: ["schedule": .string(trigger.id)]) : ""
      return ["\(trigger.name)", "\(trigger.summary.type)", "\(trigger.summary.source)", "\(state)\(pollers(of: trigger))\(fire)"]
    }
    let empty: String = "No route has it as its integration, and it has no event source or schedule."
    return Table.titled("Triggers", ["~Trigger", "Kind", "~Source", "~State"], served + others, empty: empty)
  }

  private func pollers(of trigger: FunctionTrigger) -> [Markup] {
    reports.states.items("sources").filter { $0[text: "id"] == trigger.id }.map { poller in
      let backlog: Markup = poller[at: "backlog"].isNull ? "" : ", \(poller[shown: "backlog"]) waiting"
      let style: String = poller[text: "result"]?.hasPrefix("PROBLEM") == true ? "bad" : "dim"
      let failure: Markup =
        "<div class=\"bad\">\(poller[shown: "failed"]) failed deliveries. The latest: \(poller[shown: "last_failure"])</div>"
      let failures: Markup = poller[at: "last_failure"].isNull ? "" : failure
      return "<div class=\"\(style)\">\(poller[shown: "node"]): \(poller[shown: "result"])\(backlog)</div>\(failures)"
    }
  }

  private var eventTable: Markup {
    let (waiting, failed): (JSONValue, JSONValue) = (reports.events["waiting"] ?? .null, reports.events["failed"] ?? .null)
    let rows: [[Markup]] = (failed[at: "events"].elements + waiting[at: "events"].elements).map { event in
      let reason: String = [event[text: "condition"], viewer.isOperator ? event[text: "error"] : nil].compactMap(\.self).joined(
        separator: ": ")
      let isRetryable: Bool = event[text: "state"] == "failed" && viewer.isOperator
      let retry: Markup = isRetryable ? PageParts.action(.retryEvents, button: "Run again", fixed: ["id": event[at: "id"]]) : ""
      return [
        "<code>\(event[shown: "id"])</code>", event[shown: "state"], event[shown: "attempts"], event.time("accepted"),
        "\(mask?.text(reason) ?? reason)\(retry)",
      ]
    }
    let totals: [String] = [waiting, failed].map { Figures.count($0[at: "total"].doubleValue ?? 0) }
    return """
      <h2>Asynchronous calls <span class="dim">\(totals[0]) waiting, \(totals[1]) failed</span></h2>
      \(Table.markup("Asynchronous calls", ["~Event", "State", "*Attempts", "Accepted (UTC)", "~Last error"], rows))
      """
  }

  private var processTable: Markup {
    let rows: [[Markup]] = reports.states.items("functions").filter { $0[text: "name"] == name }.map { state in
      ["node", "processes", "busy", "queued", "cold_starts"].map { state[shown: $0] } + [
        state.duration("last_cold_start_ms"), viewer.isOperator ? state[shown: "last_error"] : "",
      ]
    }
    let headings: [String] = ["~Node", "*Processes", "*Busy", "*Queued calls", "*Cold starts", "*Last cold start", "~Last error"]
    return "\(Table.titled("Processes", headings, rows, empty: "No node has started one."))\(PageParts.silentNodes(reports.states))"
  }
}
