// Expands the schedules and rules among a state machine's events into resources for the companion stack, or for the local server.
import Runtime

struct SAMStateMachineEvents {
  /// By an event's type.
  private static let requiredProperties: [String: String] = [
    "Schedule": "Schedule", "ScheduleV2": "ScheduleExpression", "EventBridgeRule": "Pattern", "CloudWatchEvent": "Pattern",
  ]
  private static let targetProperties: Set<String> = ["Input", "InputPath", "InputTransformer", "RetryPolicy"]
  private static let scheduleProperties: Set<String> = [
    "Name", "GroupName", "Description", "State", "ScheduleExpression", "ScheduleExpressionTimezone", "StartDate", "EndDate", "KmsKeyArn",
  ]

  let machine: Resource

  private var isLocal: Bool { machine.expansion.inputs.companionRoles == nil }

  static func canExpand(_ type: String, of resource: Resource) -> Bool {
    requiredProperties[type] != nil && !resource.isFunction && !resource.isBound
  }

  static func expands(_ type: String, of resource: Resource) -> Bool {
    let inputs: TemplateInputs = resource.expansion.inputs
    let isLocalRule: Bool = inputs.takesInventory && requiredProperties[type] == "Pattern"
    return canExpand(type, of: resource) && (inputs.companionRoles != nil || isLocalRule)
  }

  /// Lets `dev` omit the warning about a skipped event once it has created that rule.
  static func topic(ofEvent name: String, of resource: Resource) -> TemplateFinding.Topic? {
    let type: String = resource.properties["Events"][name]["Type"].text ?? ""
    let isRule: Bool = canExpand(type, of: resource) && requiredProperties[type] == "Pattern"
    return isRule && !resource.expansion.inputs.isUploaded ? .unusedResources([resource.id + name]) : nil
  }

  func add() {
    for (name, event) in machine["Events"].members {
      guard let type = event["Type"].text, SAMStateMachineEvents.expands(type, of: machine) else { continue }
      let given: Node = event["Properties"]
      if isLocal {
        // A mistake in an event must not stop the rest of the template. The warning about the skipped event names it.
        guard localProblem(ofRule: name) == nil else { continue }
      } else {
        machine.expansion.demand(event.allDoubts)
        check(name, event, type: type)
      }
      let target: Node = target(of: name, given, service: type == "ScheduleV2" ? "scheduler" : "events")
      if type == "ScheduleV2" { addSchedule(name, given, target: target) } else { addRule(name, given, target: target) }
    }
  }

  /// The step that lets `dev` create this event's rule. Nil if it can, and for any other kind of event.
  func localProblem(ofRule name: String) -> String? {
    guard SAMStateMachineEvents.topic(ofEvent: name, of: machine) != nil else { return nil }
    let given: Node = machine["Events"][name]["Properties"]
    if given["Pattern"].members.isEmpty { return "give it a Pattern, as a map" }
    if given["State"].knownText?.contains(where: \.isLowercase) == true { return "State must be ENABLED or DISABLED" }
    if given["Enabled"].or("true").flag == nil { return "Enabled must be true or false" }
    if !given["Input"].isNull, !given["InputPath"].isNull { return "remove either Input or InputPath" }
    if given["Input"].isMap, Evaluator.call(in: given["Input"]) == nil { return "write Input as a string that holds JSON" }
    return machine.template.resources[machine.localID + name] == nil ? nil : "rename it, because the logical id of its rule is taken"
  }

  private func check(_ name: String, _ event: Node, type: String) {
    let given: Node = event["Properties"]
    if let required = SAMStateMachineEvents.requiredProperties[type], given[required].isNull {
      machine.fail(at: event, "the event \(Shown.text(name)) has no \(required); add it")
    }
    if given["Enabled"].or("true").flag == nil { machine.fail(at: given["Enabled"], "Enabled must be true or false") }
  }

  /// Adds a role for the event, unless it names one.
  private func target(of name: String, _ given: Node, service: String) -> Node {
    var target: Node = Node(members: given.members.filter { SAMStateMachineEvents.targetProperties.contains($0.name) })
    target["Arn"] = ["Ref": Node(machine.localID)]
    // The local server checks no roles.
    guard !isLocal else { return target }
    target["RoleArn"] = given["RoleArn"].or(.arn(of: machine.localID + name + "Role"))
    var statements: [Node] = [SAMPolicies.allow(["states:StartExecution"], on: target["Arn"])]
    if case let queue = given["DeadLetterConfig"]["Arn"], !queue.isNull {
      target["DeadLetterConfig"] = ["Arn": queue]
      statements.append(SAMPolicies.allow(["sqs:SendMessage"], on: queue))
    } else if !given["DeadLetterConfig"].isNull {
      machine.warn(at: given["DeadLetterConfig"], "no dead-letter queue is generated for \(Shown.text(name)); give the Arn of one")
    }
    if given["RoleArn"].isNull {
      SAMRoles(owner: machine).addRole(name + "Role", trust: SAMRoles.trust(service), documents: [statements], managed: [])
    }
    return target
  }

  private func addSchedule(_ name: String, _ given: Node, target: Node) {
    var schedule: Node = Node(members: given.members.filter { SAMStateMachineEvents.scheduleProperties.contains($0.name) })
    schedule["FlexibleTimeWindow"] = given["FlexibleTimeWindow"].or(["Mode": "OFF"])
    schedule["Target"] = target
    SAMRoles(owner: machine).add(name, "AWS::Scheduler::Schedule", schedule)
  }

  private func addRule(_ name: String, _ given: Node, target: Node) {
    var target: Node = target
    target["Id"] = given["Target"]["Id"].or("StateMachine")
    let rule: Node = [
      "Name": given["Name"].or(given["RuleName"]), "Description": given["Description"], "EventBusName": given["EventBusName"],
      "ScheduleExpression": given["Schedule"], "EventPattern": given["Pattern"], "Targets": [target],
      "State": given["Enabled"].flag == false ? "DISABLED" : given["State"],
    ]
    SAMRoles(owner: machine).add(name, "AWS::Events::Rule", rule)
  }
}
