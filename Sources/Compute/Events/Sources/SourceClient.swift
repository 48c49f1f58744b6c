// The calls of SQS, Kinesis and DynamoDB Streams. They need no permission beyond those that Lambda's own pollers need.
import APIModel
import AWSWire
import Runtime

struct SourceClient: Sendable {
  private static let listedShardsMax: Int = 50_000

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

  // MARK: Streams

  /// The ARN of a Kinesis consumer stands for its stream.
  private var stream: JSONValue {
    guard isKinesis else { return ["StreamArn": .string(arn.description)] }
    let parts: [Substring] = arn.description.split(separator: "/")
    return ["StreamName": .string(String(parts[1])), "StreamARN": .string(parts.prefix(2).joined(separator: "/"))]
  }

  func shards() throws -> [StreamShard] {
    var (shards, request): ([StreamShard], JSONValue) = ([], stream)
    for _ in 0..<SourceClient.listedShardsMax / 100 where shards.count < SourceClient.listedShardsMax {
      let page: JSONValue = isKinesis ? try call("ListShards", request) : try call("DescribeStream", request)[at: "StreamDescription"]
      shards += page[at: "Shards"].elements.map { shard in
        StreamShard(id: shard[text: "ShardId"] ?? "", parents: ["ParentShardId", "AdjacentParentShardId"].compactMap { shard[text: $0] })
      }
      guard let token = page[text: isKinesis ? "NextToken" : "LastEvaluatedShardId"] else { return shards }
      request = stream.omitting(["StreamName"])
      request[text: isKinesis ? "NextToken" : "ExclusiveStartShardId"] = token
    }
    throw SourceError("the stream has more than \(SourceClient.listedShardsMax) shards")
  }

  /// - Parameter time: where a Kinesis shard without a `sequence` is read from. Otherwise it is read from its oldest record.
  func iterator(of shard: String, after sequence: String?, time: Double?) throws -> String {
    var request: JSONValue = stream.merging(["ShardId": .string(shard), "ShardIteratorType": "TRIM_HORIZON"])
    if let sequence {
      request[at: "ShardIteratorType"] = "AFTER_SEQUENCE_NUMBER"
      request[text: isKinesis ? "StartingSequenceNumber" : "SequenceNumber"] = sequence
    } else if let time, isKinesis {
      request = request.merging(["ShardIteratorType": "AT_TIMESTAMP", "Timestamp": JSONValue((time * 1_000).rounded(.down) / 1_000)])
    }
    guard let iterator = try call("GetShardIterator", request)[text: "ShardIterator"] else {
      throw SourceError("GetShardIterator returned no iterator")
    }
    return iterator
  }

  /// The response of `GetRecords`.
  func records(at iterator: String) throws -> JSONValue {
    let page: JSONValue = try call("GetRecords", stream.picking(["StreamARN"]).merging(["ShardIterator": .string(iterator)]))
    // Without this check, any other JSON would look like the end of the shard.
    guard page["Records"]?.arrayValue != nil else { throw SourceError("GetRecords returned no list of records") }
    return page
  }
}
