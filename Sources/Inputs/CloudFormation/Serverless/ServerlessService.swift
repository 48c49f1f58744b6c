// Translates a `serverless.yml` into CloudFormation resources, with the logical ids that the Serverless Framework gives them.
import Runtime

/// The file's own `resources` refer to those ids and override those resources, so both must meet in one template.
final class ServerlessService {
  /// An entry of the `events` of a function or a state machine.
  struct Event {
    let function: String
    let type: String
    let settings: Node
    /// What is unresolved or unknown around it, and could be meant to protect it.
    var doubts: [String]
    /// The logical id of the state machine that it calls in place of a function.
    var stateMachine: String?
  }

  /// The ids of resources that the framework generates and that mean nothing here. Overrides of them are dropped.
  private static let omittedIDs: [String] = [
    "LogGroup", "ServerlessDeploymentBucket", "LambdaPermission", "EventSourceMapping", "EventsRule",
  ]

  let expansion: Expansion
  let variables: ServerlessVariables
  let root: Node
  let plugins: ServerlessPlugins
  let keys: ServerlessKeys
  let name: String
  let stage: String
  private(set) var functions: OrderedMap<Node> = OrderedMap()
  private var resources: OrderedMap<Node> = OrderedMap()
  /// What keeps every route from being served.
  private var doubts: [String] = []
  /// Why routes that may be protected are left out. These block every route that could answer in their place.
  private var omissions: [String] = []

  var provider: Node { root["provider"] }

  init(_ expansion: Expansion) {
    (self.expansion, variables) = (expansion, ServerlessVariables(expansion))
    plugins = ServerlessPlugins(variables.plugins, in: expansion)
    root = plugins.replacingPseudoParameters(in: variables[])
    keys = ServerlessKeys(expansion: expansion, hasUnknownPlugins: plugins.hasUnknown, documentationKeys: plugins.routeKeys)
    (name, stage) = (variables.service, variables.stage)
  }

  func template() -> Node {
    guard provider["name"].or(provider).text.map({ $0 == "aws" || !provider.ownDoubts.isEmpty }) != false else {
      expansion.refuse(
        "the provider \(Shown.text(provider["name"].or(provider).text ?? "")) is not supported, only aws; use that provider's emulator",
        at: provider.origin)
      return .null
    }
    var ownSections: Node = root
    let hasOneSection: Bool = root.members.count { $0.name == "stepFunctions" } == 1
    if plugins.has("step-functions"), hasOneSection { ownSections["stepFunctions"] = .null }
    doubts = keys.check(ownSections, as: .service) + (provider.text == "aws" ? [] : keys.check(provider, as: .provider))
    if expansion.inputs.parameters["stage"] == nil { expansion.demand(provider["stage"].unresolved) }
    if let cause = root["service"]["name"].or(root["service"]).unresolved.first {
      let problem: String = "the service is called `\(name)`, because \(Shown.text(cause)) has no value"
      expansion.report(
        .warning, at: root["service"].origin, "\(problem); set it under `values`",
        commandLine: "\(problem); pass `--value \(cause.shellWord)=...`")
    }
    if let region = variables.declaredRegion, region != expansion.region {
      expansion.warn(at: provider["region"].origin, "the service is served in \(expansion.region), not in \(Shown.text(region))")
    }
    functions = OrderedMap(section("functions", of: root).members)
    if functions.entries.count > Limits.resources { expansion.refuse("the file has more than \(Limits.resources) functions", at: nil) }
    let events: [Event] = functions.entries.flatMap { self.events(of: $0.name, $0.value) }
    ServerlessFunctions(service: self).add(events: events)
    let machineRoutes: [Event] =
      plugins.addsStateMachines ? confiningDoubts { ServerlessStateMachines(service: self).add(beside: events) } : []
    let routes: [Event] = (events + machineRoutes).map(blockedIfWide)
    ServerlessREST(service: self).add(routes.filter { $0.type == "http" })
    ServerlessHTTP(service: self).add(routes.filter { $0.type == "httpApi" })
    ServerlessWebSocket(service: self).add(events.filter { $0.type == "websocket" })
    ServerlessUploads(service: self).add()
    return withOwnResources()
  }

  /// Reports why routes are left out, since no route will.
  func omitRoutes(because causes: [String], mayBeProtected: Bool = true) {
    expansion.besideRoutes(if: true) { expansion.demand(causes) }
    if mayBeProtected, !causes.isEmpty { omissions = (omissions + causes).distinct }
  }

