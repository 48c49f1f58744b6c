// The ARNs of custom domains and of their access associations.
import Runtime

public struct DomainARN: Equatable, Sendable {
  /// In lower case.
  public let host: String
  /// Only a private domain has one.
  public let id: String?

  /// A host name belongs to one domain, so the id is derived from it. A template then knows the ARN before the domain exists.
  public init(host: String, isPrivate: Bool) {
    self.host = host.lowercased()
    id = isPrivate ? String(String(StableHash.hash(self.host) | 1 << 63, radix: 36).suffix(10)) : nil
  }

  /// Nil unless it is `arn:PARTITION:apigateway:REGION:ACCOUNT:/domainnames/HOST`, with an optional `+ID`.
  public init?(_ text: String) {
    let path: [Substring] = DomainARN.path(of: text)
    guard path.count == 2, path[0] == "domainnames" else { return nil }
    self.init(segment: path[1])
  }

  private init(segment: Substring) {
    let parts: [Substring] = segment.split(separator: "+", maxSplits: 1, omittingEmptySubsequences: false)
    host = parts[0].lowercased()
    id = parts.count > 1 ? String(parts[1]) : nil
  }

  /// Reads the ARN of an access association.
  public static func association(_ text: String) -> (domain: DomainARN, endpoint: String)? {
    let path: [Substring] = path(of: text)
    guard path.count == 5, path.starts(with: ["domainnameaccessassociations", "domainname"]), path[3] == "vpcesource" else { return nil }
    return (DomainARN(segment: path[2]), String(path[4]))
  }

  private static func path(of arn: String) -> [Substring] {
    let fields: [Substring] = arn.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false)
    return fields.count == 6 && fields[2] == "apigateway" ? fields[5].split(separator: "/") : []
  }

  private var segment: String { host + (id.map { "+" + $0 } ?? "") }

  public func text(region: String, account: String) -> String {
    "arn:aws:apigateway:\(region):\(id == nil ? "" : account):/domainnames/\(segment)"
  }

  public func text(ofRule rule: String, region: String, account: String) -> String {
    "arn:aws:apigateway:\(region):\(account):/domainnames/\(segment)/routingrules/\(rule)"
  }

  public func text(ofAssociation endpoint: String, region: String, account: String) -> String {
    "arn:aws:apigateway:\(region):\(account):/domainnameaccessassociations/domainname/\(segment)/vpcesource/\(endpoint)"
  }
}
