// Translates the section `stepFunctions`, which belongs to the plug-in serverless-step-functions.
import Runtime

struct ServerlessStateMachines {
  typealias Section = ServerlessKeys.Section
  static let eventKeys: Section = Section("method path authorizer private cors request response action iamRole timeoutInMillis")
  private static let machineKeys: Section = Section("id name type role definition events dependsOn tags inheritGlobalTags retain")

  let service: ServerlessService

  /// - Returns: the `http` events of the state machines.
  func add() -> [ServerlessService.Event] {
    let section: Node = service.section("stepFunctions", of: service.root)
    let doubts: [String] = service.keys.check(section, as: Section("stateMachines validate noOutput"))
    return service.section("stateMachines", of: section).members.flatMap { add($0.name, $0.value, doubts: doubts) }
  }

  private func add(_ key: String, _ machine: Node, doubts: [String]) -> [ServerlessService.Event] {
    guard !machine["definition"].isNull, !service.expansion.isRefused else {
      service.reject(machine, "the state machine \(Shown.text(key)) must be a map with a `definition`")
      return []
    }
    let id: String = ServerlessNames.normalized(machine["id"].or(machine["name"]).knownText ?? key + "StepFunctionsStateMachine")
    let properties: Node = [
      "StateMachineName": machine["name"], "StateMachineType": machine["type"], "DefinitionString": text(of: machine["definition"]),
      "RoleArn": machine["role"].or(["Fn::Sub": "arn:${AWS::Partition}:iam::${AWS::AccountId}:role/states"]),
    ]
    service.add(id, "StepFunctions::StateMachine", at: machine, properties)
    let shared: [String] = doubts + service.keys.check(machine, as: ServerlessStateMachines.machineKeys)
    return service.events(of: key, in: machine["events"], shared: shared).compactMap { event in
      guard event.type == "http" else {
        let reason: String = "the `\(Shown.text(event.type))` event of the state machine \(Shown.text(key)) is not supported"
        if event.type == "httpApi" {
          service.reject(event.settings, reason + "; write `http`")
        } else {
          service.expansion.reportUnsupported("\(id).\(event.type)", at: event.settings.origin, reason)
        }
        return nil
      }
      let own: [String] = service.keys.check(event.settings["response"], as: Section("headers template"))
      return ServerlessService.Event(function: key, type: "http", settings: event.settings, doubts: event.doubts + own, stateMachine: id)
    }
  }

  /// The definition as JSON text, since evaluating it as a map would drop `ResultPath: null`.
  private func text(of definition: Node) -> Node {
    guard definition.isMap else { return definition }
    var variables: [Node.Member] = []
    func replacingCalls(in node: Node) -> Node {
      guard Evaluator.call(in: node) != nil || !node.ownDoubts.isEmpty else { return node.mapChildren { replacingCalls(in: $1) } }
      let name: String = "value\(variables.count)"
      variables.append((name, withLogicalIDs(node)))
      return Node("${\(name)}")
    }
    let text: Node = Node(replacingCalls(in: definition).json.text(), at: definition.origin)
    return variables.isEmpty ? text : Node(members: [("Fn::Sub", [text, Node(members: variables)])], at: definition.origin)
  }

  /// In a definition, `Ref` and `Fn::GetAtt` may name a function by its key.
  private func withLogicalIDs(_ node: Node) -> Node {
    node.mapChildren { name, value in
      let parts: [String] = value.items.compactMap(\.text).flatMap { $0.parts(separatedBy: ".") }
      guard name == "Ref" || name == "Fn::GetAtt", let key = parts.first, service.functions[key] != nil else {
        return withLogicalIDs(value)
      }
      return Node(([ServerlessSummary.logicalID(ofFunction: key)] + parts.dropFirst()).joined(separator: "."), at: value.origin)
    }
  }
}
