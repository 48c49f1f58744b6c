// A message of a queue or a record of a stream, in the form in which Lambda passes it to a function.
import APIModel
import AWSWire
import Runtime

struct SourceRecord: Sendable, Equatable {
  /// Lambda's limit for an event, less some space for the members around `Records`.
  static let batchBytesMax: Int = (6 << 20) - 4_096

  /// The message id or the sequence number, by which a function reports a failure.
  let id: String
  /// Records with one key stay in order. It is empty in a standard queue.
  let key: String
  /// Seconds since 1970.
  let arrival: Double
  let json: JSONValue
  let bytes: [UInt8]

  init(id: String, key: String, arrival: Double, json: JSONValue) {
    (self.id, self.key, self.arrival, self.json, bytes) = (id, key, min(max(arrival, 0), 1e10), json, json.serialized())
  }

  /// From `ReceiveMessage`.
  init(message: JSONValue, queue: ResourceARN) {
    let attributes: [JSONMember] = message[at: "MessageAttributes"].members.map { attribute in
      let value: JSONValue = [
        "stringValue": attribute.value[at: "StringValue"], "binaryValue": attribute.value[at: "BinaryValue"], "stringListValues": [],
        "binaryListValues": [], "dataType": attribute.value[at: "DataType"],
      ]
      return JSONMember(attribute.name, .object(value.members.filter { !$0.value.isNull }))
    }
    let system: JSONValue = message[at: "Attributes"].or([:])
    let json: JSONValue = [
      "messageId": message[at: "MessageId"], "receiptHandle": message[at: "ReceiptHandle"], "body": message[at: "Body"],
      "attributes": system, "messageAttributes": .object(attributes), "md5OfMessageAttributes": message[at: "MD5OfMessageAttributes"],
      "md5OfBody": message[at: "MD5OfBody"], "eventSource": "aws:sqs", "eventSourceARN": .string(queue.description),
      "awsRegion": .string(queue.region),
    ]
    let sent: Int = system[text: "SentTimestamp"].flatMap { Int($0) } ?? 0
    self.init(id: message[text: "MessageId"] ?? "", key: system[text: "MessageGroupId"] ?? "", arrival: Double(sent) / 1_000, json: json)
  }

  /// From Kinesis's `GetRecords`.
  init(kinesis record: JSONValue, shard: String, stream: ResourceARN, role: String, now: Double) {
    let (id, key): (String, String) = (record[text: "SequenceNumber"] ?? "", record[text: "PartitionKey"] ?? "")
    let arrival: Double = record["ApproximateArrivalTimestamp"]?.doubleValue ?? now
    var content: JSONValue = [
      "kinesisSchemaVersion": "1.0", "partitionKey": .string(key), "sequenceNumber": .string(id), "data": record[at: "Data"],
      "approximateArrivalTimestamp": JSONValue(arrival),
    ]
    if record["EncryptionType"] == "KMS" { content[at: "encryptionType"] = "KMS" }
    let json: JSONValue = [
      "kinesis": content, "eventSource": "aws:kinesis", "eventVersion": "1.0", "eventID": .string("\(shard):\(id)"),
      "eventName": "aws:kinesis:record", "invokeIdentityArn": .string(role), "awsRegion": .string(stream.region),
      "eventSourceARN": .string(stream.description),
    ]
    self.init(id: id, key: key, arrival: arrival, json: json)
  }

  /// From DynamoDB Streams' `GetRecords`.
  init(change record: JSONValue, stream: ResourceARN, now: Double) {
    let change: JSONValue = record[at: "dynamodb"]
    var json: JSONValue = record.merging(["eventSourceARN": .string(stream.description)])
    // The API capitalizes these names, and Lambda does not. Filters for expired items depend on it.
    if let identity = record["userIdentity"], let type = identity["Type"] {
      json[at: "userIdentity"] = ["type": type, "principalId": identity[at: "PrincipalId"]]
    }
    self.init(
      id: change[text: "SequenceNumber"] ?? "", key: JSONValue.object(change[at: "Keys"].members.sorted { $0.name < $1.name }).text(),
      arrival: change["ApproximateCreationDateTime"]?.doubleValue ?? now, json: json)
  }

  /// A pattern sees a message's `body` and a Kinesis record's `data` as JSON, if they are JSON objects.
  func passes(_ filters: [EventPattern]) -> Bool {
    if filters.isEmpty { return true }
    func object(_ bytes: [UInt8]?) -> JSONValue {
      bytes.flatMap { try? JSONValue.parse($0, surrogates: .replace).objectValue }.map(JSONValue.object) ?? JSONValue.null
    }
    var subject: JSONValue = json.merging(json[at: "kinesis"])
    if let body = json[text: "body"] { subject[at: "body"] = object(Array(body.utf8)).or(.string(body)) }
    if let data = subject[text: "data"] { subject[at: "data"] = object(Base64Text.decode(data)) }
    return filters.contains { $0.matches(subject) }
  }

  /// A member at the top of a filter that no record of this kind has. Usually the filter lacks `body` or `data` around it.
  func unknownMember(in filters: [EventPattern]) -> String? {
    let known: [String] = json.merging(json[at: "kinesis"]).members.map(\.name) + ["$or", "userIdentity", "encryptionType"]
    let named: [String] = filters.flatMap { (try? JSONValue.parse($0.text))?.members.map(\.name) ?? [] }
    return named.first { name in !known.contains(String(name.prefix { $0 != "." })) }
  }

  /// Divides records, in their order, into batches that a function accepts.
  static func batches(_ records: [SourceRecord], countMax: Int, bytesMax: Int = batchBytesMax) -> [[SourceRecord]] {
    var (batches, size): ([[SourceRecord]], Int) = ([], 0)
    for record in records {
      size += record.bytes.count + 1
      if batches.isEmpty || batches[batches.count - 1].count == countMax || size > bytesMax {
        batches.append([])
        size = record.bytes.count + 1
      }
      batches[batches.count - 1].append(record)
    }
    return batches
  }

  /// - Parameter others: members besides `Records`.
  static func event(_ records: [SourceRecord], with others: JSONValue = [:]) -> [UInt8] {
    var bytes: [UInt8] = Array(#"{"Records":["#.utf8)
    for (index, record) in records.enumerated() {
      if index > 0 { bytes.append(UInt8(ascii: ",")) }
      bytes += record.bytes
    }
    return bytes + (others.members.isEmpty ? Array("]}".utf8) : Array("],".utf8) + others.serialized().dropFirst())
  }
}

extension WallTime {
  var fractionalSeconds: Double { Double(nanoseconds) / 1e9 }

  init(fractionalSeconds: Double) { self.init(nanoseconds: UInt64((fractionalSeconds * 1_000).rounded()) * 1_000_000) }
}
