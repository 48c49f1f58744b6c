// The calls of Kinesis and DynamoDB Streams. They need no permission beyond those that Lambda's own pollers need.
import APIModel
import AWSWire
import Runtime

struct StreamClient: Sendable {
  enum Position: Sendable {
    case oldest, latest
    case after(sequence: String)
    /// Seconds since 1970. Only Kinesis has it.
    case time(Double)
  }

  struct ListingPage: Sendable {
    let shards: [StreamShard]
    let nextToken: String?
  }

  let transport: SourceClient

  var isKinesis: Bool { transport.isKinesis }
  private var listingAction: String { isKinesis ? "ListShards" : "DescribeStream" }

  /// The ARN of a Kinesis consumer stands for its stream.
  private var stream: JSONValue {
    guard isKinesis else { return ["StreamArn": .string(transport.arn.description)] }
    let parts: [Substring] = transport.arn.description.split(separator: "/")
    return ["StreamName": .string(String(parts[1])), "StreamARN": .string(parts.prefix(2).joined(separator: "/"))]
  }

  private static func isThrottling(_ error: any Error) -> Bool {
    ["LimitExceededException", "ThrottlingException"].contains((error as? ServiceCaller.Failure)?.response?.code ?? "")
  }

  /// Whether the iterator or token of the failed call is worth another attempt.
  static func isTransient(_ error: any Error) -> Bool { isThrottling(error) || (error as? ServiceCaller.Failure)?.isTransient == true }

  /// Blocks. Throws if the stream cannot be listed. Throttling is no reason to refuse a mapping.
  func check() throws {
    do { _ = try transport.call(listingAction, stream) } catch { if !StreamClient.isThrottling(error) { throw error } }
  }

  func shards(after token: String?, _ completion: @escaping Completion<ListingPage>) {
    var request: JSONValue = stream
    if let token {
      request = stream.omitting(["StreamName"])
      request[text: isKinesis ? "NextToken" : "ExclusiveStartShardId"] = token
    }
    call(listingAction, request, completion) { response in
      let page: JSONValue = isKinesis ? response : response[at: "StreamDescription"]
      let shards: [StreamShard] = page[at: "Shards"].elements.map { StreamShard(json: $0) }
      return ListingPage(shards: shards, nextToken: page[text: isKinesis ? "NextToken" : "LastEvaluatedShardId"])
    }
  }

  func iterator(of shard: String, at position: Position, _ completion: @escaping Completion<String>) {
    var request: JSONValue = stream.merging(["ShardId": .string(shard)])
    switch position {
    case .oldest: request[text: "ShardIteratorType"] = "TRIM_HORIZON"
    case .latest: request[text: "ShardIteratorType"] = "LATEST"
    case .after(let sequence):
      request[text: "ShardIteratorType"] = "AFTER_SEQUENCE_NUMBER"
      request[text: isKinesis ? "StartingSequenceNumber" : "SequenceNumber"] = sequence
    case .time(let time):
      request[text: "ShardIteratorType"] = "AT_TIMESTAMP"
      request[at: "Timestamp"] = JSONValue((time * 1_000).rounded(.down) / 1_000)
    }
    call("GetShardIterator", request, completion) { response in
      guard let iterator = response[text: "ShardIterator"] else { throw SourceError("GetShardIterator returned no iterator") }
      return iterator
    }
  }

  /// - Parameter role: the ARN that a Kinesis record names as its reader.
  func page(of shard: String, iterator: String, limit: Int? = nil, role: String, _ completion: @escaping Completion<ShardPage>) {
    var request: JSONValue = stream.picking(["StreamARN"]).merging(["ShardIterator": .string(iterator)])
    if let limit { request[at: "Limit"] = JSONValue(limit) }
    call("GetRecords", request, completion) { response in
      // Without this check, any other JSON would look like the end of the shard.
      guard let items = response["Records"]?.arrayValue else { throw SourceError("GetRecords returned no list of records") }
      let now: Double = SystemTime().wall().fractionalSeconds
      let records: [SourceRecord] = items.map {
        isKinesis
          ? SourceRecord(kinesis: $0, shard: shard, stream: transport.arn, role: role, now: now)
          : SourceRecord(change: $0, stream: transport.arn, now: now)
      }
      let milliseconds: Double? = response["MillisBehindLatest"]?.doubleValue
      return ShardPage(records: records, next: response[text: "NextShardIterator"], secondsBehind: milliseconds.map { $0 / 1_000 })
    }
  }

  func page(of shard: String, at position: Position, limit: Int? = nil, role: String, _ completion: @escaping Completion<ShardPage>) {
    iterator(of: shard, at: position) { result in
      switch result {
      case .success(let iterator): page(of: shard, iterator: iterator, limit: limit, role: role, completion)
      case .failure(let error): completion(.failure(error))
      }
    }
  }

  private func call<Value: Sendable>(
    _ action: String, _ request: JSONValue, _ completion: @escaping Completion<Value>,
    decode: @escaping @Sendable (JSONValue) throws -> Value
  ) {
    transport.call(action, request) { result in completion(Result { try decode(result.get()) }) }
  }
}
