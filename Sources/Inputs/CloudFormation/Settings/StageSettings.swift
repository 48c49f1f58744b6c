// Reads the stages of an API from a template, and reports what is wrong or unresolved in them.
import APIModel
import Runtime

struct StageSettings {
  let draft: APIDraft
  private let logs: LogSettings?
  private let routeKeys: Set<String>

  private var expansion: Expansion { draft.resource.expansion }

  init(_ draft: APIDraft, logs: LogSettings? = nil) {
    self.logs = logs
    self.draft = draft
    routeKeys = draft.kind == .websocket ? Set(draft.webSocketRoutes.map(\.key)) : draft.document.routeKeys
  }

  /// The properties of a stage resource, or of a SAM API, that describe the stage.
  static func properties(of resource: Resource) -> Node {
    var selected: Node = resource.select(
      "StageName", "Variables", "StageVariables", "MethodSettings", "DefaultRouteSettings", "RouteSettings", "CacheClusterEnabled",
      "AccessLogSetting", "AccessLogSettings", "CanarySetting", "ClientCertificateId")
    // Other tags stay unevaluated, so that their missing values are not reported.
    let tags: Node = resource.properties["Tags"]
    let tag: Node = tags.items.first { $0["Key"].text == MCPSettings.stageTag }?["Value"] ?? tags[MCPSettings.stageTag]
    if !tag.isNull { selected[MCPSettings.stageTag] = resource.template.evaluator.resolve(tag) }
    return selected
  }

  func stages() -> [StageProperties] {
    var stages: [APIDraft.Stage] = draft.stages
    if stages.isEmpty, draft.shared == nil {
      let name: String = draft.kind == .http ? "$default" : "default"
      draft.resource.warn("the template gives the API no stage, so it is served with the stage \(name)")
      stages = [APIDraft.Stage(name: name, properties: [:])]
    }
    return OrderedMap(stages.map { ($0.name, read($0)) }).entries.map(\.value)
  }

  private func read(_ stage: APIDraft.Stage) -> StageProperties {
    let given: Node = stage.properties
    expansion.demand(given["StageName"].unresolved)
    if !stage.name.isWord(allowing: "_-") && !(stage.name == "$default" && draft.kind != .rest) || given["StageName"].text == "" {
      draft.resource.fail(at: given["StageName"], "the name of a stage has only letters, digits, _ and -")
    }
    var result: StageProperties = StageProperties(name: stage.name)
    result.variables = variables(given["Variables"].or(given["StageVariables"]))
    result.clientCertificateID = given["ClientCertificateId"].knownText
    result.mcpTag = given[MCPSettings.stageTag].knownText
    if let unresolved = given["ClientCertificateId"].unresolved.first {
      draft.resource.warn("stage \(stage.name) presents no client certificate: \(expansion.explanation(of: unresolved))")
    }
    let canary: Node = given["CanarySetting"]
    if let percent = number(canary["PercentTraffic"]), percent > 0 {
      result.canary = StageProperties.Canary(percent: JSONValue(percent), variables: variables(canary["StageVariableOverrides"]))
    }
    let log: Node = given["AccessLogSetting"].or(given["AccessLogSettings"])
    result.accessLogFormat = log["Format"].knownText?.split(whereSeparator: \.isNewline).joined(separator: " ").trimmed
    if let reason = result.accessLogFormat.flatMap(expansion.inputs.checkLogFormat) {
      result.accessLogFormat = nil
      draft.resource.warn(at: log["Format"], "stage \(stage.name): using the default access log format, because: \(reason)")
    }
    result.accessLogDestination = log["DestinationArn"].knownText ?? logs?.destination(log["DestinationArn"])
    var defaults: Node = given["DefaultRouteSettings"]
    var specific: [Node.Member] = given["RouteSettings"].members
    for entry in given["MethodSettings"].items {
      let path: String = StageProperties.path(entry["ResourcePath"].text ?? "/*")
      let method: String = entry["HttpMethod"].text?.uppercased() ?? "*"
      if path == "/*" {
        for (name, value) in entry.members { defaults[name] = value }
      } else {
        let all: [String] = APIDocument.methods.map { APIDocument.routeKey(path, $0) }
        let known: [String] = all.filter(routeKeys.contains)
        specific += (method == "*" ? (known.isEmpty && expansion.inputs.isUploaded ? all : known) : ["\(method) \(path)"]).map {
          ($0, entry)
        }
      }
    }
    for name in ["MethodSettings", "RouteSettings", "DefaultRouteSettings"] { draft.block(ThrottleSettings.doubts(in: given[name])) }
    result.hasCacheCluster = given["CacheClusterEnabled"].flag == true
    if result.hasCacheCluster, result.canary != nil, canary["UseStageCache"].flag != true, expansion.inputs.isUploaded {
      draft.resource.warn(
        at: canary, "stage \(stage.name): the canary's responses are cached apart from the stage's, despite UseStageCache")
    }
    result.defaults = method(defaults, hasCache: result.hasCacheCluster)
    for (key, entry) in specific {
      if !routeKeys.contains(key) {
        if draft.document.root.doubts.isEmpty, !draft.resource.type.isEmpty {
          draft.resource.warn(
            at: entry, "the settings for \(Shown.text(key)) match no route of the template; correct the path and the method")
        }
        // The stage may serve an earlier deployment, or the routes of another stack.
        guard expansion.inputs.isUploaded else { continue }
      }
      result.methods[key] = method(entry, hasCache: result.hasCacheCluster)
    }
    return result
  }

