// Expands the SAM events with which a service at AWS calls a function directly. The companion stack then gets a copy of the function.
import APIModel
import Runtime

public enum SAMServiceEvents {
  public static let types: Set<String> = ["Cognito", "IoTRule"]

  static func add(to stack: Stack) {
    // Under `tidegate dev`, the local pool calls the function itself.
    for event in stack.expansion.inputs.takesInventory ? TriggerTargets(stack: stack).events("Cognito") : [] {
      stack.expansion.besideRoutes(if: true) { addTrigger(event) }
    }
    guard stack.expansion.inputs.copiesFunctions else { return }
    for event in TriggerTargets(stack: stack).events("Cognito", "IoTRule") where !stack.expansion.inputs.boundIDs.contains(event.id) {
      if event.type == "Cognito" { addTrigger(event) } else { addRule(event) }
    }
  }

  /// For the warning about a skipped event, which `tidegate dev` drops once it has created the event's pool.
  static func topic(ofEvent name: String, of function: Resource) -> TemplateFinding.Topic? {
    let pool: String? = function.properties["Events"][name]["Properties"]["UserPool"]["Ref"].text
    return function.expansion.inputs.isUploaded ? nil : pool.map { .unusedResources([function.template.prefix + $0]) }
  }

  private static func addTrigger(_ event: TriggerTargets.Event) {
    let function: Resource = event.function
    let triggers: [String] = event.properties["Trigger"].items.compactMap(\.text)
    guard let pool = function.template.resources[event.written["UserPool"]["Ref"].text ?? ""], pool.type == "AWS::Cognito::UserPool",
      !pool.isBound, !triggers.isEmpty
    else {
      return function.fail(at: event.properties, "a Cognito event needs a Trigger, and a Ref to a UserPool that its template creates")
    }
    var configuration: Node = pool.opened(pool.properties["LambdaConfig"])
    for trigger in triggers {
      if !configuration[trigger].isNull {
        pool.fail(at: event.properties, "it has the trigger \(Shown.text(trigger)) twice; remove one event")
      }
      configuration[trigger] = .arn(of: function.localID)
    }
    pool.rewrite(["LambdaConfig": configuration])
    if function.expansion.inputs.copiesFunctions { permit("cognito-idp", source: pool.localID, event) }
  }

  private static func addRule(_ event: TriggerTargets.Event) {
    let action: Node = ["Lambda": ["FunctionArn": .arn(of: event.function.localID)]]
    let payload: Node = [
      "Sql": event.written["Sql"], "AwsIotSqlVersion": event.written["AwsIotSqlVersion"], "RuleDisabled": Node(flag: false),
      "Actions": [action],
    ]
    add(event.localID, "AWS::IoT::TopicRule", ["TopicRulePayload": payload], event)
    permit("iot", source: event.localID, event)
  }

  private static func permit(_ service: String, source: String, _ event: TriggerTargets.Event) {
    let properties: Node = [
      "Action": "lambda:InvokeFunction", "FunctionName": .arn(of: event.function.localID), "Principal": Node(service + ".amazonaws.com"),
      "SourceArn": .arn(of: source),
    ]
    add(event.localID + "Permission", "AWS::Lambda::Permission", properties, event)
  }

  private static func add(_ id: String, _ type: String, _ properties: Node, _ event: TriggerTargets.Event) {
    SAMRoles(owner: event.function).add(String(id.dropFirst(event.function.localID.count)), type, properties)
  }
}
