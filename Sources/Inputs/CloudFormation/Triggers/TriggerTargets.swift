// What the readers of triggers share: SAM's events, the functions that triggers name, and the decision whether a trigger starts.
import APIModel
import Runtime

struct TriggerTargets {
  /// A function's name, with a version or an alias.
  struct Target {
    let function: String
    let qualifier: String?
  }

  /// An entry of a SAM function's `Events`.
  struct Event {
    /// The logical id that SAM gives the event's resource.
    let id: String
    let type: String
    let function: Resource
    let target: Target
    /// Evaluated, with the doubts of the function and of the event.
    let properties: Node
  }

  /// The types of SAM events that have a reader. Others are reported as skipped.
  static let eventTypes: Set<String> = [
    "SQS", "DynamoDB", "Kinesis", "S3", "SNS", "EventBridgeRule", "CloudWatchEvent", "Schedule", "ScheduleV2",
  ]

  let stack: Stack

  var expansion: Expansion { stack.expansion }

  /// Those that are or may be created. Unlike `Stack.take`, this does not count them as used.
  func resources(_ type: String) -> [Resource] { stack.allResources.filter { $0.type == type && !$0.existence.isFalse } }

  func events(_ types: String...) -> [Event] {
    resources("AWS::Serverless::Function").flatMap { function in
      function["Events"].members.compactMap { name, entry in
        guard let type = entry["Type"].text, types.contains(type) else { return nil }
        var properties: Node = entry["Properties"]
        properties.doubts += function.existence.doubts + entry.doubts
        properties.origin = properties.origin ?? entry.origin
        let target: Target = Target(function: function.functionName, qualifier: function["AutoPublishAlias"].knownText)
        return Event(id: function.id + name, type: type, function: function, target: target, properties: properties)
      }
    }
  }

  /// - Parameter reference: a function's name or ARN. Nil for anything else, and for a function of another account.
  func target(_ reference: Node) -> Target? {
    guard var parts = reference.knownText?.parts(separatedBy: ":") else { return nil }
    if parts.count >= 7, parts[2] == "lambda", parts[4] == expansion.account { parts.removeFirst(6) }
    return parts.count > 2 ? nil : Target(function: parts[0], qualifier: parts.count == 2 ? parts[1] : nil)
  }

  /// Whether the user wants the trigger to run here. If not, it is reported as skipped, and its mistakes must not refuse the stack.
  func starts(_ id: String, at origin: Origin?) -> Bool {
    let inputs: TemplateInputs = expansion.inputs
    if inputs.boundIDs.contains(id) { return false }
    let isIgnored: Bool = expansion[given: id] == "ignore"
    if !isIgnored, inputs.startsTriggers || inputs.isUploaded { return true }
    if !isIgnored { expansion.withholdsTriggers = true }
    let reason: String = isIgnored ? ", as `values` says" : "; to start it, add `triggers: true` to the stack's entry"
    expansion.warn(at: origin, "the trigger \(Shown.text(id)) is skipped\(reason)")
    return false
  }

  /// Reports what the settings lack.
  func isResolved(_ settings: Node) -> Bool {
    expansion.demand(settings.unresolved)
    return settings.unresolved.isEmpty
  }

  /// Refuses the stack. Under `tidegate dev`, only the trigger is left out.
  func refuse(_ id: String, at origin: Origin?, _ reason: String) {
    let message: String = "the trigger \(Shown.text(id)) cannot start: \(reason.hasSuffix(".") ? String(reason.dropLast()) : reason)"
    if expansion.inputs.isUploaded { return expansion.report(.error, at: origin, message) }
    expansion.reportUnsupported(id, at: origin, message)
  }

  func trigger(_ id: String, _ target: Target, isEnabled: Bool = true, _ kind: FunctionTrigger.Kind) -> FunctionTrigger {
    // The functions of a file have no versions.
    let qualifier: String? = expansion.inputs.isUploaded ? target.qualifier : nil
    var trigger: FunctionTrigger = FunctionTrigger(
      name: id, scope: expansion.inputs.triggerScope, function: target.function, qualifier: qualifier, kind: kind)
    trigger.isEnabled = isEnabled
    return trigger
  }
}

extension TemplateInputs {
  /// A stack that is deleted and created again has another id, so its triggers do not continue at old checkpoints.
  var triggerScope: String { isUploaded ? values["AWS::StackId"] ?? stackName : "stack:" + stackName }
}
