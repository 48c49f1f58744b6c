// The ways to name a Lambda function.

/// A function's name, partial ARN or ARN, with an optional qualifier (Lambda API reference, `Invoke`, parameter `FunctionName`).
public struct FunctionReference: Hashable, Sendable, CustomStringConvertible {
  /// Nil unless the function was named by a full ARN.
  public var partition: String?
  /// Nil unless the function was named by a full ARN.
  public var region: String?
  /// Nil if the function was named by its name alone.
  public var account: String?
  public var name: String
  /// A version or an alias.
  public var qualifier: String?

  /// Parses `NAME`, `ACCOUNT:function:NAME` or `arn:PARTITION:lambda:REGION:ACCOUNT:function:NAME`, each with an optional `:QUALIFIER`.
  public init?(_ text: String) {
    var parts: [String] = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
    if parts.count >= 7, parts[0] == "arn", parts[2] == "lambda" {
      (partition, region) = (parts[1], parts[3])
      guard FunctionReference.isWord(parts[1], allowing: "-"), FunctionReference.isWord(parts[3], allowing: "-") else { return nil }
      parts.removeFirst(4)
    }
    if parts.count >= 3, parts[1] == "function" {
      guard FunctionReference.isWord(parts[0], allowing: "") else { return nil }
      account = parts[0]
      parts.removeFirst(2)
    } else if parts.count == 3, parts[0] == "function" {
      parts.removeFirst()
    }
    guard parts.count <= 2, FunctionReference.isWord(parts[0], allowing: "-_.") else { return nil }
    guard parts.count == 1 || FunctionReference.isWord(parts[1], allowing: "-_.$") else { return nil }
    name = parts[0]
    qualifier = parts.count == 2 ? parts[1] : nil
  }

  public var description: String {
    let prefix: String = region.map { "arn:\(partition ?? "aws"):lambda:\($0):" } ?? ""
    return prefix + (account.map { "\($0):function:" } ?? "") + name + (qualifier.map { ":\($0)" } ?? "")
  }

  private static func isWord(_ text: String, allowing punctuation: String) -> Bool {
    text.utf8.count <= 170 && text.contains { $0 != "." }
      && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || punctuation.contains($0)) }
  }
}
