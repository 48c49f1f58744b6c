// Reads the filters, timeouts, retries and session persistence of a rule. References to other objects are left unresolved.
import APIModel
import Runtime

/// The settings for one backend: first the rule's, then the backend's own filters.
struct RuleFilters {
  /// Those that cannot be a protection.
  static let plainTypes: [String] = [
    "RequestHeaderModifier", "ResponseHeaderModifier", "RequestRedirect", "URLRewrite", "RequestMirror", "CORS",
  ]

  private(set) var route: PlainRoute
  private(set) var mirrors: [(backend: JSONValue, percent: Double)] = []
  private(set) var extensions: [JSONValue] = []
  private let matches: [RequestMatch]

  /// - Parameter identity: unique among all rules, for the default name of the session cookie.
  init(_ rule: JSONValue, matches: [RequestMatch], identity: @autoclosure () -> String) throws(Problem) {
    self.matches = matches
    route = PlainRoute(key: rule[text: "name"] ?? "", target: .unavailable(reason: "the rule has no backend"))
    try rule.requireOnly(["name", "matches", "filters", "backendRefs", "timeouts", "retry", "sessionPersistence"])
    try rule[at: "timeouts"].requireOnly(["request", "backendRequest"])
    route.timeout = try RuleFilters.duration(rule[at: "timeouts"], "request")
    route.options.forwarding.attemptTimeout = try RuleFilters.duration(rule[at: "timeouts"], "backendRequest")
    if let retry = rule["retry"] {
      try retry.requireOnly(["codes", "attempts", "backoff"])
      route.options.forwarding.retry = RouteForwarding.Retry(
        retries: retry.integer("attempts") ?? 1, statuses: retry[at: "codes"].elements.compactMap { $0.intValue.map { Int($0) } },
        backoff: try RuleFilters.duration(retry, "backoff") ?? .zero, unsafeMethods: true)
    }
    if let session = rule["sessionPersistence"] {
      do { route.options.forwarding.affinity = try RuleFilters.affinity(session, identity()) } catch {
        throw error.at("sessionPersistence")
      }
    }
    try add(rule[at: "filters"])
  }

  var redirects: Bool { if case .relocation = route.target { true } else { false } }

  mutating func add(_ filters: JSONValue) throws(Problem) {
    for (index, filter) in filters.elements.enumerated() {
      do { try add(filter: filter) } catch { throw error.at("filters[\(index)]") }
    }
    if redirects, route.options.pathRewrite != nil {
      throw Problem("IncompatibleFilters", "RequestRedirect cannot be combined with URLRewrite")
    }
    if let error = route.errors.first { throw .unsupported(error) }
  }

  private mutating func add(filter: JSONValue) throws(Problem) {
    func settings(_ name: String, _ known: [String]) throws(Problem) -> JSONValue {
      try filter[at: name].requireOnly(known)
      return filter[at: name]
    }
    switch filter[text: "type"] ?? "" {
    case "RequestHeaderModifier":
      var changes: HeaderChanges = try RuleFilters.headers(settings("requestHeaderModifier", ["set", "add", "remove"]))
      if let index = changes.set.firstIndex(where: { $0.name.lowercased() == "host" }) {
        route.host = changes.set.remove(at: index).value.text
      }
      route.options.requestHeaders = changes.applied(after: route.options.requestHeaders)
    case "ResponseHeaderModifier":
      let changes: HeaderChanges = try RuleFilters.headers(settings("responseHeaderModifier", ["set", "add", "remove"]))
      route.options.responseHeaders = changes.applied(after: route.options.responseHeaders)
    case "RequestRedirect":
      let json: JSONValue = try settings("requestRedirect", ["scheme", "hostname", "port", "path", "statusCode"])
      route.target = .relocation(
        Relocation(
          scheme: json[text: "scheme"], host: json[text: "hostname"], port: json.integer("port"), path: try path(json),
          status: json.integer("statusCode") ?? 302))
    case "URLRewrite":
      let json: JSONValue = try settings("urlRewrite", ["hostname", "path"])
      route.host = json[text: "hostname"] ?? route.host
      route.options.pathRewrite = try path(json) ?? route.options.pathRewrite
    case "RequestMirror":
      let json: JSONValue = try settings("requestMirror", ["backendRef", "percent", "fraction"])
      let part: Int = json[at: "fraction"].integer("numerator") ?? json.integer("percent") ?? 100
      mirrors.append((json[at: "backendRef"], 100 * Double(part) / Double(max(1, json[at: "fraction"].integer("denominator") ?? 100))))
    case "CORS":
      let known: [String] = ["allowOrigins", "allowMethods", "allowHeaders", "exposeHeaders", "allowCredentials", "maxAge"]
      route.options.cors = RuleFilters.cors(try settings("cors", known))
    case "ExtensionRef": extensions.append(filter[at: "extensionRef"].omitting(["namespace"]))
    case let other: throw .unsupported("the filter type \(other) is not supported")
    }
  }

