// Translates the section `stepFunctions`, which belongs to the plug-in serverless-step-functions.
import Runtime

struct ServerlessStateMachines {
  typealias Section = ServerlessKeys.Section
  static let eventKeys: Section = Section("method path authorizer private cors request response action iamRole timeoutInMillis")
  private static let machineKeys: Section = Section("id name type role definition events dependsOn tags inheritGlobalTags retain")
  private static let definitionKeys: Section = Section("Comment QueryLanguage StartAt States TimeoutSeconds Version")

  let service: ServerlessService

  /// - Returns: the `http` events of the state machines.
  func add(beside events: [ServerlessService.Event]) -> [ServerlessService.Event] {
    let section: Node = service.notingOmissions { service.section("stepFunctions", of: service.root) }
    let machines: Node = service.notingOmissions { service.section("stateMachines", of: section) }
    let doubts: [String] = service.keys.check(section, as: Section("stateMachines validate noOutput"))
    service.omitRoutes(because: doubts)
    var names: Set<String> = []
    let own: [ServerlessService.Event] = machines.members.flatMap { key, machine -> [ServerlessService.Event] in
      service.confiningDoubts {
        if let name = machine["name"].knownText, !names.insert(name).inserted {
          service.reject(machine["name"], "two state machines are called \(Shown.text(name)); give each its own `name`")
          return routes(of: key, machine, id: "", doubts: doubts)
        }
        return service.expansion.isRefused ? [] : routes(of: key, machine, id: add(key, machine), doubts: doubts)
      }
    }
    return withUsablePaths(own, beside: events.filter { $0.type == "http" })
  }

  /// Omits the routes whose paths would make the whole API invalid.
  private func withUsablePaths(_ own: [ServerlessService.Event], beside others: [ServerlessService.Event]) -> [ServerlessService.Event] {
    var variables: [ArraySlice<Substring>: Substring] = [:]
    func claimPath(of event: ServerlessService.Event) -> Bool {
      let path: String = event.settings.asRoute["path"].text ?? ""
      let parts: ArraySlice<Substring> = path.split(separator: "/").prefix(Limits.pathDepth)
      for index in parts.indices where parts[index].hasPrefix("{") {
        guard variables[parts[..<index], default: parts[index]] == parts[index] else { return false }
        variables[parts[..<index]] = parts[index]
      }
      return !path.contains(" ")
    }
    for event in others { _ = claimPath(of: event) }
    return own.filter { event in
      let isUsable: Bool = claimPath(of: event)
      if !isUsable { omit(event, "this `path` has a space, or names a variable differently from another route") }
      return isUsable
    }
  }

  private func omit(_ event: ServerlessService.Event, _ message: String) {
    let missing: [String] = event.settings.unresolved
    let doubts: [String] = event.doubts + missing + (event.settings.isMap ? service.keys.check(event.settings, as: Self.eventKeys) : [])
    service.omitRoutes(
      because: missing.isEmpty ? [service.expansion.mistake(at: event.settings.origin, message)] : missing,
      mayBeProtected: !doubts.isEmpty || service.keys.holdsProtection(event.settings))
  }

  /// - Returns: its logical id.
  private func add(_ key: String, _ machine: Node) -> String {
    let id: String = ServerlessNames.normalized(machine["id"].or(machine["name"]).knownText ?? key + "StepFunctionsStateMachine")
    guard !machine["definition"].isNull else {
      service.reject(machine, "the state machine \(Shown.text(key)) must be a map with a `definition`")
      return id
    }
    guard service.unusedID(id) == id else {
      service.reject(machine, "the logical id \(Shown.text(id)) is taken; give the state machine \(Shown.text(key)) its own `id` or `name`")
      return id
    }
    let properties: Node = [
      "StateMachineName": machine["name"], "StateMachineType": machine["type"], "DefinitionString": text(of: machine["definition"]),
      "RoleArn": machine["role"].or(["Fn::Sub": "arn:${AWS::Partition}:iam::${AWS::AccountId}:role/states"]),
    ]
    service.add(id, "StepFunctions::StateMachine", at: machine, properties)
    return id
  }

