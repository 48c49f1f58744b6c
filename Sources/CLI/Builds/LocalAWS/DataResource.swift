// Puts a data resource into the form that a local server accepts.
import APIModel
import CloudFormation
import Foundation
import Runtime

public struct DataResource: Equatable {
  /// Properties for operating a resource at AWS. They often refer to resources that do not exist here.
  private static let operational: Set<String> = [
    "Tags", "UserPoolTags", "Replicas", "ReplicaRegions", "ReplicationConfiguration", "LoggingConfiguration", "Logging", "Tracing",
    "Events", "Role", "DefinitionUri", "WriteProvisionedThroughputSettings", "EmailConfiguration", "CustomDomainConfig",
  ]

  /// The kinds that only `dev` creates. A cluster keeps schedule groups itself.
  private static let localKinds: [String: (label: String, nameProperty: String?)] = [
    "Scheduler::ScheduleGroup": ("schedule group", "Name"), "KinesisFirehose::DeliveryStream": ("delivery stream", "DeliveryStreamName"),
    "SES::Template": ("mail template", nil), "SES::ConfigurationSet": ("configuration set", nil),
  ]

  public let logicalID: String
  /// Without `AWS::`.
  let type: String
  public let label: String
  public let isAttachment: Bool
  public private(set) var name: String?
  /// Whether the template sends its events to a function or to an address, which is left out.
  private(set) var dropsTargets: Bool = false
  /// Whether a resource that has this name already is used as it is.
  public var keepsExisting: Bool = false
  /// As `StackInventory.mistakes`.
  public var mistakes: [String: String] = [:]
  private var properties: JSONValue
  private let stack: String
  private let doubts: [String]

  /// Nil for any other resource.
  /// - Parameter givenName: the user's value for its `Ref`.
  public init?(_ entry: StackInventory.Entry, stack: String, givenName: String? = nil) {
    let written: String = String(entry.type.trimmingPrefix("AWS::"))
    let kind: DataResourceKind? = DataResourceKind(entry.type)
    guard let naming = DataResource.localKinds[written] ?? kind.map({ (label: $0.label, nameProperty: $0.nameProperty) }) else {
      return nil
    }
    (type, isAttachment) = (kind?.type ?? written, kind?.isAttachment ?? false)
    (logicalID, label, self.stack, doubts) = (entry.logicalID, naming.label, stack, entry.doubts)
    properties = .object((entry.properties.objectValue ?? []).filter { !DataResource.operational.contains($0.name) && $0.value != "" })
    guard adapt(written) else { return nil }
    guard let property = naming.nameProperty else { return }
    let given: String? = givenName.map { $0.contains(":") ? String($0.split { "/:".contains($0) }.last ?? "") : $0 }
    name = given ?? properties[property]?.stringValue ?? generatedName
    properties = properties.setting(property, name.map(JSONValue.string))
  }

  /// The names that must have values before it can be created.
  var unresolved: [String] { doubts + MissingValue.names(in: properties.text()) }

  /// The local server creates such a table, but AWS does not.
  var hasInvalidTableName: Bool {
    guard type == "DynamoDB::Table", let name else { return false }
    return name.range(of: #"\A[A-Za-z0-9_.-]{3,255}\z"#, options: .regularExpression) == nil
  }

  var ruleCheck: RuleCheck? { type == "Events::Rule" ? RuleCheck(properties: properties) : nil }

  /// The attributes that every user of this pool has.
  public var requiredAttributes: [String] {
    let schema: [JSONValue] = type == "Cognito::UserPool" ? properties["Schema"]?.arrayValue ?? [] : []
    return schema.filter { $0["Required"] == true || $0["Required"] == "true" }.compactMap { $0["Name"]?.stringValue }
  }

  /// The argument of `apply` in the server's program. A named resource keeps its data when its logical id changes.
  var request: JSONValue {
    // A rule with another name is a new one, so that the old one is deleted.
    let ruleName: String = type == "Events::Rule" ? properties["Name"]?.text() ?? "" : ""
    let identity: UInt64 = StableHash.hash(type + " " + (name ?? "\(stack) \(logicalID)") + ruleName)
    return [
      "stack": .string("tidegate-" + String(identity, radix: 36)), "type": .string("AWS::" + type), "properties": properties,
      "name": name.map(JSONValue.string) ?? .null, "keep": .bool(keepsExisting),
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
      let table: JSONValue = DataResourceKind.table(fromSimple: JSONValue.null.setting("PrimaryKey", properties["PrimaryKey"]))
      properties = table.setting("TableName", properties["TableName"])
    case "DynamoDB::GlobalTable": properties = properties.setting("BillingMode", "PAY_PER_REQUEST")
    case "Serverless::StateMachine":
      properties = properties.setting("StateMachineName", properties["Name"]).setting("StateMachineType", properties["Type"])
        .setting("Policies", .none).setting("Name", .none).setting("Type", .none).setting(
          "RoleArn", "arn:aws:iam::000000000000:role/states")
    case "S3::Bucket":
      let notifications: JSONValue? = properties["NotificationConfiguration"]
      dropsTargets = notifications?["LambdaConfigurations"] != .none
      properties = properties.setting("NotificationConfiguration", notifications?.setting("LambdaConfigurations", .none))
    case "KinesisFirehose::DeliveryStream":
      return ["S3DestinationConfiguration", "ExtendedS3DestinationConfiguration"].contains { properties[$0] != .none }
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
