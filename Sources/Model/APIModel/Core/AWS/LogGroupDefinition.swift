// A log group that a template declares.

public struct LogGroupDefinition: Equatable, Sendable {
  /// The periods that CloudWatch Logs accepts.
  public static let retentions: [Int] = [
    1, 3, 5, 7, 14, 30, 60, 90, 120, 150, 180, 365, 400, 545, 731, 1096, 1827, 2192, 2557, 2922, 3288, 3653,
  ]

  public let name: String
  public let retentionDays: Int?

  public init(name: String, retentionDays: Int?) {
    self.name = name
    self.retentionDays = retentionDays
  }

  public static func isName(_ text: String) -> Bool {
    (1...512).contains(text.utf8.count) && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._-/#$".contains($0)) }
  }

  /// Reads `arn:aws:logs:REGION:ACCOUNT:log-group:NAME`, with or without `:*`.
  public static func name(inARN arn: String) -> String? {
    let fields: [String] = arn.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
    return fields.count >= 7 && fields[2] == "logs" && fields[5] == "log-group" && isName(fields[6]) ? fields[6] : nil
  }
}