  /// Reads a part that may have routes, so that what `read` rejects counts as omitted routes.
  func notingOmissions<Part>(of read: () -> Part) -> Part {
    let before: Int = doubts.count
    defer { omitRoutes(because: Array(doubts[before...])) }
    return read()
  }

  private func blockedIfWide(_ event: Event) -> Event {
    let route: Node = event.settings.asRoute
    let hasWildcard: Bool = (route["path"].text ?? "*").contains(where: "{*$".contains)
    var event: Event = event
    if hasWildcard || ["ANY", "*"].contains(route["method"].uppercased.text) { event.doubts += omissions }
    return event
  }

  /// What `read` rejects blocks only the routes that it returns.
  func confiningDoubts(to read: () -> [Event]) -> [Event] {
    let before: Int = doubts.count
    var routes: [Event] = read()
    let own: [String] = Array(doubts[before...])
    doubts.removeLast(own.count)
    expansion.besideRoutes(if: true) { expansion.demand(own) }
    for index in routes.indices { routes[index].doubts += own }
    return routes
  }

  /// Adds a resource, or merges the properties into the one that has this id.
  /// - Returns: a `Ref` to it.
  @discardableResult
  func add(_ id: String, _ type: String, at source: Node, doubts: [String] = [], _ properties: Node, metadata: Node = .null) -> Node {
    var entry: Node = [
      "Type": Node(type.hasPrefix("Custom::") ? type : "AWS::" + type), "Properties": Node(properties.content, at: source.origin),
      "Metadata": metadata,
    ]
    (entry.origin, entry.doubts) = (source.origin, doubts)
    if resources.entries.count > Limits.resources {
      expansion.refuse("the stack has more than \(Limits.resources) resources", at: source.origin)
    }
    if expansion.charge(entry.weight, at: source.origin) { resources.set(id, merge(entry, into: resources[id] ?? .null)) }
    return ["Ref": Node(id)]
  }

  /// The id, or a variant of it if it is taken. Paths that differ only in punctuation have the same id.
  func unusedID(_ id: String) -> String { resources[id] == nil ? id : "\(id)Number\(resources.entries.count)" }

  func arn(ofFunction name: String, at source: Node = .null) -> Node {
    guard Node(name).unresolved.isEmpty else { return Node(name) }
    guard functions[name] != nil else {
      return expansion.invalid(at: source.origin, "\(Shown.text(name)) is not one of the `functions`; add it, or correct the name")
    }
    return ["Fn::GetAtt": [Node(ServerlessSummary.logicalID(ofFunction: name)), "Arn"]]
  }

  /// The ARN that an authorizer's settings have under `key`, or else that of the service's function with this name.
  func arn(ofAuthorizer name: String, key: String = "arn", in settings: Node, at source: Node) -> Node {
    if settings[key].text == "" {
      expansion.warn(at: source.origin, "the authorizer's `\(key)` is empty; set it, or the variable that it comes from")
    }
    if name.isEmpty, settings[key].isNull {
      return expansion.invalid(at: source.origin, "the `authorizer` is empty; set it, or remove it to leave the route open")
    }
    return settings[key].or(arn(ofFunction: name, at: source))
  }

  func invocationURI(_ arn: Node, streams: Bool = false) -> Node {
    ["Fn::Sub": [Node(expansion.invocationURI(of: "${arn}", streams: streams)), ["arn": arn]]]
  }

  /// Reports a value that cannot be used: what it lacks, or else the mistake. No route is served then, because a wider one may match.
  func reject(_ node: Node, _ message: String) {
    doubts += node.unresolved.isEmpty ? [expansion.mistake(at: node.origin, message)] : node.unresolved
  }

  /// A section that is a map, or a list of maps from several files.
  func section(_ name: String, of parent: Node) -> Node {
    parent[name].items.reduce([:]) { all, part in
      if !part.isMap, !part.isNull, part.text != "" { reject(part, "`\(name)` must be a map, or a list of maps") }
      doubts += keys.duplicates(in: part) + keys.duplicates(in: part["Resources"])
      return part.isMap ? merge(part, into: all) : all
    }
  }

  private func events(of function: String, _ settings: Node) -> [Event] {
    guard settings.isMap, !expansion.isRefused else {
      reject(settings, "the function \(Shown.text(function)) must be a map with a `handler`")
      return []
    }
    let shared: [String] = keys.check(settings, as: .function)
    let others: [Node] = settings.members.filter { $0.name != "events" }.flatMap(\.value.items)
    let hasStrayRoutes: Bool = !settings["http"].isNull || others.contains { !$0["http"].or($0["httpApi"]).isNull }
    if hasStrayRoutes, !shared.isEmpty {
      // Renaming `events` is a way to disable routes, so it is an error only for a route that would answer in their place.
      omissions = (omissions + shared).distinct
      expansion.warn(at: settings.origin, "the routes of \(Shown.text(function)) outside `events` are not served; move or remove them")
    }
    return events(of: function, in: settings["events"], shared: shared)
  }

