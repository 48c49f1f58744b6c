// The page's table of functions.
import Runtime

struct FunctionTable {
  let address: PageAddress
  /// The responses to `/functions` and `/apis`.
  let functions: JSONValue
  let apis: JSONValue

  /// Empty if there is no function. Calls are counted by name, so origins that share a name share a row.
  var markup: Markup {
    func byName(_ view: JSONValue) -> [String: [JSONValue]] {
      Dictionary(grouping: view["functions"]?.arrayValue ?? []) { $0["name"]?.stringValue ?? "" }
    }
    let (known, called): ([String: [JSONValue]], [String: [JSONValue]]) = (byName(functions), byName(apis))
    let rows = (called.keys.sorted() + known.keys.filter { called[$0] == nil }.sorted()).map { title -> [Markup] in
      let function: JSONValue = called[title]?.first ?? .null
      let origins: [Markup] = (known[title] ?? []).map { entry in
        let fault: Markup = entry["fault"]?.stringValue == nil ? "" : ", <span class=\"bad\">cannot run</span>"
        return "<div>\(PageParts.origin(entry["origin"]?.stringValue ?? "", address))\(fault)</div>"
      }
      func count(_ name: String, whenPositive style: String? = nil) -> Markup {
        let value: Double = function[name]?.doubleValue ?? 0
        guard let style, value > 0 else { return "\(Figures.count(value))" }
        return "<span class=\"\(style)\">\(Figures.count(value))</span>"
      }
      func duration(_ name: String) -> String { Figures.milliseconds(function["duration_ms"]?[name]?.doubleValue) }
      return [
        known[title] == nil ? "\(title)" : address.showing(.functions, title).link(title), count("invocations"),
        count("errors", whenPositive: "bad"),
        count("throttles", whenPositive: "warn"), "\(duration("p50"))", "\(duration("p99"))", count("concurrency_max"),
        "\(origins)",
      ]
    }
    if rows.isEmpty { return "" }
    let heads: [String] = ["~Function", "*Invocations", "*Errors", "*Throttles", "*p50", "*p99", "*Peak concurrency", "Origin"]
    return "<h2>Functions <span class=\"dim\">in the last five minutes</span></h2>\(Table.markup("Functions", heads, rows))"
  }
}
