// The calls of SQS, Kinesis and DynamoDB Streams. They need no permission beyond those that Lambda's own pollers need.
import APIModel
import AWSWire
import Runtime

/// Every method blocks.
struct SourceClient: Sendable {
  static let messagesPerCall: Int = 10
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

  private func call(_ action: String, _ parameters: JSONValue) throws -> JSONValue {
    let caller: ServiceCaller = try caller()
    var (body, api): (JSONValue, String) = (parameters, isKinesis ? "Kinesis_20131202" : "DynamoDBStreams_20120810")
    if arn.service == "sqs" {
      (api, body[text: "QueueUrl"]) = ("AmazonSQS", "\(caller.url)/\(arn.account)/\(arn.resource)")
    }
    var request: ServiceCaller.Request = .json(target: "\(api).\(action)", body, version: isKinesis ? "1.1" : "1.0")
    // Ten messages of 1 MiB, with every character escaped.
    request.bodyBytesMax = 64 << 20
    return try JSONValue.parse(try caller.sendAndWait(request).body, limits: JSONLimits(bytesMax: .max), surrogates: .replace)
  }

  // MARK: Queues

  func receive(atMost count: Int, waitSeconds: Int) throws -> [SourceRecord] {
    let request: JSONValue = [
      "MaxNumberOfMessages": JSONValue(min(count, SourceClient.messagesPerCall)), "WaitTimeSeconds": JSONValue(waitSeconds),
      "AttributeNames": ["All"], "MessageAttributeNames": ["All"],
    ]
    return try call("ReceiveMessage", request)[at: "Messages"].elements.map { SourceRecord(message: $0, queue: arn) }
  }

  func delete(_ messages: [SourceRecord]) throws { try change("DeleteMessageBatch", messages, [:]) }

  /// Makes messages visible again at once.
  func release(_ messages: [SourceRecord]) throws { try change("ChangeMessageVisibilityBatch", messages, ["VisibilityTimeout": 0]) }

  func attribute(_ name: String) throws -> Int? {
    try call("GetQueueAttributes", ["AttributeNames": [.string(name)]])[at: "Attributes"][text: name].flatMap { Int($0) }
  }

  private func change(_ action: String, _ messages: [SourceRecord], _ settings: JSONValue) throws {
    var failed: [JSONValue] = []
    for batch in SourceRecord.batches(messages, countMax: SourceClient.messagesPerCall, bytesMax: .max) {
      let entries: [JSONValue] = batch.enumerated().map {
        settings.merging(["Id": .string("\($0)"), "ReceiptHandle": $1.json[at: "receiptHandle"]])
      }
      // Both actions can be repeated, and a lost deletion would run the function again.
      let request: JSONValue = ["Entries": .array(entries)]
      failed += try ((try? call(action, request)) ?? call(action, request))[at: "Failed"].elements
    }
    if let first = failed.first {
      throw SourceError("\(action) failed for \(failed.count) messages: \(Shown.text(first[text: "Code"] ?? ""))")
    }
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