  /// - Parameter shared: the doubts about their owner.
  func events(of function: String, in list: Node, shared: [String]) -> [Event] {
    list.items.compactMap { entry in
      let route: Node.Member? = entry.members.first { ["http", "httpApi", "websocket"].contains($0.name) }
      guard let (type, value) = route ?? entry.members.first ?? entry.knownText.map({ ($0, entry) }) else {
        if !entry.isNull {
          reject(entry, "an event must be a map, such as `httpApi: GET /orders`; correct those of \(Shown.text(function))")
        }
        return nil
      }
      let others: Node = Node(.map(entry.members.filter { $0.name != type }))
      if route != nil, let path = value.asRoute["path"].knownText, path.count(where: { $0 == "{" }) > path.count(where: { $0 == "}" }) {
        reject(value, "the path \(Shown.text(path)) of \(Shown.text(function)) has a `{` without its `}`; add that")
        return nil
      }
      if route == nil, type != "alb" { doubts += keys.strayProtections(in: entry) }
      for (key, stray) in others.members where route == nil {
        expansion.warn(at: stray.origin, "`\(Shown.text(key))` has no effect beside `\(Shown.text(type))`; indent it under that key")
      }
      return Event(function: function, type: type, settings: value, doubts: route == nil ? [] : shared + keys.check(others, as: .empty))
    }
  }

  private func withOwnResources() -> Node {
    var template: Node = section("resources", of: root)
    for part in ["Resources", "extensions"] where !template[part].isNull && !template[part].isMap {
      reject(template[part], "`resources.\(part)` must be a map")
    }
    func isOmitted(_ id: String) -> Bool { resources[id] == nil && ServerlessService.omittedIDs.contains(where: id.includes) }
    for (id, entry) in template["Resources"].members + template["extensions"].members where entry["Type"].isNull && isOmitted(id) {
      guard ["EventSourceMapping", "EventsRule"].contains(where: id.includes), !id.includes("LambdaPermission") else { continue }
      expansion.warn(at: entry.origin, "no event has the logical id \(Shown.text(id)), so its settings have no effect")
    }
    for (id, entry) in template["Resources"].members where !entry.isNull && !(entry["Type"].isNull && isOmitted(id)) {
      if entry.isMap { resources.set(id, merge(entry, into: resources[id] ?? .null)) } else { reject(entry, "a resource must be a map") }
    }
    for (id, entry) in template["extensions"].members where !isOmitted(id) {
      guard var resource = resources[id], entry.isMap, entry["Properties"].text == nil else {
        reject(entry, "`resources.extensions` must name a resource and give a map for it, which \(Shown.text(id)) does not")
        continue
      }
      for (name, value) in entry.members where name != "Properties" { resource[name] = merge(value, into: resource[name]) }
      for (name, value) in entry["Properties"].members { resource["Properties"][name] = value }
      resources.set(id, resource)
    }
    (template["extensions"], template["Resources"]) = (.null, Node(.map(resources.entries)))
    for name in expansion.inputs.parameters.keys where variables.parameterNames.contains(name) && template["Parameters"][name].isNull {
      template["Parameters"][name] = ["Type": "String"]
    }
    for parameter in provider["stackParameters"].items {
      if let name = parameter["ParameterKey"].text { template["Parameters"][name]["Default"] = parameter["ParameterValue"] }
    }
    (template.origin, template.doubts) = (root.origin, doubts.distinct)
    return template
  }

  /// Maps are merged by name and lists by position, as the framework does.
  private func merge(_ new: Node, into old: Node) -> Node {
    var result: Node = new
    guard expansion.charge(old.members.count * Limits.nodeWeight, at: new.origin) else { return new }
    if new.isList, old.isList {
      result.content = .list(
        zip(new.items, old.items).map(merge) + new.items.dropFirst(old.items.count) + old.items.dropFirst(new.items.count))
    } else if new.isMap, old.isMap, Evaluator.call(in: new) == nil, Evaluator.call(in: old) == nil {
      var members: OrderedMap<Node> = OrderedMap(old.members)
      for (name, value) in new.members { members.set(name, merge(value, into: members[name] ?? .null)) }
      result.content = .map(members.entries)
    }
    result.doubts = (new.doubts + old.doubts).distinct
    return result
  }
}
