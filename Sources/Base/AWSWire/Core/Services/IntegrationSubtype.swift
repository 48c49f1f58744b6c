// The service operations that an HTTP API can call by `integrationSubtype`, and their parameters (API Gateway developer guide,
// "Integration subtype reference").

public struct IntegrationSubtype: Sendable {
  public struct Parameter: Sendable {
    /// How the text of a mapping is sent.
    public enum Format: Sendable {
      case text
      /// Text that is itself a JSON document.
      case document
      /// Bytes, which the JSON protocol carries in Base64.
      case blob
      /// Seconds since the epoch, or ISO 8601.
      case time
      /// A JSON array of strings, or names separated by commas.
      case list
      /// SQS's JSON object of message attributes.
      case attributes
    }

    public let name: String
    public let format: Format
    public let isRequired: Bool

    fileprivate static func required(_ name: String, _ format: Format = .text) -> Parameter {
      Parameter(name: name, format: format, isRequired: true)
    }

    fileprivate static func optional(_ name: String, _ format: Format = .text) -> Parameter {
      Parameter(name: name, format: format, isRequired: false)
    }
  }

  /// `SQS-SendMessage`.
  public let name: String
  public let service: ServiceDescription
  public let action: String
  /// Without `Region`, which every subtype has.
  public let parameters: [Parameter]

  public init?(named name: String) {
    guard let found = IntegrationSubtype.all.first(where: { $0.name.lowercased() == name.lowercased() }) else { return nil }
    self = found
  }

  private init(_ name: String, _ service: String, _ parameters: [Parameter]) {
    (self.name, self.parameters) = (name, parameters)
    action = String(name.drop { $0 != "-" }.dropFirst())
    self.service = ServiceDescription(named: service).specialized(subdomain: nil, action: action)
  }

  public static let all: [IntegrationSubtype] = [
    .init(
      "EventBridge-PutEvents", "events",
      [
        .required("Detail", .document), .required("DetailType"), .required("Source"), .optional("Time", .time), .optional("EventBusName"),
        .optional("Resources", .list), .optional("TraceHeader"),
      ]),
    .init(
      "SQS-SendMessage", "sqs",
      [
        .required("QueueUrl"), .required("MessageBody", .document), .optional("DelaySeconds"), .optional("MessageAttributes", .attributes),
        .optional("MessageDeduplicationId"), .optional("MessageGroupId"), .optional("MessageSystemAttributes", .attributes),
      ]),
    .init(
      "SQS-ReceiveMessage", "sqs",
      [
        .required("QueueUrl"), .optional("AttributeNames", .list), .optional("AttributeName", .list), .optional("MaxNumberOfMessages"),
        .optional("MessageAttributeNames", .list), .optional("ReceiveRequestAttemptId"), .optional("VisibilityTimeout"),
        .optional("WaitTimeSeconds"),
      ]),
    .init("SQS-DeleteMessage", "sqs", [.required("ReceiptHandle"), .required("QueueUrl")]),
    .init("SQS-PurgeQueue", "sqs", [.required("QueueUrl")]),
    .init(
      "AppConfig-GetConfiguration", "appconfig",
      [
        .required("Application"), .required("Environment"), .required("Configuration"), .required("ClientId"),
        .optional("ClientConfigurationVersion"),
      ]),
    .init(
      "Kinesis-PutRecord", "kinesis",
      [
        .required("StreamName"), .required("Data", .blob), .required("PartitionKey"), .optional("SequenceNumberForOrdering"),
        .optional("ExplicitHashKey"),
      ]),
    .init("StepFunctions-StartExecution", "states", [.required("StateMachineArn"), .optional("Name"), .optional("Input", .document)]),
    .init(
      "StepFunctions-StartSyncExecution", "states",
      [.required("StateMachineArn"), .optional("Name"), .optional("Input", .document), .optional("TraceHeader")]),
    .init("StepFunctions-StopExecution", "states", [.required("ExecutionArn"), .optional("Cause"), .optional("Error")]),
  ]
}
