// A stage of an API with its variables, canary and settings by method, and the checks of these.
import Runtime

/// A stage of an API (API Gateway developer guide, "Setting up a stage for a REST API").
public struct StageDefinition: Hashable, Sendable {
  /// A share of the requests that another deployment serves.
  public struct Canary: Hashable, Sendable {
    /// 0 to 100.
    public var percentTraffic: Double
    /// They replace the stage's variables, or add to them.
    public var variableOverrides: NamedValues<String> = [:]
    /// A file path, or in a revision the document's number. Nil for the stage's own document.
    public var document: String?
    /// Requests with the same value in this header go to the same side.
    public var stickyHeader: String?

    public init(percentTraffic: Double) { self.percentTraffic = percentTraffic }
  }

  /// The settings of one operation. Nil inherits from the stage or the API; `.some(nil)` turns a setting off.
  public struct MethodSettings: Hashable, Sendable {
    public var throttles: [Throttle]?
    /// What a request counts for in limits.
    public var cost: UInt32 = 1
    public var needsKey: Bool?
    public var priority: RequestPriority = .normal
    public var isDetailed: Bool?
    public var caching: StageCaching??
    public var httpCache: HTTPCacheSettings?
    public var execution: ExecutionLogging??
    public var authorizer: AuthorizerChoice?

    public init() {}
  }

  /// `$default` for the stage of an HTTP API that does not appear in paths.
  public var name: String
  public var variables: NamedValues<String> = [:]
  /// As in `Canary`. Nil for the API's document.
  public var document: String?
  public var canary: Canary?
  /// False keeps the names of the headers that AWS renames to `x-amzn-Remapped-…`.
  public var remapsHeaders: Bool = true
  /// An access log format. Nil inherits the API's.
  public var accessLog: String?
  /// Nil turns the execution log off.
  public var execution: ExecutionLogging?
  /// Shared by the operations that have none of their own. Nil inherits the API's.
  public var throttles: [Throttle]?
  /// Nil turns the stage cache off.
  public var caching: StageCaching?
  /// Whether requests are also counted by operation. Nil inherits the node's setting.
  public var isDetailed: Bool?
  /// By operation, for example `GET /pets/{id}`.
  public var methodSettings: NamedValues<MethodSettings> = [:]
  /// Nil inherits the API's.
  public var webACL: WebACLAttachment?
  /// What the stage presents to HTTPS backends: a name under `client_certificates`, or the id of a generated certificate.
  public var clientCertificate: String?
  /// A layer of `MCPSettings`.
  public var mcp: JSONValue = .null

  public init(name: String) { self.name = name }

  /// The variables that a request has, in the canary or outside of it.
  public func variables(inCanary: Bool) -> NamedValues<String> {
    guard inCanary, let canary else { return variables }
    var result = variables
    result.merge(canary.variableOverrides)
    return result
  }
}

/// What is wrong with a stage or a domain: the way to it in the words of the control plane, and a sentence.
public struct StageFault: Error, Hashable, Sendable, CustomStringConvertible {
  /// For example `variables/host`.
  public let path: String
  public let reason: String

  public init(path: String, reason: String) {
    self.path = path
    self.reason = reason
  }

  public var description: String { path.isEmpty ? reason : "\(path): \(reason)" }
}

extension StageDefinition {
  /// Everything that is wrong, for an API of that definition (same guide, "Amazon API Gateway quotas": stage variables).
  public func faults(for definition: APIDefinition) -> [StageFault] {
    var faults: [StageFault] = []
    let isDefault = name == "$default" && (definition.kind == .http || definition.webSocket != nil)
    if !isDefault && (name.isEmpty || name.utf8.count > 128 || !name.utf8.allSatisfy(StageDefinition.isNameByte)) {
      faults.append(StageFault(path: "name", reason: "a stage's name has 1 to 128 letters, digits, _ and -"))
    }
    faults += StageDefinition.faults(of: variables, at: "variables")
    if let canary {
      if !(0...100).contains(canary.percentTraffic) {
        faults.append(StageFault(path: "canary/percentTraffic", reason: "a share of traffic is 0 to 100 percent"))
      }
      faults += StageDefinition.faults(of: canary.variableOverrides, at: "canary/variables")
    }
    let operations = definition.operationNames
    for entry in methodSettings {
      let path = "methods/\(entry.name)"
      if !operations.contains(entry.name) {
        let near = NearMiss.nearest(to: entry.name, among: operations.sorted())
        let hint = near.map { "; did you mean \"\($0)\"?" } ?? ""
        faults.append(StageFault(path: path, reason: "the API has no such operation\(hint)"))
      }
    }
    return faults
  }

  /// Protected operations that the canary's own definition lacks. Under another name they would be served without the protection.
  public func faults(forCanary definition: APIDefinition) -> [StageFault] {
    var guarded: StageDefinition = StageDefinition(name: name)
    for entry in methodSettings
    where entry.value.needsKey == true || entry.value.authorizer != nil || entry.value.throttles?.isEmpty == false {
      guarded.methodSettings[entry.name] = entry.value
    }
    return guarded.faults(for: definition).map {
      StageFault(path: $0.path, reason: "requires a key or has a limit, but in the canary's document: \($0.reason)")
    }
  }

  /// Operations with a stage cache that cannot have one.
  public var cacheFaults: [StageFault] {
    var faults: [StageFault] = []
    for entry in methodSettings {
      guard case .some(.some) = entry.value.caching else { continue }
      let path: String = "methods/\(entry.name)"
      if entry.value.httpCache?.isEnabled == true {
        faults.append(StageFault(path: path, reason: "has `cache` and `http_cache`; set only one of them"))
      }
      if !["GET", "ANY"].contains(entry.name.prefix { $0 != " " }) {
        faults.append(StageFault(path: path, reason: "only responses to GET are cached"))
      }
    }
    return faults
  }

  private static func faults(of variables: NamedValues<String>, at path: String) -> [StageFault] {
    var faults: [StageFault] = []
    if variables.count > 100 { faults.append(StageFault(path: path, reason: "a stage has at most 100 variables")) }
    for entry in variables {
      if !MappingSource.isVariable(entry.name) || entry.name.utf8.count > 64 {
        faults.append(StageFault(path: "\(path)/\(entry.name)", reason: "a variable's name has 1 to 64 letters, digits and _"))
      }
      // Same guide, "Setting up stage variables": [A-Za-z0-9-._~:/?#&=,]+. The service's error message also lists the space.
      if entry.value.utf8.count > 512 || !entry.value.utf8.allSatisfy({ $0 >= 0x20 && $0 < 0x7F }) {
        let reason: String = "a variable's value has at most 512 visible ASCII characters or spaces; shorten or encode it"
        faults.append(StageFault(path: "\(path)/\(entry.name)", reason: reason))
      }
    }
    return faults
  }

  private static func isNameByte(_ byte: UInt8) -> Bool {
    MappingSource.isVariable(String(UnicodeScalar(byte))) || byte == UInt8(ascii: "-")
  }
}

extension APIDefinition {
  /// Every operation as `GET /pets/{id}`, or a route's key.
  public var operationNames: Set<String> { Set(namedOperations.map(\.name)) }

  public var namedOperations: [(name: String, operation: Operation)] {
    var all: [(name: String, operation: Operation)] = routes.map { ($0.key.text, $0.operation) }
    for resource in resources {
      for method in resource.methods { all.append(("\(method.method.text) \(resource.path)", method.operation)) }
    }
    return all
  }
}
