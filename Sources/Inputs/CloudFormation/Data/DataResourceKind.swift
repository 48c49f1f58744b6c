// Selects the resources that hold or carry an application's data. `tidegate dev` and companion stacks create these and no others.
import APIModel
import Runtime

public struct DataResourceKind: Sendable {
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

  static let writtenTypes: [String] = kinds.keys.sorted() + equivalents.keys.sorted()

  /// The plain type that the written one stands for, without `AWS::`.
  public let type: String
  public let label: String
  public let nameProperty: String?

  /// Nil for any other resource.
  public init?(_ written: String) {
    guard let short = written.after("AWS::") else { return nil }
    type = DataResourceKind.equivalents[short] ?? short
    guard let kind = DataResourceKind.kinds[type] else { return nil }
    (label, nameProperty) = kind
  }

  /// Whether it only connects or protects other resources.
  public var isAttachment: Bool { type.hasSuffix("Policy") || type == "SNS::Subscription" }
  /// Whether deleting it can lose something that the template cannot restore.
  public var holdsData: Bool { !isAttachment && type != "Events::Rule" }

  /// The properties of the table that SAM makes from a `SimpleTable`.
  public static func table(fromSimple properties: JSONValue) -> JSONValue {
    let key: JSONValue = properties["PrimaryKey"]?["Name"] ?? "id"
    let kind: JSONValue = .string(String((properties["PrimaryKey"]?["Type"]?.stringValue ?? "String").prefix(1)))
    let tags: [JSONValue]? = properties["Tags"]?.objectValue?.map { ["Key": .string($0.name), "Value": $0.value] }
    let (schema, attributes): (JSONValue, JSONValue) = (
      [["AttributeName": key, "KeyType": "HASH"]], [["AttributeName": key, "AttributeType": kind]]
    )
    let table: JSONValue = properties.setting("PrimaryKey", .none).setting("KeySchema", schema).setting("AttributeDefinitions", attributes)
      .setting("Tags", tags.map(JSONValue.array))
    return properties["ProvisionedThroughput"] == .none ? table.setting("BillingMode", "PAY_PER_REQUEST") : table
  }
}
