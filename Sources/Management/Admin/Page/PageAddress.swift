// Which part of the web page a URL names, and over what time. The query of `/ui` holds all of it, so every view can be bookmarked.
import APIModel
import Gateway
import Runtime

/// The time that charts and tables cover.
struct TimeRange: Equatable, Sendable {
  /// As in the URL.
  let name: String
  let title: String
  let minutes: UInt32
  /// Minutes in one bar of a chart.
  let step: UInt32
  let refreshSeconds: Int

  /// The first is the default.
  static let all: [TimeRange] = [
    TimeRange(name: "15m", title: "15 minutes", minutes: 15, step: 1, refreshSeconds: 1),
    TimeRange(name: "1h", title: "hour", minutes: 60, step: 1, refreshSeconds: 5),
    TimeRange(name: "6h", title: "6 hours", minutes: 360, step: 5, refreshSeconds: 15),
    TimeRange(name: "24h", title: "24 hours", minutes: 1440, step: 20, refreshSeconds: 30),
    TimeRange(name: "7d", title: "7 days", minutes: 10_080, step: 120, refreshSeconds: 60),
    TimeRange(name: "30d", title: "30 days", minutes: 43_200, step: 720, refreshSeconds: 60),
  ]

  var stepCount: Int { Int(minutes / step) }

  /// The first minute of the first bar. The last bar contains `now`.
  func firstMinute(now: UInt32) -> UInt32 {
    let end = (now / step + 1) * step
    return end - min(end, minutes)
  }
}

struct PageAddress: Equatable, Sendable {
  enum View: String, CaseIterable, Sendable {
    case overview, requests, apis, operations, functions, stacks, data, kubernetes, domains, keys, firewall, deployments

    var title: String {
      switch self {
      case .apis: "APIs"
      case .data: "Local data"
      case .keys: "API keys"
      case _: rawValue.prefix(1).uppercased() + rawValue.dropFirst()
      }
    }

    /// The parameter that selects one item.
    fileprivate var itemName: String { self == .requests ? "id" : "name" }
  }

  var view: View = .overview
  var range: TimeRange = TimeRange.all[0]
  /// With `apis`: one API, one of its stages, or one route of that stage.
  var api: String?
  var stage: String?
  var route: String?
  /// With `keys`: part of a key's or a plan's name.
  var search: String = ""
  /// One request, function or stack.
  var item: String?
  /// With `requests`: the parameters of `/requests`. With `data`: those of `/local-data`.
  var filters: [String: String] = [:]

  init() {}

  /// - Returns: nil for an unknown view or range.
  init?(query: String) {
    func value(_ name: String) -> String? { AdminPath.value(of: name, in: query.replacing("+", with: "%20")) }
    let named: View? = View(rawValue: value("view") ?? "overview")
    api = named == .requests ? nil : value("api")
    guard let view = api != nil && named != .operations ? .apis : named,
      let range = TimeRange.all.first(where: { $0.name == value("range") ?? TimeRange.all[0].name })
    else { return nil }
    (self.view, self.range, search) = (view, range, value("search") ?? "")
    if view == .data { filters = InspectionAPI.dataSelection(value) } else { item = value(view.itemName) }
    for name in Capture.filterNames + ["function"] where view == .requests && value(name) != "" { filters[name] = value(name) }
    route = api == nil ? nil : value("route")
    stage = api == nil ? nil : value("stage") ?? (route == nil ? nil : "$default")
  }

  /// The parameters that select an API, a stage or a route. `/errors` has the same.
  var selection: [String] {
    [("api", api), ("stage", stage), ("route", route)].compactMap { name, value in
      value.map { "\(name)=\(PercentEncoding.encoded($0.utf8))" }
    }
  }

  var filterQuery: String { filters.map { "\($0.key)=\(PercentEncoding.encoded($0.value.utf8))" }.sorted().joined(separator: "&") }

  /// Views that cost much to render, or change rarely, are refreshed less often.
  var refreshSeconds: Int {
    switch view {
    case .overview, .apis: range.refreshSeconds
    case .requests: item == nil ? 1 : 2
    case .deployments, .functions, .stacks, .data: 2
    case .kubernetes: 10
    case .keys, .domains, .firewall: 5
    case .operations: 60
    }
  }

  var url: String {
    var parameters: [String] = (view == .overview || view == .apis && api != nil ? [] : ["view=\(view.rawValue)"]) + selection
    if let item { parameters.append("\(view.itemName)=\(PercentEncoding.encoded(item.utf8))") }
    if !filters.isEmpty { parameters.append(filterQuery) }
    if range != TimeRange.all[0] { parameters.append("range=\(range.name)") }
    return AdminPath.page.rawValue + (parameters.isEmpty ? "" : "?" + parameters.joined(separator: "&"))
  }

  /// Whether a series lies within the selection.
  func contains(_ series: TrafficSeries) -> Bool {
    series.kind != .function && api ?? series.api == series.api && stage ?? series.stage == series.stage
      && route ?? series.operation == series.operation
  }

  /// Another view over the same time.
  func showing(_ view: View, _ item: String? = nil) -> PageAddress {
    var address = PageAddress()
    (address.view, address.range, address.item) = (view, range, item)
    return address
  }

  func showing(api: String, stage: String? = nil, route: String? = nil) -> PageAddress {
    var address = showing(.apis)
    (address.api, address.stage, address.route) = (api, stage, route)
    return address
  }

  func showingOperations(of stage: ServedStageView, route: String? = nil) -> PageAddress {
    var address: PageAddress = showing(api: stage.apiID, stage: stage.name, route: route)
    address.view = .operations
    return address
  }

  func link(_ text: String) -> Markup { "<a href=\"\(url)\">\(text)</a>" }
}
