// Sends calls to SQS, Kinesis or DynamoDB Streams with a function's identity.
import APIModel
import AWSWire
import Runtime

struct SourceClient: Sendable {
  let arn: ResourceARN
  private let makeCaller: @Sendable (_ service: String) throws -> ServiceCaller

  init(_ arn: ResourceARN, caller: @escaping @Sendable (_ service: String) throws -> ServiceCaller) {
    (self.arn, makeCaller) = (arn, caller)
  }

  init(_ arn: ResourceARN, for source: RunningSource) {
    self.init(arn) { try source.host.caller(for: source.function, service: $0, region: arn.region) }
  }

  var isKinesis: Bool { arn.service == "kinesis" }
  var isAWS: Bool { (try? caller().isAWS) ?? true }

  /// The pause after a number of errors in a row, or longer if the service asks for that.
  static func delay(after failures: Int, endingWith error: any Error) -> Duration {
    max(BatchRetries.delay(after: min(failures, 5)), min((error as? ServiceCaller.Failure)?.retryAfter ?? .zero, .seconds(300)))
  }

  /// It is looked up for each call, so that a permission that is withdrawn takes effect.
  func caller() throws -> ServiceCaller { try makeCaller(arn.service == "dynamodb" ? "streams.dynamodb" : arn.service) }

  func call(_ action: String, _ parameters: JSONValue, then completion: @escaping Completion<JSONValue>) {
    do {
      let caller: ServiceCaller = try caller()
      caller.send(request(action, parameters, through: caller)) { outcome in
        SourceThreads.steps.run { completion(Result { try SourceClient.parse(outcome.get()) }) }
      }
    } catch { SourceThreads.steps.run { completion(.failure(error)) } }
  }

  /// Blocks.
  func call(_ action: String, _ parameters: JSONValue) throws -> JSONValue {
    let caller: ServiceCaller = try caller()
    return try SourceClient.parse(caller.sendAndWait(request(action, parameters, through: caller)))
  }

  private func request(_ action: String, _ parameters: JSONValue, through caller: ServiceCaller) -> ServiceCaller.Request {
    var (body, api): (JSONValue, String) = (parameters, isKinesis ? "Kinesis_20131202" : "DynamoDBStreams_20120810")
    if arn.service == "sqs" {
      (api, body[text: "QueueUrl"]) = ("AmazonSQS", "\(caller.url)/\(arn.account)/\(arn.resource)")
    }
    var request: ServiceCaller.Request = .json(target: "\(api).\(action)", body, version: isKinesis ? "1.1" : "1.0")
    // Ten messages of 1 MiB, with every character escaped.
    request.bodyBytesMax = 64 << 20
    return request
  }

  private static func parse(_ response: HTTPClient.Response) throws -> JSONValue {
    try JSONValue.parse(response.body, limits: JSONLimits(bytesMax: .max), surrogates: .replace)
  }
}
