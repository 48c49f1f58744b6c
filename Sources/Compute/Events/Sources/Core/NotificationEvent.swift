// Turns what S3, SNS or EventBridge has put into a queue into the event that the service would have sent to Lambda.
import APIModel
import Runtime

enum NotificationEvent: Equatable {
  case event([UInt8])
  /// S3 sends a test message to each new destination, but never to a function.
  case test
  /// The message is not from this service.
  case foreign

  /// - Parameter subscription: stands for the subscription's id if the message does not have it.
  init(body: String, from service: QueuedNotification.Service, subscription: String) {
    self = .foreign
    guard let json = try? JSONValue.parse(body, surrogates: .replace) else { return }
    switch service {
    case .events: self = .event(Array(body.utf8))
    case .s3:
      if json["Event"] == "s3:TestEvent" { self = .test }
      if json["Records"]?[0]?["s3"]?.objectValue != nil { self = .event(Array(body.utf8)) }
    case .sns:
      guard json["Type"] == "Notification", let topic = json[text: "TopicArn"] else { return }
      let copied: [String] = ["Type", "MessageId", "TopicArn", "Subject", "Message", "Timestamp", "SignatureVersion", "Signature"]
      let message: JSONValue = JSONValue.object(copied.map { JSONMember($0, json[at: $0]) }).merging([
        "SigningCertUrl": json[at: "SigningCertURL"], "UnsubscribeUrl": json[at: "UnsubscribeURL"],
        "MessageAttributes": .object(json[at: "MessageAttributes"].members.map(NotificationEvent.attribute)),
      ])
      let named: Substring? = json[text: "UnsubscribeURL"]?.split(separator: "=").last.flatMap { $0.hasPrefix(topic) ? $0 : nil }
      let record: JSONValue = [
        "EventSource": "aws:sns", "EventVersion": "1.0",
        "EventSubscriptionArn": .string(named.map(String.init) ?? "\(topic):\(subscription)"), "Sns": message,
      ]
      self = .event((["Records": [record]] as JSONValue).serialized())
    }
  }

  /// For Lambda, SNS passes numbers and lists as the type `String`.
  private static func attribute(_ member: JSONMember) -> JSONMember {
    let isBinary: Bool = member.value[text: "Type"]?.hasPrefix("Binary") == true
    return JSONMember(member.name, member.value.merging(["Type": isBinary ? "Binary" : "String"]))
  }
}
