// The `AWS::WAFv2` resources of an expanded stack, and what `Ref` and `Fn::GetAtt` return for them.
import APIModel
import Runtime

public struct StackFirewall: Sendable {
  public struct Association: Sendable {
    public let logicalID: String
    public let apiID: String
    public let stage: String
    /// An ARN in an uploaded template, and the text of a bundle in a file.
    public let webACL: String
  }

  public static let associationType: String = "AWS::WAFv2::WebACLAssociation"

  /// Those of an uploaded template. Each comes after those that it can refer to.
  public internal(set) var resources: [(logicalID: String, resource: WAFResource)] = []
  public internal(set) var associations: [Association] = []
  /// Those of a file whose APIs are not in the stack. They are not in `associations`.
  public internal(set) var foreignAssociations: [Association] = []
  /// Whether such an association cannot be enforced. The findings give the reason.
  public internal(set) var failsOtherStack: Bool = false
  /// The names that `values` would have to ignore for all routes to be served.
  public internal(set) var waivers: [String] = []

  public var concernsOtherStack: Bool { failsOtherStack || !foreignAssociations.isEmpty }

  public func webACL(api: String, stage: String) -> String? { associations.first { $0.apiID == api && $0.stage == stage }?.webACL }

  /// Nil for a type that is not a WAF resource of its own.
  public static func kind(ofType type: String) -> WAFResource.Kind? { type.after("AWS::WAFv2::").flatMap(WAFResource.Kind.init) }

  static func arn(of resource: Resource) -> WAFARN? {
    guard let kind = kind(ofType: resource.type), kind != .logging, resource["Scope"].text != "CLOUDFRONT", !resource.isBound else {
      return nil
    }
    let expansion: Expansion = resource.expansion
    let name: String =
      resource["Name"].knownText ?? "\(expansion.inputs.stackName.prefix(60))-\(resource.id.suffix(60))".replacingAll(".", with: "-")
    let id: String = FunctionTrigger.id(name: name, scope: expansion.inputs.triggerScope)
    return WAFARN(kind, name: name, id: id, region: expansion.region, account: expansion.account)
  }

  /// - Parameter name: nil for `Ref`.
  static func attribute(_ name: String?, of resource: Resource) -> Node? {
    guard let arn = arn(of: resource) else { return nil }
    switch name {
    case nil: return Node("\(arn.name)|\(arn.id)|REGIONAL")
    case "Arn": return Node(arn.text)
    case "Id": return Node(arn.id)
    case "LabelNamespace": return Node("awswaf:\(resource.expansion.account):\(arn.kind.rawValue.lowercased()):\(arn.name):")
    default: return nil
    }
  }
}
