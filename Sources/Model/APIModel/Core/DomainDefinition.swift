// A custom domain with the mappings and rules that lead to stages, and the checks of these. Certificates belong to listeners.
import Runtime

/// An API by name or id, or one of its stages.
public struct StageReference: Hashable, Sendable, CustomStringConvertible {
  public var api: String
  /// Nil if the next part of the request's path names the stage.
  public var stage: String?

  public init(api: String, stage: String?) { (self.api, self.stage) = (api, stage) }

  /// Reads `API/stage` or `API`.
  public init(_ text: String) {
    let parts: [String] = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
    self.init(api: parts[0], stage: parts.count > 1 ? parts[1] : nil)
  }

  public var description: String { api + (stage.map { "/\($0)" } ?? "") }
}

/// A domain that an operator gives to APIs (API Gateway developer guide, "Setting up custom domain names").
public struct DomainDefinition: Hashable, Sendable {
  public struct Mapping: Hashable, Sendable {
    /// Without slashes at the ends; empty for the whole domain.
    public var path: String
    public var target: StageReference

    public init(path: String, target: StageReference) { (self.path, self.target) = (path, target) }
  }

  /// A routing rule. Rules apply before mappings, the lowest priority number first.
  public struct Rule: Hashable, Sendable {
    public var priority: Int
    public var condition: RouteCondition
    /// Without slashes at the ends; empty for any path.
    public var basePath: String
    public var stripsBasePath: Bool
    public var target: StageReference

    public init(priority: Int, condition: RouteCondition, basePath: String, stripsBasePath: Bool, target: StageReference) {
      (self.priority, self.condition, self.target) = (priority, condition, target)
      (self.basePath, self.stripsBasePath) = (basePath, stripsBasePath)
    }
  }

  /// The raw values are those of the configuration.
  public enum RoutingMode: String, CaseIterable, Sendable {
    case rulesThenMappings = "rules_then_mappings"
    case rulesOnly = "rules_only"
    case mappingsOnly = "mappings_only"

    /// Takes the names of both versions of AWS's API.
    public init?(awsName: String) {
      guard let mode = Self.allCases.first(where: { [$0.awsName(isV2: false), $0.awsName(isV2: true)].contains(awsName) }) else {
        return nil
      }
      self = mode
    }

    public func awsName(isV2: Bool) -> String {
      let mapping: String = isV2 ? "API_MAPPING" : "BASE_PATH_MAPPING"
      switch self {
      case .rulesThenMappings: return "ROUTING_RULE_THEN_" + mapping
      case .rulesOnly: return "ROUTING_RULE_ONLY"
      case .mappingsOnly: return mapping + "_ONLY"
      }
    }
  }

  /// Who may call a private domain.
  public struct PrivateAccess: Hashable, Sendable {
    /// The `vpc_endpoint` of each listener that serves the domain. Nil for all private listeners.
    public var endpoints: [String]?
    /// A resource policy as JSON text. Without one, nobody may call.
    public var policy: String?

    public init(endpoints: [String]?, policy: String? = nil) {
      self.endpoints = endpoints
      self.policy = policy
    }
  }

  /// A host, whose first label may be `*`.
  public var name: String
  public var mappings: [Mapping]
  public var rules: [Rule]
  /// The name of the trust store for mutual TLS.
  public var trustStore: String?
  /// Nil if it is not stated. Rules and mappings then both apply.
  public var routingMode: RoutingMode?
  public var security: EndpointSecurity = EndpointSecurity()
  /// Nil for a public domain.
  public var privateAccess: PrivateAccess?

  public init(name: String, mappings: [Mapping] = [], rules: [Rule] = [], trustStore: String? = nil) {
    (self.name, self.mappings, self.rules, self.trustStore) = (name, mappings, rules, trustStore)
  }

  /// Where its mappings and rules lead.
  public var targets: [StageReference] { mappings.map(\.target) + rules.map(\.target) }

  /// Whether a request must pass a check before it is routed.
  public var isRestricted: Bool { trustStore != nil || security.isRestricting || privateAccess != nil }

  /// The domain with only some of its mappings and rules.
  public func keeping(where isKept: (StageReference) -> Bool) -> DomainDefinition {
    var result: DomainDefinition = self
    result.mappings.removeAll { !isKept($0.target) }
    result.rules.removeAll { !isKept($0.target) }
    return result
  }

  /// Adds the restrictions of another declaration of this domain, where it has none of its own.
  public mutating func inheritRestrictions(of other: DomainDefinition) {
    trustStore = trustStore ?? other.trustStore
    security = security.restrictions.filled(with: other.security.restrictions)
    guard let own = privateAccess, let added = other.privateAccess else { return privateAccess = privateAccess ?? other.privateAccess }
    let endpoints: [String]? = own.endpoints.map { Set($0 + (added.endpoints ?? [])).sorted() }
    privateAccess = PrivateAccess(endpoints: endpoints, policy: own.policy ?? added.policy)
  }

  /// Everything that is wrong with the domain by itself.
  public func faults() -> [StageFault] {
    var faults: [StageFault] = []
    if let reason = DomainDefinition.nameFault(name) { faults.append(StageFault(path: "name", reason: reason)) }
    var paths: Set<String> = []
    for (index, mapping) in mappings.enumerated() {
      let path = "mappings/\(index)"
      if !paths.insert(mapping.path).inserted {
        faults.append(StageFault(path: path, reason: "another mapping has the path \"\(Shown.text(mapping.path))\""))
      }
      if let reason = DomainDefinition.pathFault(mapping.path) { faults.append(StageFault(path: path, reason: reason)) }
      if mapping.target.api.isEmpty { faults.append(StageFault(path: path, reason: "a mapping names its API")) }
    }
    return faults
  }

  /// RFC 1123 section 2.1; a star stands for one label, the first (same guide, "Wildcard custom domain names").
  private static func nameFault(_ name: String) -> String? {
    let labels = name.split(separator: ".", omittingEmptySubsequences: false)
    if name.utf8.count > 253 || labels.count < 2 { return "a domain has two labels or more, and at most 253 characters" }
    for (index, label) in labels.enumerated() {
      if label == "*", index == 0 { continue }
      if label.contains("*") { return "a wildcard must be the whole first label" }
      let isLabel = !label.isEmpty && label.utf8.count <= 63 && label.utf8.allSatisfy { isLabelByte($0) }
      if !isLabel || label.hasPrefix("-") || label.hasSuffix("-") {
        return "\"\(Shown.text(String(label)))\" is not a domain label; use letters, digits and -"
      }
    }
    return nil
  }

  private static func isLabelByte(_ byte: UInt8) -> Bool {
    MappingSource.isVariable(String(UnicodeScalar(byte))) && byte != UInt8(ascii: "_") || byte == UInt8(ascii: "-")
  }

  /// Same guide, "Working with API mappings for REST APIs": at most 300 of `A-Za-z0-9$-_.+!*'()/`.
  static func pathFault(_ path: String) -> String? {
    let isClean = path.utf8.count <= 300 && path.utf8.allSatisfy { isLabelByte($0) || "$_.+!*'()/".utf8.contains($0) }
    if !isClean { return "a mapping's path has at most 300 letters, digits and $-_.+!*'()/" }
    if path.hasPrefix("/") || path.hasSuffix("/") || path.contains("//") {
      return "a mapping's path has no slash at its ends, and none twice"
    }
    return nil
  }
}
