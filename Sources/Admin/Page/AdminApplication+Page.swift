// Gathers what a view of the web page shows, from this node and the others.
import Gateway
import Proxy
import Runtime
import Telemetry

extension AdminApplication {
  /// Takes a view's title, content and status.
  private typealias Finish = @Sendable (String, Markup, Int) -> Void

  func page(_ request: LocalRequest) -> Answer {
    guard let address = PageAddress(query: request.query) else {
      let (views, ranges) = (PageAddress.View.allCases.map(\.rawValue), TimeRange.all.map(\.name))
      return .now(.message(400, "/ui accepts view=\(views.joined(separator: "|")) and range=\(ranges.joined(separator: "|"))."))
    }
    return .later { [self] send in
      source.gatherViews(AdminPath.overview.rawValue) { [self] views in
        let header = PageHeader(identity: identity, cluster: source.cluster(), nodes: views.map { ($0.node, $0.json) })
        let finish: Finish = { title, content, status in
          // Listing many keys takes time, and their quotas change slowly.
          let seconds = address.view == .keys ? 5 : address.view == .deployments ? 2 : address.range.refreshSeconds
          let name = [title, header.cluster?.name ?? "", "Tidegate"].filter { !$0.isEmpty }.joined(separator: " – ")
          let page: Markup = "\(header.markup(address))<main data-refresh=\"\(seconds)\">\(content)</main>"
          send(PageFrame.response(title: name, page, status: status, refreshSeconds: seconds))
        }
        switch address.view {
        case .overview: overviewPage(address, header, finish)
        case .apis: apiPage(address, finish)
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

  private func overviewPage(_ address: PageAddress, _ header: PageHeader, _ finish: @escaping Finish) {
    let now = thisMinute
    let from = now - min(now, 4)
    source.trafficSeries { [self] known in
      let recent = known.filter { $0.lastMinute >= from && $0.series.stage == nil }.map(\.series)
      source.findTraffic(recent.map(\.number), from: from, through: now, periods: nil, isLocal: false) { [self] found in
        findTraffic(address, among: known) { [self] traffic in
          let page = OverviewPage(
            address: address, header: header, apis: TrafficViews.apis(recent, found, from: from, through: now), traffic: traffic,
            deployments: activeDeployments, stages: source.stages(), functions: FunctionViews.listing(source.functions()))
          finish("", page.markup, 200)
        }
      }
    }
  }

  private func apiPage(_ address: PageAddress, _ finish: @escaping Finish) {
    source.gatherViews(AdminPath.errors.rawValue + "?" + address.selection.joined(separator: "&")) { [self] errors in
      source.trafficSeries { [self] known in
        findTraffic(address, among: known) { [source] traffic in
          let page = APIPage(
            address: address, traffic: traffic, outlines: source.routeOutlines().filter { address.contains($0.series) },
            errors: errors.map { ($0.node, $0.json) }, stages: source.stages())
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
        source.offload { completion(RangeTraffic(range, firstMinute: from, charted: bars, listed: totals, series: listed)) }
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

extension NodeView {
  fileprivate var json: JSONValue? { response.flatMap { $0.status == 200 ? try? JSONValue.parse($0.body) : nil } }
}
