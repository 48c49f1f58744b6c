// The record that a mapping's destination gets about records of a stream that were given up.
import APIModel
import AWSWire
import Runtime

struct FailureReport {
  let mapping: EventSourceMapping
  let shard: String
  /// Not empty.
  let records: [SourceRecord]
  let condition: BatchRetries.Condition
  let invocations: Int
  let time: WallTime

  /// - Parameter result: of the last call, if there was one.
  func json(functionARN: String, version: String, result: FunctionResult?) -> JSONValue {
    let (first, last): (SourceRecord, SourceRecord) = (records[0], records[records.count - 1])
    var json: JSONValue = ["version": "1.0", "timestamp": .string(time.rfc3339)]
    json[at: "requestContext"] = [
      "requestId": .string(result?.requestID ?? id), "functionArn": .string(functionARN), "condition": .string(condition.rawValue),
      "approximateInvokeCount": JSONValue(invocations),
    ]
    if let result, condition == .retriesExhausted {
      let error: JSONValue = result.isFunctionError ? "Unhandled" : .null
      json[at: "responseContext"] = ["statusCode": JSONValue(result.status), "executedVersion": .string(version), "functionError": error]
    }
    json[at: mapping.service == .kinesis ? "KinesisBatchInfo" : "DDBStreamBatchInfo"] = [
      "shardId": .string(shard), "startSequenceNumber": .string(first.id), "endSequenceNumber": .string(last.id),
      "approximateArrivalOfFirstRecord": arrival(of: first), "approximateArrivalOfLastRecord": arrival(of: last),
      "batchSize": JSONValue(records.count), "streamArn": .string(mapping.source.description),
    ]
    if mapping.onFailure?.service == "s3" { json[text: "payload"] = String(decoding: SourceRecord.event(records), as: UTF8.self) }
    return json
  }

  func objectKey(mappingID: String) -> String {
    let stamp: String = String(time.rfc3339.prefix(19))
    return "aws/lambda/\(mappingID)/\(shard)/\(stamp.prefix(10).replacing("-", with: "/"))/\(stamp.replacing(":", with: "."))-\(id)"
  }

  private var id: String { FunctionTrigger.id(name: records[0].id, scope: shard) }

  private func arrival(of record: SourceRecord) -> JSONValue {
    let text: String = WallTime(fractionalSeconds: record.arrival).rfc3339
    return .string(mapping.service == .kinesis ? text : text.prefix(19) + "Z")
  }
}
