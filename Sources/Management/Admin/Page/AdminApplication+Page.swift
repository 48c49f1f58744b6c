// Gathers what a view of the web page shows, from this node and the others.
import APIModel
import Gateway
import Proxy
import Runtime
import Telemetry

extension AdminApplication {
  private typealias Finish = DetailViews.Finish

  func page(_ request: LocalRequest) -> Answer {
    guard let address = PageAddress(query: request.query) else {
      let (views, ranges) = (PageAddress.View.allCases.map(\.rawValue), TimeRange.all.map(\.name))
      return .now(.message(400, "/ui accepts view=\(views.joined(separator: "|")) and range=\(ranges.joined(separator: "|"))."))
    }
    let host: String = AdminGate.split(request.authority)?.0 ?? "localhost"
    let viewer: PageViewer = PageViewer(
      isOperator: !gate.admission(request).changesNothing, isDevelopment: source.inspector.recorder.recordsEverything,
      host: host.contains(":") ? "[\(host)]" : host)
    return .later { [self, query = request.query] send in
      source.gatherViews(AdminPath.overview.rawValue) { [self] views in
        let header = PageHeader(
          identity: identity, cluster: source.cluster(), nodes: views.map { ($0.node, $0.json) }, hasKubernetes: kubernetes != nil,
          hasLocalData: source.inspector.hasLocalData)
        let finish: Finish = { title, content, status in
          let seconds: Int = address.refreshSeconds
          let name = [title, header.cluster?.name ?? "", "Tidegate"].filter { !$0.isEmpty }.joined(separator: " – ")
          let page: Markup = "\(header.markup(address))<main data-refresh=\"\(seconds)\">\(content)</main>"
          send(PageFrame.response(title: name, page, status: status, refreshSeconds: seconds, query: query))
        }
        let details: DetailViews = DetailViews(source: source, address: address, viewer: viewer, finish: finish)
        switch address.view {
        case .requests: source.offload { details.requests() }
        case .operations: source.offload { details.operations() }
        case .firewall: details.firewall()
        case .data: details.localData()
        case .stacks: source.offload { details.stacks() }
        case .functions: recentTraffic { [source] _, traffic in source.offload { details.functions(traffic: traffic) } }
        case .domains: finish(address.view.title, DomainsPage(address: address, stages: source.stages(), nodes: header.nodes).markup, 200)
        case .kubernetes:
          source.offload { [self] in
            finish(address.view.title, KubernetesPage(listing: kubernetesListing(search: address.search)).markup, 200)
          }
        case .overview: overviewPage(address, header, finish)
        case .apis: apiPage(address, viewer, finish)
        case .keys:
          source.offload { [source] in
            let page: KeysPage = KeysPage(address: address, catalog: source.keyCatalog(), usage: source.usage())
            finish(address.view.title, page.markup, 200)
          }
        case .deployments:
          source.gatherDeployments { finish(address.view.title, DeploymentsPage(view: DeploymentViews.json($0)).markup, 200) }
        }
      }
    }
  }

  /// - Parameter completion: gets all series, and the last five minutes by API and function as `/apis` has them.
  private func recentTraffic(_ completion: @escaping @Sendable ([KnownSeries], JSONValue) -> Void) {
    let now = thisMinute
    let from = now - min(now, 4)
    source.trafficSeries { [source] known in
      let recent = known.filter { $0.lastMinute >= from && $0.series.stage == nil }.map(\.series)
      source.findTraffic(recent.map(\.number), from: from, through: now, periods: nil, isLocal: false) { found in
        source.offload { completion(known, TrafficViews.apis(recent, found, from: from, through: now)) }
      }
    }
  }

  private func overviewPage(_ address: PageAddress, _ header: PageHeader, _ finish: @escaping Finish) {
    recentTraffic { [self] known, apis in
      findTraffic(address, among: known) { [self] traffic in
        let page = OverviewPage(
          address: address, header: header, apis: apis, traffic: traffic, deployments: activeDeployments, stages: source.stages(),
          functions: FunctionViews.listing(source.functions()))
        finish("", page.markup, 200)
      }
    }
  }

  private func apiPage(_ address: PageAddress, _ viewer: PageViewer, _ finish: @escaping Finish) {
    source.gatherViews(AdminPath.errors.rawValue + "?" + address.selection.joined(separator: "&")) { [self] errors in
      source.trafficSeries { [self] known in
        findTraffic(address, among: known) { [source] traffic in
          let page = APIPage(
            address: address, traffic: traffic, outlines: source.routeOutlines().filter { address.contains($0.series) },
            errors: errors.map { ($0.node, $0.json) }, stages: source.stages(), viewer: viewer)
          finish(page.title, page.markup, page.exists ? 200 : 404)
        }
      }
    }
  }

  /// - Parameter completion: runs off the recorder's queue, which has requests to count.
  private func findTraffic(_ address: PageAddress, among known: [KnownSeries], _ completion: @escaping @Sendable (RangeTraffic) -> Void) {
    let (range, now) = (address.range, thisMinute)
    let from = range.firstMinute(now: now)
    let within = known.filter { $0.lastMinute >= from }.map(\.series).filter(address.contains)
    let charted = within.filter { $0.stage == address.stage && $0.operation == address.route }
    let isList = address.view == .apis && address.api == nil
    let listed = address.route != nil ? [] : within.filter { $0.stage != nil && !(isList && $0.operation != nil) }
    let (bars, whole) = (TrafficPeriods(start: from, length: range.step), TrafficPeriods(start: from, length: range.minutes))
    source.findTraffic(charted.map(\.number), from: from, through: now, periods: bars, isLocal: false) { [source] bars in
      source.findTraffic(listed.map(\.number), from: from, through: now, periods: whole, isLocal: false) { totals in
        source.offload {
          let (bars, totals) = (bars.withoutSocketEvents(of: charted), totals.withoutSocketEvents(of: listed))
          completion(RangeTraffic(range, firstMinute: from, charted: bars, listed: totals, series: listed))
        }
      }
    }
  }

  /// The latest first.
  private var activeDeployments: [(api: String, revision: String, time: String, node: String)] {
    source.deployments().apis.sorted { $0.active.milliseconds > $1.active.milliseconds }.map {
      ($0.name, $0.active.shortDigest, $0.active.time, $0.active.node)
    }
  }
}
