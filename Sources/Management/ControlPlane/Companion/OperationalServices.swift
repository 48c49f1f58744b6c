// The services that audit, back up, analyze or deliver an application. A stack deploys without them, unless the application uses them.
import APIModel
import CloudFormation
import Runtime

struct OperationalServices {
  private struct Service {
    /// The beginnings of its types.
    let types: [String]
    /// Its names in actions, ARNs and AWS's managed policies.
    let names: [String]
    /// What happens without it.
    let loss: String
  }

  private static let services: [Service] = [
    Service(types: ["CloudTrail::"], names: ["cloudtrail"], loss: "it writes no audit log"),
    Service(types: ["Backup::"], names: ["backup"], loss: "it makes no backups"),
    Service(types: ["Events::Archive"], names: [], loss: "it archives no events"),
    Service(types: ["Athena::", "Glue::", "QuickSight::"], names: ["athena", "glue", "quicksight"], loss: "it analyzes no data"),
    Service(
      types: ["CodeBuild::", "CodePipeline::", "CodeStarConnections::", "CodeConnections::"], names: ["codebuild", "codepipeline"],
      loss: "it builds and deploys nothing"),
    Service(
      types: ["Config::", "GuardDuty::", "SecurityHub::", "AccessAnalyzer::", "CE::", "Chatbot::"], names: ["guardduty", "securityhub"],
      loss: "it checks and reports nothing"),
  ]
  /// The beginnings of the types that only store such a service's output, grant it access or watch it.
  private static let passiveTypes: [String] = ["S3::", "KMS::", "SNS::TopicPolicy", "Logs::", "CloudWatch::"]

  /// Why each resource that the application does without matters, by logical id.
  private(set) var warnings: [String: String] = [:]

  init(_ outline: StackOutline) {
    guard outline.resources.contains(where: { OperationalServices.service(of: $0.type) != nil }) else { return }
    let application: String = outline.resources.filter(OperationalServices.mayUseServices).map { $0.properties.text() }.joined()
    let referenced: Set<String> = Set(MissingValue.names(in: application).flatMap { [$0] + CompanionResource.readings(of: $0).map(\.id) })
    let text: String = application.lowercased()
    for service in OperationalServices.services {
      let ids: [String] = outline.resources.filter { OperationalServices.service(of: $0.type)?.types == service.types }.map(\.logicalID)
      // A rule for "AWS API Call via CloudTrail" gets no events without a trail.
      let signs: [String] = service.names.flatMap { ["\($0):", "aws\($0)", "aws.\($0)", "amazon\($0)", "\($0)querypolicy", "via \($0)"] }
      guard !ids.isEmpty, referenced.isDisjoint(with: ids), !signs.contains(where: { text.contains($0) }) else { continue }
      for id in ids { warnings[id] = service.loss + "; to create it, add its type to `companion.types` and allow it for `companion.role`" }
    }
  }

  private static func service(of type: String) -> Service? { services.first { $0.types.contains { type.hasPrefix("AWS::" + $0) } } }

  private static func mayUseServices(_ entry: StackOutline.Entry) -> Bool {
    guard entry.type == "AWS::IAM::Role" else {
      return service(of: entry.type) == nil && !passiveTypes.contains { entry.type.hasPrefix("AWS::" + $0) }
    }
    let trust: String = entry.properties.picking(["AssumeRolePolicyDocument"]).text()
    return ["lambda.", "apigateway.", "states.", "firehose.", "cognito-identity."].contains { trust.contains($0) }
  }
}
