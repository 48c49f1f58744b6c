// The web page's view of one recorded request: what each step decided, what the functions did, and the messages.
import APIModel
import Gateway
import Runtime

struct RequestPage {
  let address: PageAddress
  /// As `/requests?id=` has it, with its `node`.
  let record: JSONValue

  var title: String { "\(record[text: "method"] ?? "") \(record[text: "path"] ?? "")" }

  var markup: Markup {
    """
    \(PageParts.trail([address.showing(.requests).link("Requests"), "\(title)"]))
    \(PageFrame.section("outcome", "Outcome", outcome))
    \(PageFrame.section("steps", "Steps", steps))
    \(PageFrame.section("calls", "Functions", calls))
    \(PageFrame.section("messages", "Messages", messages))
    \(PageParts.section("Send again", resend))
    """
  }

  private var outcome: Markup {
    let api: String = record[text: "metrics_api"] ?? ""
    let route: String? = record[text: "route"]
    let facts: Markup = PageParts.facts([
      ("Status", PageParts.status(Int(record[at: "status"].intValue ?? 0))), ("Duration", record.duration()), ("Time (UTC)", record.time()),
      ("API", record[text: "api"].map { address.showing(api: api).link($0) } ?? ""),
      ("Route", route.map { address.showing(api: api, stage: record[text: "stage"], route: $0).link($0) } ?? ""),
      ("Client", record[shown: "client"]), ("Node", record[shown: "node"]), ("Request id", record[shown: "request_id"]),
    ])
    return "\(record[text: "reason"] == "" ? Markup([]) : "<p class=\"reason\">\(record[shown: "reason"])</p>")\(facts)"
  }

  private var steps: Markup {
    let total: Double = max(record[at: "duration_ms"].doubleValue ?? 0, 0.001)
    var start: Double = 0
    let rows: [[Markup]] = record[at: "steps"].elements.map { step in
      let name: Markup = "\(step[shown: "name"]) <span class=\"dim\">\(step[shown: "detail"])</span>"
      if step[text: "decision"] == "not reached" { return [name, "<span class=\"dim\">not reached</span>", ""] }
      let share: Double = 100 * (step[at: "duration_ms"].doubleValue ?? 0) / total
      defer { start += share }
      return [
        name, "<span class=\"\(step.isTrue("failed") ? "bad" : "")\">\(step[shown: "decision"])</span>",
        "<span class=\"span\"><i style=\"margin-left:\(min(Int(start), 99))%;width:\(max(Int(share), 1))%\"></i></span>\(step.duration())",
      ]
    }
    if rows.isEmpty { return "" }
    let caller: Markup = record[at: "caller"].unlessEmpty.isNull ? "" : PageParts.code(record[at: "caller"].text(.pretty))
    return
      "\(Table.titled("Steps", ["~Step", "~Decision", "~Time"], rows))\(PageParts.disclosure("The authorized caller", caller))"
  }

  private var calls: Markup {
    let all: [Markup] = record[at: "calls"].elements.map { call in
      let name: String = call[text: "function"] ?? ""
      let cold: Markup = call[at: "cold_start_ms"].isNull ? "" : ", after a cold start of \(call.duration("cold_start_ms"))"
      let error: Markup? = call[text: "error"].map {
        PageParts.code(([$0] + call[at: "stack_trace"].strings).joined(separator: "\n"), style: "error")
      }
      let omitted: [String] = call[at: "omitted_lines"] == 0 ? [] : ["(\(call[at: "omitted_lines"].text()) more lines)"]
      let lines: [String] = call[at: "log"].strings + omitted
      return """
        <h3>\(address.showing(.functions, name).link(name)) \
        <span class="dim">\(call[at: "duration_ms"].isNull ? "running" : call.duration())\(cold)</span></h3>\(error ?? "")
        \(PageParts.disclosure("Log", lines.isEmpty ? "" : PageParts.code(lines.joined(separator: "\n")), isOpen: true))
        \(PageParts.disclosure("Event", body(call[at: "event"])))
        \(PageParts.disclosure("Result", body(call[at: "result"]), isOpen: error == nil))
        """
    }
    let omitted: Markup = record[at: "omitted_calls"] == 0 ? "" : "<p class=\"dim\">\(record[shown: "omitted_calls"]) more calls.</p>"
    return all.isEmpty ? "" : "<h2>Functions</h2>\(all)\(omitted)"
  }

  private var messages: Markup {
    let names: KeyValuePairs<String, String> = [
      "request": "Request", "response": "Response", "integration_request": "Request to the integration",
      "integration_response": "Response of the integration",
    ]
    let parts: [Markup] = names.filter { !record[at: $0.key].isNull }.map { name, title in
      let message: JSONValue = record[at: name]
      let lines: [String] = [message[text: "line"] ?? ""] + message[at: "headers"].elements.map { $0.strings.joined(separator: ": ") }
      return
        "<div><h2>\(title)</h2>\(PageParts.code(lines.joined(separator: "\n")))\(body(message[at: "body"]))</div>"
    }
    return parts.isEmpty ? "" : "<div class=\"pair\">\(parts)</div>"
  }

  private func body(_ body: JSONValue) -> Markup {
    guard let size = body["bytes"]?.doubleValue, size > 0 else { return "" }
    guard let text = body[text: "text"] else {
      let reason: String = record.isTrue("masked") ? "binary, or captured without bodies" : "binary or compressed"
      return "<p class=\"dim\">\(Figures.bytes(size)), not shown: \(reason).</p>"
    }
    let rest: Markup = body.isTrue("truncated") ? "<p class=\"dim\">The start of \(Figures.bytes(size)).</p>" : ""
    return "\(PageParts.code((try? JSONValue.parse(text))?.text(.pretty) ?? text))\(rest)"
  }

  private var resend: Markup {
    guard let form = RequestForm(record: record) else {
      guard record[at: "request"].isNull, let call = record[at: "calls"].elements.first else { return "" }
      return "<h2>Call again</h2>\(FunctionPage.testForm(["name": call[at: "function"]], event: call[at: "event"][text: "text"] ?? "{}"))"
    }
    let masked: Markup = record.isTrue("masked") ? "<p class=\"dim\">Replace each *** with its value first.</p>" : ""
    let body: Markup = form.lacksBody ? "<p class=\"warn\">The body was not recorded whole, so it is missing here.</p>" : ""
    return """
      <h2>Send again</h2>\(masked)\(body)\(form.markup)
      <h3>As a curl command</h3>\(PageParts.code(form.curlCommand))<button type="button" data-copy>Copy</button>
      """
  }
}
