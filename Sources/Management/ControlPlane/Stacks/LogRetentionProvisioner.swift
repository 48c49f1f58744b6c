// Carries out the CDK's `Custom::LogRetention`. The function that does so at AWS is not installed.
import CloudFormation
import Runtime

struct LogRetentionProvisioner: ResourceProvisioner {
  private static let type: String = "Custom::LogRetention"

  let operation: StackOperation

  static func provides(_ type: String, properties: JSONValue, _ context: StackContext) -> Bool {
    type == LogRetentionProvisioner.type && LogGroupInput(json: properties).hasName && context.environment.dispatcher.service(.logs) != nil
  }

  static func values(of entry: StackOutline.Entry, _ context: StackContext) -> [String: String] {
    let name: String = LogGroupInput(json: entry.properties).name ?? ""
    return [entry.logicalID: name, entry.logicalID + ".LogGroupName": name]
  }

  /// The CDK gives that function the same id in every stack.
  static func replaces(_ entry: StackOutline.Entry) -> Bool {
    entry.type == "AWS::Lambda::Function" && entry.logicalID.contains("LogRetentionaae0aa3c5b4d4f87b02d85b201efdd8a")
  }

  /// Runs last, because a shorter retention deletes events, which no rollback restores.
  func apply(_ plan: StackPlan, in phase: StackPhase) throws {
    for resource in plan.resources(ofType: LogRetentionProvisioner.type) where phase == .afterStages {
      operation.current = resource
      let (client, owned): (StackClient, OwnedResource) = (operation.client, OwnedResource(.logGroup, resource.physicalID))
      let name: JSONValue = ["logGroupName": .string(resource.physicalID)]
      do { try client.logs("CreateLogGroup", name) } catch let error as ControlError where error.code.contains("AlreadyExists") {}
      try LogGroupProvisioner(operation: operation).updateRetention(of: resource, plan)
      if LogGroupInput(json: resource.properties).removalPolicy == "destroy" {
        try operation.own(owned)
      } else if !plan.resources(ofType: "AWS::Logs::LogGroup").contains(where: { $0.physicalID == resource.physicalID }) {
        operation.stack.remove(owned)
      }
      operation.warnOfIdleProperties(of: resource)
    }
  }
}

private struct LogGroupInput {
  let hasName: Bool
  let name: String?
  let removalPolicy: String?

  init(json: JSONValue) {
    hasName = json["LogGroupName"] != nil
    name = json[text: "LogGroupName"]
    removalPolicy = json[text: "RemovalPolicy"]
  }
}
