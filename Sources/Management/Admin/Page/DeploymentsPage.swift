// The web page's view of deployments: the active revision of each API, the nodes that serve it, and earlier revisions.
import Runtime

struct DeploymentsPage {
  /// The response to `/deployments`.
  let view: JSONValue

  private var apis: [JSONValue] { view["deployments"]?.arrayValue ?? [] }

  var markup: Markup { "\(PageFrame.section("deployments", "Deployments", active))\(PageFrame.section("history", "History", history))" }

  private var active: Markup {
    let rows = apis.map { api -> [Markup] in
      let nodes = (api["nodes"]?.objectValue ?? []).map { node -> Markup in
        let (style, state): (String, String) =
          switch node.value["state"]?.stringValue {
          case "applied": ("good", "applied")
          case "awaited": ("warn", "pending")
          case "refused": ("bad", "refused: \(node.value["reason"]?.stringValue ?? "")")
          default: ("warn", "no response")
          }
        return "<div>\(node.name) <span class=\"\(style)\">\(state)</span></div>"
      }
      let stages = (api["stages"]?.arrayValue ?? []).compactMap(\.stringValue).joined(separator: ", ")
      let urls = (api["urls"]?.arrayValue ?? []).compactMap(\.stringValue).joined(separator: " ")
      return cells(api, of: api) + ["\(stages)", Markup(nodes), "\(urls)"]
    }
    let error: Markup = view["reason"]?.stringValue.map { "<p class=\"bad\">Deployments will not survive a restart: \($0)</p>" } ?? ""
    let empty = "Nothing is deployed. OpenAPI documents and templates appear here; plain routes belong to each node's configuration."
    return "\(Table.titled("Deployments", DeploymentsPage.headings + ["Stages", "~Nodes", "~Address"], rows, empty: empty))\(error)"
  }

  private var history: Markup {
    let all = apis.flatMap { api in (api["history"]?.arrayValue ?? []).map { (api: api, revision: $0) } }
    if all.isEmpty { return "" }
    let latest = all.sorted { $0.revision["deployed_at"]?.stringValue ?? "" > $1.revision["deployed_at"]?.stringValue ?? "" }
    return Table.titled("History", DeploymentsPage.headings, latest.map { cells($0.revision, of: $0.api) })
  }

  private static let headings: [String] = ["~API", "Revision", "Deployed (UTC)", "By node"]

  private func cells(_ revision: JSONValue, of api: JSONValue) -> [Markup] {
    [
      "\(api["api"]?.stringValue ?? "")", revision["revision"]?.stringValue.map { "<code>\(String($0.prefix(12)))</code>" } ?? "withdrawn",
      "\(Figures.time(revision["deployed_at"]?.stringValue ?? ""))", "\(revision["by"]?.stringValue ?? "")",
    ]
  }
}
