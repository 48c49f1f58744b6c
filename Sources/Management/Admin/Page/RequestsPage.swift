// The web page's live list of recorded requests, with its filters and the form that starts a capture.
import APIModel
import Gateway
import Runtime

struct RequestsPage {
  private static let rowsMax: Int = 100

  let address: PageAddress
  /// Each node's response to `/requests`.
  let nodes: [NodeView]
  let recordsEverything: Bool

  var markup: Markup {
    let fault: String? = InspectionAPI.fault(inQuery: address.filterQuery)
    let empty: String = address.filters.isEmpty ? "No request has been recorded yet." : "No recorded request matches."
    let list: Markup = fault.map { "<p class=\"bad\">\($0)</p>" } ?? RequestsPage.table(nodes, address, empty: empty)
    let capture: Markup = PageParts.section("Capture", "<h2>Capture</h2><div id=\"capture\" data-live>\(state)</div>\(captureForm)")
    return """
      \(recordsEverything ? Markup([]) : capture)
      <section aria-label="Requests"><h2>Requests <span class="dim">the latest \(RequestsPage.rowsMax)</span></h2>
      <form action="\(AdminPath.page.rawValue)" role="search">\(PageParts.hidden("view", "requests"))\
      <div class="fields">\(fields(["path", "method", "status", "api", "route", "function"]))\
      \(address.filters["stage"] == nil ? Markup([]) : fields(["stage"]))<button>Filter</button></div></form>
      <div id="requests" data-live>\(list)</div></section>
      """
  }

  static func table(_ nodes: [NodeView], _ address: PageAddress, empty: String) -> Markup {
    let latest: [JSONValue] = nodes.items("requests").sorted { $0[text: "time"] ?? "" > $1[text: "time"] ?? "" }
    let rows: [[Markup]] = latest.prefix(rowsMax).map { request in
      let title: String = "\(request[text: "method"] ?? "") \((request[text: "path"] ?? "").prefix(200))"
      let functions: String = request[at: "functions"].strings.joined(separator: ", ")
      let calls: Markup = request[at: "failed_calls"] == 0 ? "<span class=\"dim\">\(functions)</span>" : "a call failed: \(functions)"
      let cells: [Markup] = [
        address.showing(.requests, request[text: "id"]).link(title), PageParts.status(Int(request[at: "status"].intValue ?? 0)),
        request.duration(), "\(String((request[text: "time"] ?? "").dropFirst(11).prefix(8)))",
        request[text: "reason"] == "" ? functions.isEmpty ? "" : calls : "\(String((request[text: "reason"] ?? "").prefix(200)))",
      ]
      return cells + (nodes.count > 1 ? [request[shown: "node"]] : [])
    }
    let headings: [String] = ["~Request", "Status", "*Duration", "Time (UTC)", "~Reason or functions"] + (nodes.count > 1 ? ["Node"] : [])
    let skipped: Int64 = nodes.compactMap { $0.json?[at: "recording"]["skipped"]?.intValue }.reduce(0, +)
    let gap: Markup = skipped == 0 ? "" : "<p class=\"warn\">\(Int(skipped)) were not recorded, because too many were in flight.</p>"
    return "\(Table.markup("Requests", headings, rows, empty: empty))\(gap)\(PageParts.silentNodes(nodes))"
  }

  private func fields(_ names: [String]) -> Markup {
    let labels: [String: (text: String, hint: String)] = [
      "path": ("Path prefix", "/pets"), "method": ("Method", "POST"), "status": ("Status", "401, 5xx, errors"), "api": ("API", ""),
      "stage": ("Stage", ""), "route": ("Route", "GET /pets/{id}"), "function": ("Function", ""),
    ]
    return Markup(
      names.map { PageParts.field(labels[$0]?.text ?? $0, name: $0, value: address.filters[$0] ?? "", hint: labels[$0]?.hint ?? "") })
  }

  private var state: Markup {
    let states: [(node: String, state: JSONValue)] = nodes.map { ($0.node, $0.json?[at: "recording"] ?? .null) }
    let running: [(node: String, state: JSONValue)] = states.filter { $0.state[text: "mode"] == "capture" }
    guard let first = running.first?.state else {
      if states.allSatisfy({ $0.state[at: "capture"].isNull }) {
        return "<p class=\"dim\">Requests are recorded only during a capture.</p>"
      }
      let drop: Markup = PageParts.action(.stopCapture, button: "Drop the requests now", fixed: ["clear": true])
      return "<p>The capture has ended. Its requests are kept for an hour.</p>\(drop)"
    }
    // Whole minutes, so that the button is not replaced every second.
    let minutes: Int = (Int(first[at: "seconds_left"].intValue ?? 0) + 59) / 60
    return """
      <p><span class="good">Recording</span> on \(running.map(\.node).joined(separator: ", ")) for up to \(minutes) min: \
      \(ChangeText.members(first[at: "capture"]))</p>\(PageParts.action(.stopCapture, button: "Stop"))
      """
  }

  private var captureForm: Markup {
    let form: Markup = """
      <div class="fields">\(fields(Capture.filterNames))\(PageParts.field("Seconds", name: "seconds", value: "300", type: "number"))\
      \(PageParts.field("Count per node", name: "count", value: "100", type: "number"))</div>
      <label class="check"><input type="checkbox" name="bodies">Also record bodies, events and results</label>
      <p class="dim">It replaces the previous capture on all nodes, and is written to the audit log. Credentials are masked.</p>
      """
    let isIdle: Bool = nodes.allSatisfy { $0.json?[at: "recording"][at: "capture"].isNull ?? true }
    return PageParts.disclosure("New capture", PageParts.action(.startCapture, form, button: "Start"), isOpen: isIdle)
  }
}
