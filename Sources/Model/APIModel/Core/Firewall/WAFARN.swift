// The ARN of a web ACL, a rule group or a set.
import Runtime

public struct WAFARN: Equatable, Sendable {
  public let kind: WAFResource.Kind
  public let name: String
  public let id: String
  public let text: String

  public init(_ kind: WAFResource.Kind, name: String, id: String, region: String, account: String) {
    (self.kind, self.name, self.id) = (kind, name, id)
    text = "arn:aws:wafv2:\(region):\(account):regional/\(kind.rawValue.lowercased())/\(name)/\(id)"
  }

  public init?(_ text: String) {
    let parts: [Substring] = text.split(separator: ":", omittingEmptySubsequences: false)
    guard parts.count == 6, parts[0] == "arn", parts[2] == "wafv2", case let path = parts[5].split(separator: "/"), path.count == 4,
      let kind = WAFResource.Kind.allCases.first(where: { $0.rawValue.lowercased() == path[1] }), kind != .logging
    else { return nil }
    (self.kind, name, id, self.text) = (kind, String(path[2]), String(path[3]), text)
  }

  /// The members by which a resource states this identity.
  func members(of kind: WAFResource.Kind) -> JSONValue {
    kind == .logging ? ["ResourceArn": .string(text)] : ["Name": .string(name), "Id": .string(id), "ARN": .string(text)]
  }

  /// The API and the stage in `arn:aws:apigateway:REGION::/restapis/API/stages/STAGE`. Other kinds of API have `apis`.
  public static func stage(in arn: String) -> (api: String, stage: String)? {
    let parts: [String] = arn.split(separator: "/").map(String.init)
    guard parts.count == 5, parts[0].contains(":apigateway:"), ["restapis", "apis"].contains(parts[1]), parts[3] == "stages" else {
      return nil
    }
    return (parts[2], parts[4])
  }
}
