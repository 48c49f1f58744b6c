// Adds the roles and policies that SAM generates, as ordinary resources that a companion stack can create.
import APIModel
import Runtime

struct SAMRoles {
  /// As in SAM's SQSPollerPolicy. IAM has no separate actions for batches, but MiniStack does.
  private static let queueActions: [String] = [
    "ReceiveMessage", "DeleteMessage", "DeleteMessageBatch", "ChangeMessageVisibility", "ChangeMessageVisibilityBatch",
    "GetQueueAttributes",
  ]
  .map { "sqs:" + $0 }
  private static let streamActions: [String] = ["DescribeStream", "GetRecords", "GetShardIterator"]
  /// By an event's type.
  private static let pollingActions: [String: [String]] = [
    "SQS": queueActions, "DynamoDB": streamActions.map { "dynamodb:" + $0 },
    "Kinesis": (streamActions + ["DescribeStreamSummary", "ListShards"]).map { "kinesis:" + $0 },
  ]
  /// On any one destination, only the action of its service has an effect.
  private static let sendingActions: [String] = ["sqs:SendMessage", "sns:Publish", "events:PutEvents", "lambda:InvokeFunction"]

  let owner: Resource

  static func add(to stack: Stack) {
    for resource in stack.allResources where !resource.existence.isFalse && !resource.isBound {
      guard stack.expansion.inputs.companionRoles != nil else {
        if resource.type == CompanionStateMachine.samType { SAMStateMachineEvents(machine: resource).add() }
        continue
      }
      let roles: SAMRoles = SAMRoles(owner: resource)
      if roles.needsRole { roles.addExecutionRole() }
      if resource.isFunction { roles.addTriggerPolicy(queues: stack.triggerQueues[resource.functionName] ?? []) }
      if resource.type == CompanionStateMachine.samType {
        roles.addEventRoles()
        SAMStateMachineEvents(machine: resource).add()
      }
      SAMConnectors(owner: resource).addPolicies()
    }
  }

  /// The ARN of the role that the owner runs as.
  var role: Node {
    owner["Role"].or(owner["RoleArn"]).or(
      needsRole ? owner.template.reference(owner.localID + "Role", attribute: "Arn", at: owner.origin) : .null)
  }

  private var needsRole: Bool { ["AWS::Serverless::Function", CompanionStateMachine.samType].contains(owner.type) && owner["Role"].isNull }

  func addPolicy(_ suffix: String, _ statements: [Node], to role: Node) {
    guard !statements.isEmpty else { return }
    add(suffix, "AWS::IAM::Policy", ["PolicyName": Node(suffix), "PolicyDocument": SAMPolicies.document(statements), "Roles": [role]])
  }

  private func addExecutionRole() {
    let policies: SAMPolicies = SAMPolicies(owner: owner)
    let entries: [Node] = owner["Policies"].items
    owner.expansion.demand(owner["Policies"].allDoubts)
    // Documents stay apart, because a `Sid` must be unique within one.
    addRole(
      "Role", trust: owner["AssumeRolePolicyDocument"].or(SAMRoles.trust(owner.isFunction ? "lambda" : "states")),
      documents: entries.filter(\.isMap).map { policies.statements(of: $0) },
      managed: entries.compactMap(\.string).map(policies.managedARN))
  }

  private func addEventRoles() {
    for (name, event) in owner["Events"].members where event["Type"].text == "Api" {
      let start: Node = SAMPolicies.allow(["states:StartExecution"], on: ["Ref": Node(owner.localID)])
      addRole(name + "Role", trust: SAMRoles.trust("apigateway"), documents: [[start]], managed: [])
    }
  }

  /// The node polls and sends as the function's role. In the role itself, these statements could form a cycle with a key's policy.
  private func addTriggerPolicy(queues: [Node]) {
    var statements: [Node] = queues.map { SAMPolicies.allow(SAMRoles.queueActions, on: $0) }
    if needsRole {
      var destinations: [Node] = ["OnSuccess", "OnFailure"].map {
        GeneratedDestinations(function: owner).arn($0, at: nil) ?? owner["EventInvokeConfig"]["DestinationConfig"][$0]["Destination"]
      }
      destinations.append(owner["DeadLetterQueue"]["TargetArn"])
      for (_, event) in owner["Events"].members {
        let settings: Node = event["Properties"]
        destinations += [settings["DestinationConfig"]["OnFailure"]["Destination"], settings["DeadLetterConfig"]["Arn"]]
        guard let actions = SAMRoles.pollingActions[event["Type"].text ?? ""] else { continue }
        statements.append(SAMPolicies.allow(actions, on: settings["Queue"].or(settings["Stream"])))
      }
      statements += destinations.filter { !$0.isNull }.map { SAMPolicies.allow(SAMRoles.sendingActions, on: $0) }
    }
    addPolicy("TriggerAccess", statements, to: role)
  }

  static func trust(_ service: String) -> Node {
    SAMPolicies.document([["Effect": "Allow", "Principal": ["Service": Node(service + ".amazonaws.com")], "Action": "sts:AssumeRole"]])
  }

  func addRole(_ suffix: String, trust: Node, documents: [[Node]], managed: [String]) {
    let inline: [Node] = documents.filter { !$0.isEmpty }.enumerated().map { (index: Int, statements: [Node]) -> Node in
      ["PolicyName": Node("Policy\(index)"), "PolicyDocument": SAMPolicies.document(statements)]
    }
    let arns: Node = Node(managed.distinct.map { Node($0) })
    add(suffix, "AWS::IAM::Role", ["AssumeRolePolicyDocument": trust, "Policies": Node(inline), "ManagedPolicyArns": arns])
  }

  func add(_ suffix: String, _ type: String, _ properties: Node) {
    let id: String = owner.localID + suffix
    guard owner.template.resources[id] == nil else { return owner.fail("it needs the logical id \(Shown.text(id)), which is taken") }
    var entry: Node = ["Type": Node(type), "Properties": properties]
    for name in ["Condition", "DeletionPolicy"] { entry[name] = owner.written[name] }
    entry.origin = owner.origin
    owner.template.add(id, entry)?.isUsed = true
  }
}
