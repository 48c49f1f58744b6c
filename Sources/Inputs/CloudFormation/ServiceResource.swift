// The tables, queues, buckets and the like that a template declares. The gateway calls them, but does not create them.

public struct ServiceResource: Sendable, Equatable {
  public let logicalID: String
  /// For people: `table`, `state machine`.
  public let kind: String
  /// As in an integration's ARN.
  public let service: String
  /// What the user has given for it, or else its name in the template. Nil if CloudFormation would generate the name.
  public let name: String?

  private static let types: [String: (kind: String, service: String, property: String)] = [
    "AWS::DynamoDB::Table": ("table", "dynamodb", "TableName"), "AWS::DynamoDB::GlobalTable": ("table", "dynamodb", "TableName"),
    "AWS::Serverless::SimpleTable": ("table", "dynamodb", "TableName"), "AWS::S3::Bucket": ("bucket", "s3", "BucketName"),
    "AWS::SQS::Queue": ("queue", "sqs", "QueueName"), "AWS::SNS::Topic": ("topic", "sns", "TopicName"),
    "AWS::Kinesis::Stream": ("stream", "kinesis", "Name"), "AWS::Events::EventBus": ("event bus", "events", "Name"),
    "AWS::StepFunctions::StateMachine": ("state machine", "states", "StateMachineName"),
    "AWS::Serverless::StateMachine": ("state machine", "states", "Name"),
  ]

  /// Nil for a resource of another type, and for one whose condition is false.
  init?(_ resource: Resource) {
    guard let type = ServiceResource.types[resource.type], !resource.existence.isFalse else { return nil }
    let values: [String: String] = resource.expansion.inputs.values
    (logicalID, kind, service) = (resource.id, type.kind, type.service)
    name = values[resource.id] ?? values["\(resource.id).\(type.property)"] ?? resource[type.property].knownText
  }
}
