// A queue, topic, stream, bus, bucket or table that a template names, and perhaps does not declare.
import APIModel
import CloudFormation
import Config
import Foundation
import Runtime

struct NamedResource: Hashable {
  enum Kind: String {
    case queue = "AWS::SQS::Queue"
    case topic = "AWS::SNS::Topic"
    case stream = "AWS::Kinesis::Stream"
    case bus = "AWS::Events::EventBus"
    case bucket = "AWS::S3::Bucket"
    case table = "AWS::DynamoDB::Table"
  }

  let kind: Kind
  let name: String

  private init?(_ kind: Kind, _ name: some StringProtocol) {
    let form: String = kind == .bucket ? #"^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]\z"# : #"^[A-Za-z0-9_][A-Za-z0-9_.-]{0,254}\z"#
    let isSetting: Bool = ["true", "false", "none", "default", "undefined"].contains(name.lowercased()) || Double(name) != nil
    guard name.range(of: form, options: .regularExpression) != nil, !isSetting else { return nil }
    self.kind = kind
    self.name = String(name)
  }

  /// From an ARN, a queue's URL or an `s3://` address.
  init?(address: String) {
    let parts: [String] = (ResourceARN(address)?.resource ?? address).components(separatedBy: "/")
    switch (ResourceARN(address)?.service, parts[0]) {
    case ("sqs", let name): self.init(.queue, name)
    case ("sns", let name) where parts.count == 1: self.init(.topic, name)
    case ("s3", let name): self.init(.bucket, name)
    case ("kinesis", "stream") where parts.count > 1: self.init(.stream, parts[1])
    case ("events", "event-bus") where parts.count == 2: self.init(.bus, parts[1])
    case ("dynamodb", "table") where parts.count > 1: self.init(.table, parts[1])
    case (nil, "s3:") where parts.count > 2: self.init(.bucket, parts[2])
    case (nil, "https:") where parts.count == 5 && parts[2].hasPrefix("sqs."): self.init(.queue, parts[4])
    default: return nil
    }
  }

  /// A plain name counts if the variable is called like `UPLOAD_BUCKET` or `QueueName`.
  init?(variable: String, value: String) {
    if !value.contains(":"), let kind = NamedResource.kind(ofSetting: variable) {
      self.init(kind, value)
    } else {
      self.init(address: value)
    }
  }

  /// The topic of a subscription, or the bus of a rule.
  init?(sourceOf entry: StackInventory.Entry) {
    guard let property = ["AWS::SNS::Subscription": "TopicArn", "AWS::Events::Rule": "EventBusName"][entry.type] else { return nil }
    self.init(variable: property, value: entry.properties[text: property] ?? "")
  }

  /// What a template would declare. Nil for a table, whose key is not known.
  var declaration: StackInventory.Entry? {
    let isOrdered: Bool = name.hasSuffix(".fifo")
    let properties: JSONValue
    switch kind {
    case .table: return nil
    case .queue: properties = isOrdered ? ["FifoQueue": true, "ContentBasedDeduplication": true] : [:]
    case .topic: properties = isOrdered ? ["FifoTopic": true, "ContentBasedDeduplication": true] : [:]
    case .stream: properties = ["ShardCount": 1]
    case .bus, .bucket: properties = [:]
    }
    return StackInventory.Entry(logicalID: "(undeclared)", type: kind.rawValue, properties: properties)
  }

  private static func kind(ofSetting name: String) -> Kind? {
    let letters: String = name.lowercased().filter(\.isLetter)
    // The tables of these services are not in DynamoDB.
    if ["athena", "glue", "timestream", "redshift"].contains(where: letters.hasPrefix), letters.contains("table") { return nil }
    let endings: [(text: String, kind: Kind)] = [("bucket", .bucket), ("queue", .queue), ("table", .table), ("eventbus", .bus)]
    return endings.first { letters.hasSuffix($0.text) || letters.hasSuffix($0.text + "name") }?.kind
  }

  /// A value for a parameter or an import that is called like `OrdersQueueArn`. `OrdersQueueUrl` then names the same queue.
  /// - Parameter allowsName: whether `UploadBucket` gets one too.
  static func placeholder(for setting: String, region: String, allowsName: Bool) -> String? {
    let letters: String = setting.lowercased().filter { $0.isASCII && ($0.isLetter || $0.isNumber) }
    let name: Substring = letters.dropLast(3).suffix(60)
    let account: String = ExecuteAPISettings().account
    let isQueue: Bool = name.hasSuffix("queue") || name.hasSuffix("sqs")
    if letters.hasSuffix("url"), isQueue { return "https://sqs.\(region).amazonaws.com/\(account)/\(name)" }
    if letters.hasSuffix("arn"), isQueue || name.hasSuffix("topic") || name.hasSuffix("sns") {
      return "arn:aws:\(isQueue ? "sqs" : "sns"):\(region):\(account):\(name)"
    }
    guard allowsName, let kind = kind(ofSetting: setting), kind != .queue || letters.hasSuffix("name") else { return nil }
    return String(letters.dropLast(letters.hasSuffix("name") ? 4 : 0).suffix(60))
  }
}
