// The web page's view of web ACLs: what they protect, what their rules have matched, and sampled requests.
import APIModel
import Runtime

struct FirewallPage {
  private static let actions: [String] = ["ALLOW", "BLOCK", "COUNT"]
  private static let countHeadings: [String] = ["*Allowed", "*Blocked", "*Counted"]
  private static let samplesMax: Int = 50

  let address: PageAddress
  /// The responses to `/waf`.
  let nodes: [NodeView]
  /// From `/waf/samples`. Nil for a read-only viewer.
  let samples: [JSONValue]?

  var markup: Markup {
    let shown: [JSONValue] = nodes.items("web_acls").filter { [nil, $0[text: "arn"]].contains(address.item) }
    // For each web ACL, the views of all nodes.
    let acls: [[JSONValue]] = Dictionary(grouping: shown) { $0[text: "arn"] ?? "" }.sorted { $0.key < $1.key }.map(\.value)
    let list: Markup = Table.titled(
      "Web ACLs", ["~Web ACL", "~State", "~Protects", "~Origin"] + FirewallPage.countHeadings, acls.map(row),
      empty: "There are none. Define one under `waf`, in a template, or through the wafv2 API.")
    let first: Markup = PageFrame.section("web-acls", "Web ACLs", "\(list)\(PageParts.silentNodes(nodes))")
    guard !acls.isEmpty else { return first }
    let rules: Markup = Table.titled(
      "Matches since the nodes started", ["~Rule", "~Web ACL"] + FirewallPage.countHeadings, acls.flatMap(ruleRows),
      empty: "There are none.")
    return Markup([first, PageFrame.section("rules", "Rules", rules), PageFrame.section("samples", "Sampled requests", sampleTables)])
  }

  private func cells(_ counts: [JSONValue]) -> [Markup] {
    FirewallPage.actions.map { action in
      "\(Figures.count(counts.filter { $0[text: "action"] == action }.reduce(0.0) { $0 + ($1["requests"]?.doubleValue ?? 0) }))"
    }
  }

  private func row(_ views: [JSONValue]) -> [Markup] {
    let protected: [String] = Set(views.flatMap { $0[at: "protects"].strings }).sorted()
    var state: [Markup] = views.compactMap { view in
      if let problem = view[text: "problem"] { return "<div class=\"bad\">\(view[shown: "node"]) refuses all requests: \(problem)</div>" }
      return view.isTrue("count_only") ? "<div class=\"warn\">\(view[shown: "node"]) only counts</div>" : nil
    }
    if state.isEmpty { state = [protected.isEmpty ? "<div class=\"dim\">not attached</div>" : "<div class=\"good\">enforced</div>"] }
    if address.item != nil { state += views[0][at: "warnings"].strings.map { "<div class=\"dim\">\($0)</div>" } }
    return [
      address.showing(.firewall, views[0][text: "arn"]).link(views[0][text: "name"] ?? ""), Markup(state),
      "\(protected.joined(separator: ", "))",
      PageParts.origin(views[0][text: "origin"] ?? "", address),
    ] + cells(views.flatMap { $0[at: "counts"].elements }.filter { $0[text: "rule"] == "" })
  }

  private func ruleRows(_ views: [JSONValue]) -> [[Markup]] {
    let counts: [String: [JSONValue]] = Dictionary(grouping: views.flatMap { $0[at: "counts"].elements }) { $0[text: "rule"] ?? "" }
    return counts.filter { !$0.key.isEmpty }.sorted { $0.key < $1.key }.map { ["\($0.key)", views[0][shown: "name"]] + cells($0.value) }
  }

  private var sampleTables: Markup {
    guard let samples else {
      return "<h2>Sampled requests</h2><p class=\"dim\">They hold clients' data, so read-only callers cannot see them.</p>"
    }
    let newest: [JSONValue] = samples.sorted { $0[text: "time"] ?? "" > $1[text: "time"] ?? "" }
    func table(_ title: String, isAllowed: Bool) -> Markup {
      let chosen: [JSONValue] = newest.filter { ($0[at: "sample"][text: "Action"] == "ALLOW") == isAllowed }
      return Table.titled(
        title, ["~Request", "Action", "~Rule", "Web ACL", "Client", "Time (UTC)"], chosen.prefix(FirewallPage.samplesMax).map(sampleRow),
        empty: "There are none from the last three hours.")
    }
    return "\(table("Sampled requests: blocked or counted", isAllowed: false))\(table("Sampled requests: allowed", isAllowed: true))"
  }

  private func sampleRow(_ item: JSONValue) -> [Markup] {
    let (sample, request): (JSONValue, JSONValue) = (item[at: "sample"], item[at: "sample"][at: "Request"])
    let line: String = "\(request[text: "Method"] ?? "") \(request[text: "URI"] ?? "")"
    let headers: [String] = request[at: "Headers"].elements.map { "\($0[text: "Name"] ?? ""): \($0[text: "Value"] ?? "")" }
    let labels: [Markup] = sample[at: "Labels"].elements.map { "<div class=\"dim\">\($0[shown: "Name"])</div>" }
    let style: String = ["BLOCK": "bad", "COUNT": "warn"][sample[text: "Action"] ?? ""] ?? "good"
    return [
      PageParts.disclosure("\(String(line.prefix(80)))", "\(PageParts.code(([line] + headers).joined(separator: "\n")))\(labels)"),
      "<span class=\"\(style)\">\(sample[shown: "Action"])</span>", "\(item[text: "rule"]?.replacing("/", with: " / ") ?? "")",
      item[shown: "web_acl"],
      "\(request[shown: "ClientIP"]) \(request[text: "Country"]?.replacing("-", with: "") ?? "")", item.time(),
    ]
  }
}
