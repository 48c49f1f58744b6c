// The ARN of a queue, stream, topic or other resource, in its parts.

public struct ResourceARN: Equatable, Sendable, CustomStringConvertible {
  public let partition: String
  public let service: String
  public let region: String
  public let account: String
  public let resource: String

  /// The service and the region become part of a host name, so they have only letters, digits and hyphens.
  public init?(_ text: String) {
    let parts: [String] = text.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false).map(String.init)
    guard parts.count == 6, parts[0] == "arn", !parts[5].isEmpty, text.utf8.count <= 2_048,
      text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }), !MissingValue.occurs(in: text),
      parts[1...4].joined().allSatisfy({ $0.isLetter || $0.isNumber || $0 == "-" })
    else { return nil }
    (partition, service, region, account, resource) = (parts[1], parts[2], parts[3], parts[4], parts[5])
  }

  public var description: String { "arn:\(partition):\(service):\(region):\(account):\(resource)" }
}
