// What destinations and dead-letter queues get (Lambda developer guide, "Capturing records of Lambda asynchronous invocations").
import APIModel
import Catalog
import Runtime

public struct DestinationMessage: Sendable {
  public var body: [UInt8]
  /// The object's name, if the destination is a bucket.
  public var objectKey: String
  /// For queues and topics.
  var attributes: [(name: String, type: String, value: String)] = []
  /// For event buses.
  var detailType: String = ""
  var functionARN: String = ""
  var traceID: String?

  public init(body: [UInt8], objectKey: String) { (self.body, self.objectKey) = (body, objectKey) }
}

struct InvocationRecord: Sendable {
  let event: AsyncEvent
  let payload: [UInt8]
  /// Of the last attempt.
  let response: [UInt8]

  static func errorMessage(in response: [UInt8]) -> String {
    shortened((try? JSONValue.parse(response))?[text: "errorMessage"] ?? String(decoding: response, as: UTF8.self))
  }

  /// Without the control characters that SQS refuses.
  static func shortened(_ text: String) -> String {
    String(decoding: text.utf8.prefix(AsyncLimits.errorBytes).map { $0 < 0x20 && $0 != 0x0A ? 0x20 : $0 }, as: UTF8.self)
  }

  /// - Parameter arnPrefix: a function's ARN without its name.
  func message(_ report: AsyncEvent.Report, arnPrefix: String, now: WallTime) -> DestinationMessage {
    let day: String = now.rfc3339.prefix(10).split(separator: "-").joined(separator: "/")
    let time: String = now.rfc3339.prefix(19).split(separator: ":").joined(separator: ".")
    let arn: String = "\(arnPrefix)\(event.function.name):\(event.qualifier ?? CatalogFunction.latest)"
    var message: DestinationMessage = DestinationMessage(
      body: report == .deadLetter ? payload : record(arn: arn, now: now),
      objectKey: "aws/lambda/async/\(event.function.name)/\(day)/\(time)-\(event.id)")
    (message.functionARN, message.traceID) = (arn, event.traceID)
    message.detailType = "Lambda Function Invocation Result - " + (event.condition == .success ? "Success" : "Failure")
    guard report == .deadLetter else { return message }
    // `event.error` can name the operator's files.
    let text: String = event.attempts == 0 ? "Rate Exceeded." : InvocationRecord.errorMessage(in: response)
    message.attributes = [("RequestID", "String", "\(event.id)"), ("ErrorCode", "Number", event.attempts == 0 ? "429" : "200")]
    if !text.isEmpty { message.attributes.append(("ErrorMessage", "String", text)) }
    return message
  }

  private func record(arn: String, now: WallTime) -> [UInt8] {
    var record: JSONValue = ["version": "1.0", "timestamp": .string(now.rfc3339)]
    record[at: "requestContext"] = [
      "requestId": .string("\(event.id)"), "functionArn": .string(arn), "condition": .string(event.condition?.rawValue ?? ""),
      "approximateInvokeCount": JSONValue(event.attempts),
    ]
    var parts: [(name: String, bytes: [UInt8])] = [("requestPayload", payload)]
    if event.attempts > 0 {
      var context: JSONValue = ["statusCode": 200, "executedVersion": .string(event.executedVersion ?? CatalogFunction.latest)]
      context[text: "functionError"] = event.condition == .success ? nil : "Unhandled"
      parts += [("responseContext", context.serialized()), ("responsePayload", response)]
    }
    // Payloads are copied as they are, so that large numbers keep their digits.
    var bytes: [UInt8] = record.serialized().dropLast()
    for (name, part) in parts {
      let isJSON: Bool = (try? JSONValue.parse(part, limits: JSONLimits(bytesMax: .max, valuesMax: 1 << 19))) != nil
      bytes += ",\"\(name)\":".utf8
      bytes += isJSON ? part : (part.isEmpty ? JSONValue.null : .string(String(decoding: part, as: UTF8.self))).serialized()
    }
    return bytes + "}".utf8
  }
}
