// A resource that exists at AWS, and the attributes that follow from its physical id.

public struct PhysicalResource: Sendable, Equatable {
  /// Where a stack is.
  public struct Location: Sendable, Equatable {
    public let partition: String
    public let region: String
    public let account: String

    public init(ofARN arn: String) {
      let parts: [String] = arn.parts(separatedBy: ":") + ["aws", "", "", ""]
      (partition, region, account) = (parts[1], parts[3], parts[4])
    }

    var suffix: String { partition == "aws-cn" ? "amazonaws.com.cn" : "amazonaws.com" }

    func arn(_ service: String, _ resource: String) -> String { "arn:\(partition):\(service):\(region):\(account):\(resource)" }
  }

  /// By type: the service in the ARN, and what precedes the physical id there.
  private static let arns: [String: (service: String, prefix: String)] = [
    "DynamoDB::Table": ("dynamodb", "table/"), "Kinesis::Stream": ("kinesis", "stream/"), "Events::EventBus": ("events", "event-bus/"),
    "KMS::Key": ("kms", "key/"), "Cognito::UserPool": ("cognito-idp", "userpool/"), "ECS::Cluster": ("ecs", "cluster/"),
    "KinesisFirehose::DeliveryStream": ("firehose", "deliverystream/"), "ECR::Repository": ("ecr", "repository/"),
  ]
  /// By type: the attribute that has the same value as `Ref`.
  private static let synonyms: [String: String] = [
    "SQS::Queue": "QueueUrl", "SNS::Topic": "TopicArn", "Events::EventBus": "Name", "SecretsManager::Secret": "Id", "KMS::Key": "KeyId",
    "StepFunctions::StateMachine": "Arn", "Cognito::UserPool": "UserPoolId", "Cognito::UserPoolClient": "ClientId",
    "Cognito::IdentityPool": "Id", "AppConfig::Application": "ApplicationId", "AppConfig::Environment": "EnvironmentId",
    "AppConfig::ConfigurationProfile": "ConfigurationProfileId", "AppConfig::DeploymentStrategy": "Id",
  ]

  /// Without `AWS::`.
  public let type: String
  /// What `Ref` returns.
  public let id: String
  private let location: Location

  public init(type: String, id: String, at location: Location) {
    (self.type, self.id, self.location) = (DataResourceKind(type)?.type ?? type.after("AWS::") ?? type, id, location)
  }

  public static func isSynonymOfRef(_ attribute: String, type: String) -> Bool { synonyms[type.after("AWS::") ?? type] == attribute }

  /// Nil if only the resource's service knows it.
  public subscript(attribute: String) -> String? {
    if PhysicalResource.synonyms[type] == attribute || attribute == "Arn" && id.hasPrefix("arn:") { return id }
    let name: String = String(id.split { $0 == "/" || $0 == ":" }.last ?? "")
    let (region, suffix): (String, String) = (location.region, location.suffix)
    switch (type, attribute) {
    case ("SQS::Queue", "Arn"): return location.arn("sqs", name)
    case ("SQS::Queue", "QueueName"), ("SNS::Topic", "TopicName"), ("StepFunctions::StateMachine", "Name"): return name
    case ("S3::Bucket", "Arn"): return "arn:\(location.partition):s3:::\(id)"
    case ("S3::Bucket", "DomainName"): return "\(id).s3.\(suffix)"
    case ("S3::Bucket", "RegionalDomainName"): return "\(id).s3.\(region).\(suffix)"
    case ("S3::Bucket", "DualStackDomainName"): return "\(id).s3.dualstack.\(region).\(suffix)"
    case ("Cognito::UserPool", "ProviderName"): return "cognito-idp.\(region).\(suffix)/\(id)"
    case ("Cognito::UserPool", "ProviderURL"): return "https://cognito-idp.\(region).\(suffix)/\(id)"
    case ("Events::Rule", "Arn"): return location.arn("events", "rule/" + id.replacingAll("|", with: "/"))
    case ("Logs::LogGroup", "Arn"): return location.arn("logs", "log-group:\(id):*")
    case (_, "Arn"): return PhysicalResource.arns[type].map { location.arn($0.service, $0.prefix + id) }
    case _: return nil
    }
  }

  /// A value of the right form for a resource that does not exist yet, so that a template can be checked before anything is created.
  /// - Parameter attribute: nil for `Ref`.
  public static func standIn(type: String, name: String, attribute: String?, at location: Location) -> String {
    let id: String =
      switch DataResourceKind(type)?.type {
      case "SQS::Queue": "https://sqs.\(location.region).\(location.suffix)/\(location.account)/\(name)"
      case "SNS::Topic": location.arn("sns", name)
      case "SecretsManager::Secret": location.arn("secretsmanager", "secret:" + name)
      case "StepFunctions::StateMachine": location.arn("states", "stateMachine:" + name)
      case "Cognito::UserPool": "\(location.region)_\(name.words().joined())"
      case _: name
      }
    guard let attribute else { return id }
    if attribute == "StreamArn" { return location.arn("dynamodb", "table/\(name)/stream/2000-01-01T00:00:00.000") }
    return PhysicalResource(type: type, id: id, at: location)[attribute] ?? name
  }
}
