// Selects the resources that hold or carry an application's data, and puts them into the form that a local server accepts.
import APIModel
import CloudFormation
import Foundation
import Runtime

struct DataResource: Equatable {
  /// By type: what people call it, and the property that names it. The server names those without one.
  private static let kinds: [String: (label: String, nameProperty: String?)] = [
    "DynamoDB::Table": ("table", "TableName"), "S3::Bucket": ("bucket", "BucketName"), "SQS::Queue": ("queue", "QueueName"),
    "SNS::Topic": ("topic", "TopicName"), "SNS::Subscription": ("subscription", nil), "SQS::QueuePolicy": ("queue policy", nil),
    "SNS::TopicPolicy": ("topic policy", nil), "S3::BucketPolicy": ("bucket policy", nil), "Kinesis::Stream": ("stream", "Name"),
    "Events::EventBus": ("event bus", "Name"), "Events::Rule": ("rule", nil), "SSM::Parameter": ("parameter", "Name"),
    "SecretsManager::Secret": ("secret", "Name"), "KMS::Key": ("key", nil), "KMS::Alias": ("key alias", nil),
    "StepFunctions::StateMachine": ("state machine", "StateMachineName"), "Cognito::UserPool": ("user pool", nil),
    "Cognito::UserPoolClient": ("pool client", nil), "Cognito::UserPoolGroup": ("pool group", nil),
    "Cognito::UserPoolDomain": ("pool domain", nil), "Cognito::UserPoolResourceServer": ("resource server", nil),
    "Cognito::IdentityPool": ("identity pool", nil), "AppConfig::Application": ("AppConfig", nil),
    "AppConfig::Environment": ("AppConfig", nil), "AppConfig::ConfigurationProfile": ("AppConfig", nil),
    "AppConfig::HostedConfigurationVersion": ("AppConfig", nil), "AppConfig::DeploymentStrategy": ("AppConfig", nil),
    "AppConfig::Deployment": ("AppConfig", nil),
  ]
  private static let equivalents: [String: String] = [
    "Serverless::SimpleTable": "DynamoDB::Table", "DynamoDB::GlobalTable": "DynamoDB::Table",
    "Serverless::StateMachine": "StepFunctions::StateMachine",
  ]
  /// Properties for operating a resource at AWS. They often refer to resources that do not exist here.
  private static let operational: Set<String> = [
    "Tags", "UserPoolTags", "Replicas", "ReplicaRegions", "ReplicationConfiguration", "LoggingConfiguration", "Logging", "Tracing",
    "Policies", "Events", "Role", "DefinitionUri", "WriteProvisionedThroughputSettings", "EmailConfiguration", "CustomDomainConfig",
  ]

  let logicalID: String
  /// Without `AWS::`.
  let type: String
  let label: String
  private(set) var name: String?
  /// Whether the template sends its events to a function or to an address, which is left out.
  private(set) var dropsTargets: Bool = false
  private var properties: JSONValue
  private let stack: String
  private let doubts: [String]

  /// Nil for any other resource.
  /// - Parameter givenName: the user's value for its `Ref`.
  init?(_ entry: StackInventory.Entry, stack: String, givenName: String? = nil) {
    let written: String = String(entry.type.trimmingPrefix("AWS::"))
    type = DataResource.equivalents[written] ?? written
    guard let kind = DataResource.kinds[type] else { return nil }
    (logicalID, label, self.stack, doubts) = (entry.logicalID, kind.label, stack, entry.doubts)
    properties = .object((entry.properties.objectValue ?? []).filter { !DataResource.operational.contains($0.name) && $0.value != "" })
    guard adapt(written) else { return nil }
    guard let property = kind.nameProperty else { return }
    let given: String? = givenName.map { $0.contains(":") ? String($0.split { "/:".contains($0) }.last ?? "") : $0 }
    name = given ?? properties[property]?.stringValue ?? generatedName
    properties = properties.setting(property, name.map(JSONValue.string))
  }

  /// The names that must have values before it can be created.
  var unresolved: [String] { doubts + MissingValue.names(in: properties.text()) }
  /// Whether it only connects or protects other resources.
  var isAttachment: Bool { type.hasSuffix("Policy") || type == "SNS::Subscription" }

  /// The argument of `apply` in the server's program. A named resource keeps its data when its logical id changes.
  var request: JSONValue {
    let identity: UInt64 = StableHash.hash(type + " " + (name ?? "\(stack) \(logicalID)"))
    return [
      "stack": .string("tidegate-" + String(identity, radix: 36)), "type": .string("AWS::" + type), "properties": properties,
      "name": name.map(JSONValue.string) ?? .null,
    ]
  }

  private var generatedName: String {
    let full: String = "\(stack)-\(logicalID)".split { !$0.isASCII || !($0.isLetter || $0.isNumber) }.joined(separator: "-")
    var name: String = full.count <= 56 ? full : full.prefix(43) + String(StableHash.hash(full), radix: 36)
    // Parameter Store reserves names that begin with `aws` or `ssm`.
    if type == "SSM::Parameter" { name = "CFN-" + name }
    let fifo: JSONValue = properties["FifoQueue"] ?? properties["FifoTopic"] ?? .null
    return type == "S3::Bucket" ? name.lowercased() : fifo == true || fifo == "true" ? name + ".fifo" : name
  }

  /// - Returns: false if nothing of the resource is left to create.
  private mutating func adapt(_ written: String) -> Bool {
    switch written {
    case "Serverless::SimpleTable":
      let key: JSONValue = properties["PrimaryKey"]?["Name"] ?? "id"
      let kind: JSONValue = .string(String((properties["PrimaryKey"]?["Type"]?.stringValue ?? "String").prefix(1)))
      let table: JSONValue = [
        "KeySchema": [["AttributeName": key, "KeyType": "HASH"]], "AttributeDefinitions": [["AttributeName": key, "AttributeType": kind]],
        "BillingMode": "PAY_PER_REQUEST",
      ]
      properties = table.setting("TableName", properties["TableName"])
    case "DynamoDB::GlobalTable": properties = properties.setting("BillingMode", "PAY_PER_REQUEST")
    case "Serverless::StateMachine":
      properties = properties.setting("StateMachineName", properties["Name"]).setting("StateMachineType", properties["Type"])
        .setting("Name", .none).setting("Type", .none).setting("RoleArn", "arn:aws:iam::000000000000:role/states")
    case "S3::Bucket":
      let notifications: JSONValue? = properties["NotificationConfiguration"]
      dropsTargets = notifications?["LambdaConfigurations"] != .none
      properties = properties.setting("NotificationConfiguration", notifications?.setting("LambdaConfigurations", .none))
    case "SNS::Topic": keep("Subscription") { $0["Protocol"] == "sqs" }
    case "SNS::Subscription": return properties["Protocol"] == "sqs"
    case "Events::Rule":
      keep("Targets") { $0["Arn"]?.stringValue?.contains(":lambda:") == false }
      return properties["ScheduleExpression"] == .none && properties["Targets"]?.arrayValue?.isEmpty == false
    case _: break
    }
    return true
  }

  private mutating func keep(_ list: String, where isKept: (JSONValue) -> Bool) {
    guard let items = properties[list]?.arrayValue else { return }
    dropsTargets = !items.allSatisfy(isKept)
    properties = properties.setting(list, .array(items.filter(isKept)))
  }
}
