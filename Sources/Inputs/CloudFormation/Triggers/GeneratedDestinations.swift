// The queue or topic that SAM generates for a destination of `EventInvokeConfig` that has a `Type` but no `Destination`.

struct GeneratedDestinations {
  private static let outcomes: [String] = ["OnFailure", "OnSuccess"]

  let function: Resource

  /// They become ordinary resources. An uploaded template gets none without a companion stack, because it could not be deployed then.
  static func add(to stack: Stack) {
    guard !stack.expansion.inputs.isUploaded || stack.expansion.inputs.hasCompanion else { return }
    for function in TriggerTargets(stack: stack).resources("AWS::Serverless::Function") {
      for id in outcomes.compactMap(GeneratedDestinations(function: function).logicalID) where function.template.resources[id] == nil {
        var entry: Node = ["Type": Node(id.hasSuffix("Queue") ? "AWS::SQS::Queue" : "AWS::SNS::Topic")]
        for name in ["Condition", "DeletionPolicy", "UpdateReplacePolicy"] { entry[name] = function.written[name] }
        entry.origin = function.origin
        function.template.add(id, entry)?.isUsed = true
      }
    }
  }

  /// Nil if SAM generates nothing for this outcome.
  func arn(_ outcome: String, at origin: Origin?) -> Node? {
    logicalID(outcome).map { function.template.reference($0, attribute: $0.hasSuffix("Queue") ? "Arn" : nil, at: origin) }
  }

  /// The value of `Ref: Function.DestinationQueue` or `Function.DestinationTopic`.
  func reference(kind: String, at origin: Origin?) -> Node? {
    let id: String? = GeneratedDestinations.outcomes.compactMap(logicalID).first { $0.hasSuffix(kind) }
    return id.map { function.template.reference($0, attribute: nil, at: origin) }
  }

  private func logicalID(_ outcome: String) -> String? {
    let entry: Node = ["EventInvokeConfig", "DestinationConfig", outcome].reduce(function.properties) { function.opened($0[$1]) }
    guard let kind = ["SQS": "Queue", "SNS": "Topic"][entry["Type"].text ?? ""], function.opened(entry["Destination"]).isNull else {
      return nil
    }
    return function.localID + "EventInvokeConfig" + outcome + kind
  }
}
