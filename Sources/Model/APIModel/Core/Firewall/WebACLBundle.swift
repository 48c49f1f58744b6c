// A web ACL with everything that it refers to. A revision carries it as text, so that every node enforces the same rules.
import Runtime

public struct WebACLBundle: Equatable, Sendable {
  /// Finds a resource by a reference. A logging configuration is found by the ARN of its web ACL.
  public typealias Lookup = (WAFResource.Kind, String) -> WAFResource?

  private static let format: Int = 1

  public let resource: WAFResource
  public private(set) var resolved: ResolvedWebACL
  public private(set) var logging: WAFLogging?
  /// By `key`.
  public private(set) var parts: [String: WAFResource] = [:]
  /// In addition to the waivers of the node.
  public var waived: [String] = []

  public static func key(_ kind: WAFResource.Kind, _ reference: String) -> String { "\(kind.rawValue) \(reference)" }

  public init(_ resource: WAFResource, lookup: Lookup) throws(WAFError) {
    guard case .webACL(let acl) = resource.content else { throw WAFError(path: [], reason: "is not a web ACL") }
    (self.resource, resolved) = (resource, ResolvedWebACL(acl))
    var pending: [WAFResource.Reference] = resource.references + [WAFResource.Reference(kind: .logging, arn: acl.arn, path: [])]
    while let reference = pending.popLast() {
      let key: String = WebACLBundle.key(reference.kind, reference.arn)
      guard parts[key] == nil else { continue }
      guard let part = lookup(reference.kind, reference.arn), part.kind == reference.kind else {
        if reference.kind == .logging { continue }
        let reason: String = "the \(reference.kind.rawValue) \(Shown.text(WAFARN(reference.arn)?.name ?? reference.arn)) is not defined"
        throw WAFError(path: reference.path, reason: reason).naming(ruleIn: resource.json)
      }
      parts[key] = part
      pending += part.references.map { WAFResource.Reference(kind: $0.kind, arn: $0.arn, path: reference.path) }
      switch part.content {
      case .ipSet(let ranges): resolved.ipSets[reference.arn] = ranges
      case .patternSet(let patterns): resolved.patternSets[reference.arn] = patterns
      case .ruleGroup(let group): resolved.ruleGroups[reference.arn] = group
      case .logging(let settings): logging = settings
      case .webACL: break
      }
    }
  }

  public init(text: String) throws(WAFError) {
    guard let json = try? JSONValue.parse(Array(text.utf8), limits: JSONLimits(depthMax: 64, bytesMax: .max, valuesMax: .max)),
      json[at: "format"] == JSONValue(WebACLBundle.format)
    else { throw WAFError(path: [], reason: "this version cannot read the format of the web ACL") }
    var parts: [String: WAFResource] = [:]
    for part in json[at: "parts"].members {
      guard let kind = WAFResource.Kind(rawValue: String(part.name.prefix { $0 != " " })) else { continue }
      parts[part.name] = try WAFResource(kind, part.value, spelling: .api)
    }
    try self.init(try WAFResource(.webACL, json[at: "acl"], spelling: .api)) { parts[WebACLBundle.key($0, $1)] }
    waived = json[at: "waived"].strings
  }

  /// The digests of revisions depend on every byte.
  public var text: String {
    let json: JSONValue = [
      "format": JSONValue(WebACLBundle.format), "acl": resource.json, "waived": JSONValue(strings: waived.sorted()),
      "parts": .object(parts.sorted { $0.key < $1.key }.map { JSONMember($0.key, $0.value.json) }),
    ]
    return json.text()
  }
}

/// How an API, a stage or a route names its web ACL.
public enum WebACLAttachment: Hashable, Sendable {
  /// No web ACL, although the API has one.
  case off
  /// Each node looks it up, so it can change without a deployment.
  case arn(String)
  /// The text of a `WebACLBundle`.
  case bundle(String)

  public init(text: String) { self = text == "none" ? .off : text.hasPrefix("{") ? .bundle(text) : .arn(text) }

  /// A bundle can be large, and is looked up for each route.
  public func hash(into hasher: inout Hasher) {
    switch self {
    case .off: break
    case .arn(let text): hasher.combine(text)
    case .bundle(let text): hasher.combine(text.utf8.count)
    }
  }
}

/// Whether a node can enforce a web ACL.
public struct WebACLReview: Sendable {
  /// The managed rule groups and actions that it cannot enforce.
  public var waivers: [String] = []
  /// Those of them that the node's configuration does not waive.
  public var missingWaivers: [String] = []
  /// What is wrong even with all waivers.
  public var error: WAFError?
  public var warnings: [String] = []

  public init() {}

  /// Nil if the node can enforce it as it is.
  public var refusal: WAFError? {
    guard error == nil, !missingWaivers.isEmpty else { return error }
    let names: String = missingWaivers.joined(separator: ", ")
    return WAFError(
      path: ["Rules"],
      reason: "this gateway cannot enforce \(names); to enforce the other rules, add `waf: { waive: [\(names)] }` to tidegate.yaml, "
        + "or give a rule group your own list under `waf.lists`")
  }
}
