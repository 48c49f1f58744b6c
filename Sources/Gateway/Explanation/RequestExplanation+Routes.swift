// Explains what the options of a plain route do to a request.
import APIModel
import Proxy
import Runtime

extension HTTPAPI {
  /// The entries of a route that a request may get: the first whose condition holds, or all targets of that split.
  func entries(of route: Int, for request: RequestText) -> Range<Int>? {
    guard let first = entries[route].first(where: { options[$0].condition?.holds(for: request) ?? true }) else { return nil }
    let last = (first..<entries[route].upperBound).first { options[$0].share.map { $0.range.upperBound == $0.total } ?? true }
    return first..<(last ?? first) + 1
  }
}

extension RequestExplanation {
  mutating func add(headerRulesOf options: RouteOptions) {
    for (name, rules) in [("request headers", options.requestHeaders), ("response headers", options.responseHeaders)] where !rules.isEmpty {
      add(name, .string(rules.summary), rules.summary)
    }
  }

  /// What answers the request, and the options that apply to it.
  mutating func add(entries: Range<Int>, of api: HTTPAPI, _ request: RequestText) {
    let options = api.options[entries.lowerBound]
    func expanded(_ template: PathTemplate) -> String {
      let query: [UInt8] = request.query.isEmpty ? [] : [UInt8(ascii: "?")] + request.query
      let target = request.path.withByteView { path in query.withView { template.expanded(path: path, query: $0) } }
      return String(decoding: target, as: UTF8.self)
    }
    func add(_ name: String, _ text: String?) { if let text, !text.isEmpty { self.add(name, .string(text), text) } }
    add("when", options.condition?.maskedSummary)
    add("rewrite", options.rewrite.map(expanded))
    self.add(headerRulesOf: options)
    for mirror in options.mirrors { add("mirror", "upstream \(mirror.upstream), \(RequestExplanation.number(mirror.percent).text()) %") }
    switch api.integrations[entries.lowerBound] {
    case .mock(let status, _, _): self.add("answer", .object([JSONMember("status", JSONValue(status))]), "\(status), by the gateway itself")
    case .redirect(let target, let status):
      let value: JSONValue = .object([JSONMember("status", JSONValue(status)), JSONMember("location", .string(expanded(target)))])
      self.add("answer", value, "\(status), redirect to \(expanded(target))")
    case .aggregate(let plan): self.add(plan)
    case .function(let name, _): self.add("backend", .object([JSONMember("function", .string(name))]), "function \(name)")
    case .upstream(let name, _, _, _) where options.share == nil:
      self.add("backend", .object([JSONMember("upstream", .string(name))]), "upstream \(name)")
    case .upstream:
      let weights: [(name: String, weight: Int)] = entries.compactMap { entry in
        guard case .upstream(let name, _, _, _) = api.integrations[entry] else { return nil }
        return api.options[entry].share.map { (name, $0.range.count) }
      }
      let value: JSONValue = .object([JSONMember("split", .object(weights.map { JSONMember($0.name, JSONValue($0.weight)) }))])
      self.add("backend", value, "split: " + weights.map { "\($0.name) \($0.weight)" }.joined(separator: ", "))
    }
  }
}

extension HeaderChanges {
  /// Without values, which may be secrets.
  var summary: String {
    let groups = [("remove", remove), ("set", self.set.map(\.name)), ("add", add.map(\.name))].filter { !$1.isEmpty }
    return groups.map { "\($0) \($1.joined(separator: ", "))" }.joined(separator: "; ")
  }
}
