// Reads the `matches` of an HTTPRoute's or GRPCRoute's rule.
import APIModel
import Runtime

enum RuleMatches {
  /// Above the length of any gRPC method name, so that the service counts first.
  private static let serviceRank: Int = 2048

  /// The valid matches, and what is wrong with the others.
  static func read(_ rule: JSONValue, kind: ObjectKind) -> (valid: [RequestMatch], problem: Problem?) {
    let given: [JSONValue] = rule[at: "matches"].elements
    var (matches, problems): ([RequestMatch], [Problem]) = ([], [])
    for (index, json) in (given.isEmpty ? [[:]] : given).enumerated() {
      do {
        try json.requireOnly(["path", "method", "headers", "queryParams"])
        var match: RequestMatch = try kind == .grpcRoute ? call(json[at: "method"]) : request(json)
        let headers: [RouteCondition.Test] = try tests(json[at: "headers"].elements.unique { $0[text: "name"]?.lowercased() })
        let query: [RouteCondition.Test] = try tests(json[at: "queryParams"].elements.unique { $0[text: "name"] })
        if !headers.isEmpty || !query.isEmpty { match.condition = RouteCondition(headerTests: headers, queryTests: query) }
        matches.append(match)
      } catch { problems.append(error.at("matches[\(index)]")) }
    }
    return (matches, Problem.joining(problems))
  }

  private static func request(_ json: JSONValue) throws(Problem) -> RequestMatch {
    let (value, method): (String, String?) = (json[at: "path"][text: "value"] ?? "/", json[text: "method"])
    if method == "CONNECT" { throw .unsupported("the method CONNECT is not supported") }
    if json[at: "path"][text: "type"] ?? "PathPrefix" == "PathPrefix" { return RequestMatch(path: .prefix(value), method: method) }
    return RequestMatch(path: try isPattern(json[at: "path"]) ? .pattern(pattern(value)) : .exact(value), method: method)
  }

  /// A gRPC call has the path `/SERVICE/METHOD`.
  private static func call(_ json: JSONValue) throws(Problem) -> RequestMatch {
    let (service, method): (String, String) = (json[text: "service"] ?? "", json[text: "method"] ?? "")
    if service.isEmpty && method.isEmpty { return RequestMatch(rank: 0) }
    let rank: Int = service.utf8.count * serviceRank + method.utf8.count
    if try isPattern(json) || service.isEmpty {
      return RequestMatch(path: .pattern(try pattern("/\(try segment(service))/\(try segment(method))")), rank: rank)
    }
    let name: Substring = service.drop { $0 == "." }
    return RequestMatch(path: method.isEmpty ? .prefix("/\(name)") : .exact("/\(name)/\(method)"), rank: rank)
  }

  /// An expression for one whole segment, as a part of one for the path. Anchors could never match there.
  private static func segment(_ text: String) throws(Problem) -> String {
    guard !text.isEmpty else { return "[^/]+" }
    let inner: Substring = try pattern(text).text.dropFirst(text.hasPrefix("^") ? 1 : 0)
    return "(?:\(inner.dropLast(text.hasSuffix("$") && !text.hasSuffix("\\$") ? 1 : 0)))"
  }

  private static func tests(_ entries: [JSONValue]) throws(Problem) -> [RouteCondition.Test] {
    try entries.map { entry throws(Problem) in
      let value: String = entry[text: "value"] ?? ""
      let wanted: ValuePattern = try isPattern(entry) ? ValuePattern(matching: pattern(value)) : ValuePattern(exactly: value)
      return RouteCondition.Test(entry[text: "name"] ?? "", wanted)
    }
  }

  private static func isPattern(_ json: JSONValue) throws(Problem) -> Bool {
    let type: String = json[text: "type"] ?? "Exact"
    guard type == "Exact" || type == "RegularExpression" else { throw .unsupported("the match type \(type) is not supported") }
    return type != "Exact"
  }

  private static func pattern(_ text: String) throws(Problem) -> RoutePattern {
    if let error = RoutePattern(text).syntaxError {
      throw .unsupported("`\(Shown.text(text))` is not a valid regular expression: \(error)")
    }
    return RoutePattern(text)
  }
}
