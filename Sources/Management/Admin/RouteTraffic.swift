// Turns the response of `/apis` into table rows for the web page and the terminal.
import Runtime

public struct RouteTraffic {
  /// With its stage, unless that is `$default`.
  public let api: String
  public let name: String
  private let figures: JSONValue

  public func number(_ name: String) -> Double { figures[name]?.doubleValue ?? 0 }
  public func latency(_ percentile: String) -> String { Figures.milliseconds(figures["latency_ms"]?[percentile]?.doubleValue) }
  public var hitRatio: String { Figures.percent(number("cache_hits"), of: number("cache_hits") + number("cache_misses")) }

  /// The busiest first. Requests that met no route, or one that is not counted by itself, have a row for each stage.
  public static func rows(_ apis: JSONValue) -> [RouteTraffic] {
    var rows: [RouteTraffic] = []
    for api in apis["apis"]?.arrayValue ?? [] {
      for stage in api["stages"]?.arrayValue ?? [] {
        let place = [api, stage].compactMap { $0["name"]?.stringValue }.filter { $0 != "$default" }.joined(separator: "/")
        let routes = (stage["routes"]?.arrayValue ?? []).map { RouteTraffic(api: place, name: $0["name"]?.stringValue ?? "", figures: $0) }
        let whole = RouteTraffic(api: place, name: "(all)", figures: stage)
        let rest = routes.isEmpty ? whole : whole.without(routes)
        rows += routes + (rest.number("requests") > 0 ? [rest] : [])
      }
    }
    return rows.sorted { ($0.number("requests"), $1.api, $1.name) > ($1.number("requests"), $0.api, $0.name) }
  }

  /// Percentiles cannot be taken from each other: it has none.
  private func without(_ routes: [RouteTraffic]) -> RouteTraffic {
    let counts = ["requests", "errors_4xx", "errors_5xx", "cache_hits", "cache_misses"].map { name in
      JSONMember(name, JSONValue(max(0, routes.reduce(number(name)) { $0 - $1.number(name) })))
    }
    return RouteTraffic(api: api, name: "(others)", figures: .object(counts))
  }
}
