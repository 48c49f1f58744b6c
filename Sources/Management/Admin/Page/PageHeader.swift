// The top of every view of the web page: the cluster's state, the navigation and the choice of time range.
import Gossip
import Runtime

struct PageHeader {
  let identity: AdminIdentity
  let cluster: ClusterView?
  /// Each node's response to `/overview`, by its name; nil for one that does not respond.
  let nodes: [(name: String, view: JSONValue?)]
  var hasKubernetes: Bool = false
  var hasLocalData: Bool = false

  /// Without dead members whose name a living one has taken.
  var members: [MemberStatus] {
    let all = cluster?.status.members ?? []
    let living = Set(all.filter { $0.state == .alive }.map(\.record.name))
    return all.filter { $0.state == .alive || !living.contains($0.record.name) }.sorted {
      ($0.record.name, $0.id) < ($1.record.name, $1.id)
    }
  }

  func markup(_ address: PageAddress) -> Markup {
    func link(_ target: PageAddress, _ text: String, isCurrent: Bool) -> Markup {
      "<a href=\"\(target.url)\" aria-current=\"\(isCurrent ? "true" : "false")\">\(text)</a>"
    }
    let current: PageAddress.View = address.view == .operations ? .apis : address.view
    let isListed: [PageAddress.View: Bool] = [.operations: false, .kubernetes: hasKubernetes, .data: hasLocalData]
    let views = PageAddress.View.allCases.filter { isListed[$0] ?? true }.map {
      link(address.showing($0), $0.title, isCurrent: $0 == current)
    }
    let ranges = TimeRange.all.map { range -> Markup in
      var target = address
      target.range = range
      return link(target, range.name, isCurrent: range == address.range)
    }
    let hasRange = address.view == .overview || address.view == .apis
    let problems: [Markup] = ChangeViews.problemLines(nodes).map { "<span class=\"bad\">● \($0)</span><br>" }
    return """
      <header>
      <h1>Tidegate</h1>
      <p id="state" data-live role="status">\(problems)\(state)</p>
      <p class="dim" id="teller" data-live>\(cluster.map { "Cluster \($0.name), node" } ?? "Node") \(identity.name), \
      version \(identity.version)</p>
      <div class="bar"><nav id="views" aria-label="Views">\(views)</nav>
      \(hasRange ? "<nav id=\"ranges\" aria-label=\"Time range\">\(ranges)</nav>" : Markup([]))</div>
      </header>
      """
  }

  private var state: Markup {
    let lost = members.filter { $0.state == .dead || $0.state == .suspect }
    let living = cluster == nil ? 1 : members.filter { $0.state == .alive }.count
    let count: Markup = "\(living) node\(living == 1 ? "" : "s") alive"
    if !lost.isEmpty {
      let names = lost.map(\.record.name).joined(separator: ", ")
      return "<span class=\"bad\">● \(names) \(lost.count == 1 ? "is" : "are") not answering</span>, \(count)"
    }
    let down = EndpointHealth.endpointsDown(nodes.compactMap(\.view))
    if !down.isEmpty { return "<span class=\"bad\">● endpoints down: \(down.joined(separator: ", "))</span>, \(count)" }
    let silent = nodes.filter { $0.view == nil }.map(\.name)
    if !silent.isEmpty { return "<span class=\"bad\">● no figures from \(silent.joined(separator: ", "))</span>, \(count)" }
    return "<span class=\"good\">● \(count)</span>"
  }
}
