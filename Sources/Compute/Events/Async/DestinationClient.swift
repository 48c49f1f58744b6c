// Sends a record to a queue, a topic, an event bus, a bucket or a function at AWS or a compatible server.
import APIModel
import AWSWire
import Runtime

public struct DestinationClient: Sendable {
  private let caller: @Sendable (_ service: String, _ region: String?) throws -> ServiceCaller

  public init(caller: @escaping @Sendable (_ service: String, _ region: String?) throws -> ServiceCaller) { self.caller = caller }

  /// Blocks, and makes one attempt.
  public func send(_ message: DestinationMessage, to target: String) throws(DeliveryFailure) {
    guard let arn = ResourceARN(target) else { throw DeliveryFailure("the destination \(Shown.text(target)) does not exist") }
    let response: HTTPClient.Response
    do {
      let service: ServiceCaller = try caller(arn.service, arn.region.isEmpty ? nil : arn.region)
      var request: ServiceCaller.Request = try DestinationClient.request(message, to: arn, endpoint: service.url)
      if let trace = message.traceID, trace.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) {
        request.fields.append(("X-Amzn-Trace-Id", trace))
      }
      response = try service.sendAndWait(request)
    } catch {
      throw DeliveryFailure("cannot send to \(arn): \(error)", isTransient: (error as? ServiceCaller.Failure)?.isTransient == true)
    }
    // PutEvents reports a failure with status 200.
    if arn.service == "events", let code = (try? JSONValue.parse(response.body))?[at: "Entries"].elements.first?[text: "ErrorCode"] {
      throw DeliveryFailure(
        "cannot send to \(arn): \(Shown.text(code))", isTransient: code.hasPrefix("Internal") || code.hasPrefix("Thrott"))
    }
  }

  private static func request(_ message: DestinationMessage, to arn: ResourceARN, endpoint: String) throws -> ServiceCaller.Request {
    let text: String = String(decoding: message.body, as: UTF8.self)
    switch arn.service {
    case "sqs":
      var body: JSONValue = ["QueueUrl": .string("\(endpoint)/\(arn.account)/\(arn.resource)"), "MessageBody": .string(text)]
      for (name, type, value) in message.attributes {
        body[at: "MessageAttributes"][at: name] = ["DataType": .string(type), "StringValue": .string(value)]
      }
      return .json(target: "AmazonSQS.SendMessage", body)
    case "sns":
      let attributes: [(String, String)] = message.attributes.enumerated().flatMap { index, attribute in
        [("Name", attribute.name), ("Value.DataType", attribute.type), ("Value.StringValue", attribute.value)]
          .map { ("MessageAttributes.entry.\(index + 1).\($0)", $1) }
      }
      return .query(action: "Publish", version: "2010-03-31", [("TopicArn", "\(arn)"), ("Message", text)] + attributes)
    case "events":
      let entry: JSONValue = [
        "EventBusName": .string("\(arn)"), "Source": "lambda", "DetailType": .string(message.detailType), "Detail": .string(text),
        "Resources": JSONValue(strings: ["\(arn)", message.functionARN]),
      ]
      return .json(target: "AWSEvents.PutEvents", ["Entries": [entry]], version: "1.1")
    case "s3":
      let path: String =
        "/\(PercentEncoding.encoded(arn.resource.utf8))/\(PercentEncoding.encoded(message.objectKey.utf8, keepsSlashes: true))"
      return ServiceCaller.Request(method: "PUT", path: path, fields: [("Content-Type", "application/json")], body: message.body)
    case "lambda":
      let path: String = "/2015-03-31/functions/\(PercentEncoding.encoded("\(arn)".utf8))/invocations"
      return ServiceCaller.Request(path: path, fields: [("X-Amz-Invocation-Type", "Event")], body: message.body)
    case _: throw DeliveryFailure("Lambda has no such destination")
    }
  }
}