  private func routes(of key: String, _ machine: Node, id: String, doubts: [String]) -> [ServerlessService.Event] {
    var shared: [String] = doubts + service.keys.check(machine, as: ServerlessStateMachines.machineKeys)
    if machine["definition"]["States"].isMap { shared += service.keys.check(machine["definition"], as: Self.definitionKeys) }
    // `events` itself may be misplaced.
    service.omitRoutes(because: shared)
    return service.notingOmissions { service.events(of: key, in: machine["events"], shared: shared) }.compactMap { event in
      guard event.type == "http" else {
        let reason: String = "the `\(Shown.text(event.type))` event of the state machine \(Shown.text(key)) is not supported"
        if event.type == "httpApi" {
          omit(event, reason + "; write `http`")
        } else {
          service.expansion.reportUnsupported("\(id).\(event.type)", at: event.settings.origin, reason)
        }
        return nil
      }
      guard case let path = event.settings.asRoute["path"], path.text != nil, path.unresolved.isEmpty else {
        omit(event, "an `http` event needs a `method` and a `path`; indent them below it")
        return nil
      }
      var own: [String] = service.keys.check(event.settings["response"], as: Section("headers template"))
      let action: Node = event.settings["action"]
      if !action.isNull, action.unresolved.isEmpty, action.text?.first?.isUppercase != true {
        own.append(service.expansion.mistake(at: action.origin, "`action` must be a name such as StartExecution or DescribeExecution"))
      }
      if case let timeout = event.settings["timeoutInMillis"], !timeout.isNull, timeout.integer == nil, Evaluator.call(in: timeout) == nil {
        service.reject(timeout, "`timeoutInMillis` must be a whole number")
      }
      return ServerlessService.Event(function: key, type: "http", settings: event.settings, doubts: event.doubts + own, stateMachine: id)
    }
  }

  /// The definition as JSON text, since evaluating it as a map would drop `ResultPath: null`.
  private func text(of definition: Node) -> Node {
    guard definition.isMap else { return definition }
    let functionIDs: Set<String> = Set(service.functions.entries.map { ServerlessSummary.logicalID(ofFunction: $0.name) })
    var variables: [Node.Member] = []
    var hasPseudoParameters: Bool = false
    func replacingCalls(in node: Node) -> Node {
      // A string with `#{...}` has become an `Fn::Sub` of the same origin. It stays in the text, so that its quotes are escaped.
      if node["Fn::Sub"].knownText != nil, node["Fn::Sub"].origin === node.origin {
        hasPseudoParameters = true
        return node["Fn::Sub"]
      }
      if let text = node.knownText, text.includes("#{") {
        hasPseudoParameters = true
        return Node(text.replacingSpans("#{", "}") { "${\($0)}" }, at: node.origin)
      }
      guard Evaluator.call(in: node) != nil || !node.ownDoubts.isEmpty else { return node.mapChildren { replacingCalls(in: $1) } }
      let name: String = "value\(variables.count)"
      // The plug-in turns a `Ref` to a function into its ARN.
      let call: Node = withLogicalIDs(node)
      variables.append((name, functionIDs.contains(call["Ref"].text ?? "") ? ["Fn::GetAtt": [call["Ref"], "Arn"]] : call))
      return Node("${\(name)}")
    }
    let text: Node = Node(replacingCalls(in: definition).json.text(), at: definition.origin)
    if !variables.isEmpty || hasPseudoParameters { return Node(members: [("Fn::Sub", [text, Node(members: variables)])], at: text.origin) }
    if text.string?.includes("${AWS::") == true {
      service.expansion.warn(at: text.origin, "`${AWS::...}` is not replaced in this definition, nor at AWS; write `#{AWS::...}`")
    }
    return text
  }

  /// In a definition, `Ref` and `Fn::GetAtt` may name a function by its key.
  private func withLogicalIDs(_ node: Node) -> Node {
    node.mapChildren { name, value in
      let parts: [String] = value.items.compactMap(\.text).flatMap { $0.parts(separatedBy: ".") }
      guard name == "Ref" || name == "Fn::GetAtt", let key = parts.first else { return withLogicalIDs(value) }
      guard service.functions[key] != nil else {
        // The logical ids that the framework generates start with a capital letter.
        let isDeclared: Bool = service.root["resources"].items.contains { !$0["Resources"][key].or($0["Parameters"][key]).isNull }
        if key.first?.isLowercase == true, !isDeclared, service.expansion[given: parts.joined(separator: ".")] == nil {
          return service.arn(ofFunction: key, at: value)
        }
        return withLogicalIDs(value)
      }
      return Node(([ServerlessSummary.logicalID(ofFunction: key)] + parts.dropFirst()).joined(separator: "."), at: value.origin)
    }
  }
}