  private func path(_ filter: JSONValue) throws(Problem) -> PathRewrite? {
    guard let json = filter["path"] else { return nil }
    switch json[text: "type"] ?? "" {
    case "ReplaceFullPath": return .full(json[text: "replaceFullPath"] ?? "/")
    case "ReplacePrefixMatch":
      guard Set(matches.map(\.path)).count == 1, case .prefix(let prefix) = matches[0].path else {
        throw .unsupported("ReplacePrefixMatch needs exactly one PathPrefix match")
      }
      return .prefix(prefix, with: json[text: "replacePrefixMatch"] ?? "")
    case let other: throw .unsupported("the path type \(other) is not supported")
    }
  }

  private static func headers(_ json: JSONValue) throws(Problem) -> HeaderChanges {
    func list(_ name: String) throws(Problem) -> [HeaderChanges.Header] {
      try json[at: name].elements.unique { $0[text: "name"]?.lowercased() }.map { entry throws(Problem) in
        let (name, value): (String, String) = (entry[text: "name"] ?? "", entry[text: "value"] ?? "")
        // RFC 9110 §5.5
        guard value.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7F || $0 == 0x09 }) else {
          throw .unsupported("the value of the header \(name) contains a line break or another control character")
        }
        return HeaderChanges.Header(name: name, value: HeaderValue(literal: value))
      }
    }
    return HeaderChanges(set: try list("set"), add: try list("add"), remove: json[at: "remove"].strings)
  }

  private static func cors(_ json: JSONValue) -> APIDefinition.CORS {
    var cors: APIDefinition.CORS = APIDefinition.CORS()
    // Browsers omit a default port (RFC 6454 §6.2).
    cors.allowOrigins = json[at: "allowOrigins"].strings.flatMap { origin -> [String] in
      let port: String = origin.hasPrefix("https:") ? ":443" : ":80"
      return origin.hasSuffix(port) ? [origin, String(origin.dropLast(port.count))] : [origin]
    }
    (cors.allowMethods, cors.allowHeaders) = (json[at: "allowMethods"].strings, json[at: "allowHeaders"].strings)
    (cors.exposeHeaders, cors.maxAgeSeconds) = (json[at: "exposeHeaders"].strings, json.integer("maxAge") ?? 5)
    cors.allowCredentials = json.isTrue("allowCredentials") ? true : nil
    return cors
  }

  private static func affinity(_ json: JSONValue, _ identity: String) throws(Problem) -> RouteForwarding.Affinity {
    try json.requireOnly(["type", "sessionName", "absoluteTimeout", "cookieConfig"])
    guard json[text: "type"] ?? "Cookie" == "Cookie" else { throw .unsupported("only the type Cookie is supported") }
    let name: String = json[text: "sessionName"] ?? "session-" + String(StableHash.hash(identity), radix: 36)
    var affinity: RouteForwarding.Affinity = RouteForwarding.Affinity(cookie: name)
    guard let lifetime = try duration(json, "absoluteTimeout") else { return affinity }
    guard json[at: "cookieConfig"][text: "lifetimeType"] == "Permanent" else {
      throw .unsupported("`absoluteTimeout` needs `cookieConfig.lifetimeType: Permanent`")
    }
    affinity.attributes.append("Max-Age=\(max(1, lifetime.components.seconds))")
    return affinity
  }

  private static func duration(_ json: JSONValue, _ name: String) throws(Problem) -> Duration? {
    guard let text = json[text: name] else { return nil }
    guard let count = milliseconds(text) else { throw .unsupported("\(name): `\(Shown.text(text))` is not a duration such as 1m30s") }
    return .milliseconds(count)
  }

  /// GEP-2257: up to four numbers of up to five digits, each with a unit.
  static func milliseconds(_ text: String) -> Int? {
    let units: [Substring: Int] = ["h": 3_600_000, "m": 60_000, "s": 1000, "ms": 1]
    var (rest, milliseconds): (Substring, Int) = (text[...], 0)
    for _ in 0..<4 {
      let digits: Substring = rest.prefix(5).prefix(while: \.isNumber)
      let unit: Substring = rest.dropFirst(digits.count).prefix(while: \.isLetter)
      guard let count = Int(digits), let factor = units[unit] else { break }
      milliseconds += count * factor
      rest = rest.dropFirst(digits.count + unit.count)
      if rest.isEmpty { return milliseconds }
    }
    return nil
  }
}
