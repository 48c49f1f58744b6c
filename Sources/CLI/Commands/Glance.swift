// Formats the admin API's responses as the cluster summary that `tidegate status` and `tidegate top` print.
import Admin
import Runtime

struct Glance {
  /// `/members`
  var members: JSONValue
  /// `/overview?scope=cluster`
  var overview: JSONValue
  /// `/apis`
  var apis: JSONValue
  var isColoured = false
  /// Of the terminal: names are shortened to fit.
  var columns = Int.max

  private enum Colour: String {
    case good = "32"
    case warn = "33"
    case bad = "31"
    case dim = "2"
  }

  /// Everybody who should be there lives, every endpoint may take traffic, and no node reports a problem.
  var isWell: Bool { lost.isEmpty && down.isEmpty && silent.isEmpty && problems.isEmpty }

  private var problems: [String] { ChangeViews.problemLines(nodes.map { ($0.name, $0.value) }) }

  private var nodes: [JSONMember] { overview["nodes"]?.objectValue ?? [] }
  private var silent: [String] { nodes.filter(\.value.isNull).map(\.name) }

  /// Without those in whose name another one lives now.
  private var everybody: [JSONValue] {
    let all = members["members"]?.arrayValue ?? []
    let living = Set(all.filter { $0["state"] == "alive" }.map { $0["name"]?.stringValue })
    return all.filter { $0["state"] == "alive" || !living.contains($0["name"]?.stringValue) }
  }

  private var lost: [String] {
    everybody.filter { ["dead", "suspect"].contains($0["state"]?.stringValue) }.compactMap { $0["name"]?.stringValue }
  }

  private var down: [String] { EndpointHealth.endpointsDown(nodes.map(\.value)) }

  /// - Parameter routesMax: the busiest ones are shown.
  func text(routesMax: Int = 20) -> String {
    let living = everybody.filter { $0["state"]?.stringValue == "alive" }.count
    var lines = ["\(members["cluster"]?.stringValue.map { "cluster \($0): " } ?? "")\(living) node\(living == 1 ? "" : "s") alive"]
    lines += problems.map { painted($0, .bad) }
    lines += ChangeViews.warningLines(nodes.map { ($0.name, $0.value) }).map { painted($0, .warn) }
    if !lost.isEmpty { lines.append(painted("not answering: \(lost.joined(separator: ", "))", .bad)) }
    if everybody.contains(where: { $0["state"]?.stringValue == "dead" }) {
      lines.append("if a node is gone for good, run `tidegate members forget NAME`")
    }
    if !silent.isEmpty { lines.append(painted("no figures from: \(silent.joined(separator: ", "))", .warn)) }
    if !down.isEmpty { lines.append(painted("endpoints down: \(down.joined(separator: ", "))", .bad)) }
    return lines.joined(separator: "\n") + "\n\n" + table(nodeRows) + "\n" + routes(routesMax)
  }

  private var nodeRows: [[String]] {
    [["NODE", "STATE", "REQ/S", "P50", "P99", "IN FLIGHT", "CONNECTIONS", "UPTIME"]]
      + everybody.map { member in
        let name = member["name"]?.stringValue ?? ""
        let stats = nodes.first { $0.name == name }?.value["stats"]
        func number(_ path: String...) -> Double? { OverviewPage.number(stats, path) }
        func latency(_ name: String) -> String { Figures.milliseconds(number("latency_us_recent", name).map { $0 / 1000 }) }
        return [
          name, member["draining"]?.boolValue == true ? "draining" : member["state"]?.stringValue ?? "",
          Figures.rate(number("requests", "per_second")), latency("p50"), latency("p99"), Figures.count(number("requests", "in_flight")),
          Figures.count(number("connections", "open")), number("node", "uptime_seconds").map { Figures.duration(seconds: Int($0)) } ?? "–",
        ]
      }
  }

  private func routes(_ most: Int) -> String {
    let rows = RouteTraffic.rows(apis).map { route in
      let counts = ["requests", "errors_4xx", "errors_5xx"].map { Figures.count(route.number($0)) }
      return ["\(route.api) \(route.name)"] + counts + [route.latency("p50"), route.latency("p99"), route.hitRatio]
    }
    if rows.isEmpty { return painted("no requests in the last \(apis["minutes"]?.intValue ?? 5) minutes\n", .dim) }
    let head = "\(apis["minutes"]?.intValue ?? 5) MINUTES BY ROUTE"
    let rest = rows.count > most ? painted("and \(rows.count - most) more\n", .dim) : ""
    return table([[head, "REQUESTS", "4XX", "5XX", "P50", "P99", "CACHE HITS"]] + rows.prefix(most)) + rest
  }

  /// The first column to the left, the others to the right but for words.
  private func table(_ rows: [[String]]) -> String {
    var widths = rows[0].indices.map { column in rows.map { $0[column].count }.max()! }
    widths[0] = min(widths[0], max(9, widths.dropFirst().reduce(columns) { $0 - $1 - 2 }))
    return rows.enumerated().map { i, row in
      var row = row
      if row[0].count > widths[0] { row[0] = "\(row[0].prefix((widths[0] - 1) / 2))…\(row[0].suffix(widths[0] / 2))" }
      let cells = zip(row, widths).enumerated().map { column, cell -> String in
        let room = String(repeating: " ", count: cell.1 - cell.0.count)
        let isLeft = column == 0 || rows[0][column] == "STATE"
        let text = isLeft ? cell.0 + room : room + cell.0
        switch cell.0 {
        case "alive": return painted(text, .good)
        case "suspect", "draining": return painted(text, .warn)
        case "dead": return painted(text, .bad)
        case _: return text
        }
      }
      let line = cells.joined(separator: "  ")
      return (i == 0 ? painted(line, .dim) : line) + "\n"
    }.joined()
  }

  private func painted(_ text: String, _ colour: Colour) -> String { isColoured ? "\u{1B}[\(colour.rawValue)m\(text)\u{1B}[0m" : text }
}