  /// An unresolved variable blocks all routes, because a proxy integration passes every variable on.
  private func variables(_ given: Node) -> NamedValues<String> {
    draft.block(given.unresolved)
    return NamedValues(given.members.compactMap { name, value in value.knownText.map { (name, $0) } })
  }

  private func number(_ node: Node) -> Double? {
    expansion.demand(node.unresolved)
    if node.number == nil, !node.isNull, node.unresolved.isEmpty { draft.resource.fail(at: node, "a number is expected here") }
    return node.number
  }

  private func method(_ given: Node, hasCache: Bool) -> StageProperties.Method {
    var result: StageProperties.Method = StageProperties.Method()
    result.limits = ThrottleSettings.limits(rate: given["ThrottlingRateLimit"], burst: given["ThrottlingBurstLimit"], of: draft.resource)
    let (isCached, seconds): (Node, Node) = (given["CachingEnabled"], given["CacheTtlInSeconds"])
    if !isCached.isNull { result.isCached = isCached.flag == true }
    if !seconds.isNull { result.cacheSeconds = (hasCache ? number(seconds) : seconds.number) ?? 300 }
    result.isCacheEncrypted = given["CacheDataEncrypted"].flag
    if let level = given["LoggingLevel"].text?.lowercased(), ["off", "error", "info"].contains(level) { result.logLevel = level }
    result.tracesData = given["DataTraceEnabled"].flag
    result.isDetailed = given["MetricsEnabled"].or(given["DetailedMetricsEnabled"]).flag
    return result
  }
}

/// Reads the rate and burst limits of stages and usage plans.
enum ThrottleSettings {
  /// The unresolved names that keep a limit in these settings from being known.
  static func doubts(in settings: Node) -> [String] {
    var names: [String] = settings.ownDoubts + settings.allDoubts
    settings.visit { node in
      if node.isList { names += node.items.flatMap(\.ownDoubts) }
      let limits: [Node] = node.members.filter { $0.name.hasSuffix("Limit") }.map(\.value)
      if !limits.isEmpty { names += Node(limits + [node["ResourcePath"], node["HttpMethod"], node["Period"]]).unresolved }
    }
    return names
  }

  /// An unresolved limit counts as none; `doubts` blocks its routes.
  static func limits(rate: Node, burst: Node, of resource: Resource) -> RateProperties {
    resource.expansion.demand(rate.unresolved + burst.unresolved)
    let limits: [Double?] = [rate, burst].map { $0.isNull ? nil : $0.number ?? -1 }
    if limits.contains(0) {
      resource.warn(at: rate, "a throttling limit of 0 refuses all requests at AWS; here it lets one request a day through")
    }
    return RateProperties(rate: limits[0].map { $0 > 0 ? max($0, 0.001) : $0 }, burst: limits[1])
  }
}
