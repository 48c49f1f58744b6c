// Something that a stack has created, and how it is deleted.
import Proxy
import Runtime

struct OwnedResource: Hashable {
  enum Kind: String {
    /// Named by its key in the record store.
    case record
    /// Named by its path in API Gateway's management API.
    case gateway
    /// What a stack adds to an API outside it. Named by the API's path, a space and the stack's name.
    case apiParts
    /// An association. Named by the key of a stage, a space and the ARN of its web ACL.
    case webACL
    case layerVersion, bucket, logGroup
  }

  let kind: Kind
  let name: String

  init(_ kind: Kind, _ name: String) { (self.kind, self.name) = (kind, name) }

  init?(text: String) {
    let parts: [Substring] = text.split(separator: " ", maxSplits: 1)
    guard parts.count == 2, let kind = Kind(rawValue: String(parts[0])) else { return nil }
    self.init(kind, String(parts[1]))
  }

  var text: String { "\(kind.rawValue) \(name)" }

  /// Stages refer to it, and may be older than it.
  var isUsedByStages: Bool { isDeployment || kind == .gateway && name.hasPrefix("/clientcertificates/") }

  var isDeployment: Bool { kind == .gateway && name.split(separator: "/").dropLast().last == "deployments" }

  /// How many stacks own it. Only a domain or a stage can have several owners.
  func ownerCount(_ client: StackClient) throws -> Int {
    try client.call.store.readAll(prefix: StackRecord.prefix).count { $0[at: "owned"].strings.contains(text) }
  }

  private func isSharedStage(_ client: StackClient) throws -> Bool {
    let parts: [String] = name.split(separator: "/").suffix(3).map(String.init)
    return try client.call.store.read(RecordKey.stage(parts[0], parts[parts.count - 1]), as: StageRecord.self)?.isShared == true
  }

  /// It is no error if somebody else has deleted it.
  func delete(_ client: StackClient) throws {
    do {
      switch kind {
      case .record where name.hasPrefix(FirewallRecord.prefix): try client.firewall().delete(name)
      case .webACL:
        let words: [String] = name.split(separator: " ").map(String.init)
        try client.firewall().associate(nil, withStage: words[0], ifItHas: words.last)
      case .record: try client.call.store.change(name) { $0.delete(name) }
      case .layerVersion: try LayerCalls(call: client.call).delete(name)
      case .bucket: try S3Service.deleteBucket(name, client.call)
      case .logGroup: try client.logs("DeleteLogGroup", ["logGroupName": .string(name)])
      case .apiParts:
        let words: [String] = name.split(separator: " ").map(String.init)
        try SharedAPI(client: client, target: words[0]).replace(partsOfStack: words[words.count - 1], with: .null)
      case .gateway:
        if name.contains("/stages/"), try isSharedStage(client), try ownerCount(client) > 1 { return }
        if name.hasPrefix("/v2/domainnames/"), name.split(separator: "/").count == 3, try ownerCount(client) > 1 { return }
        if name.hasPrefix("/usageplans/"), !name.contains("/keys/") { try client.removeStages(ofPlan: name) }
        try client.gateway("DELETE", name)
      }
    } catch let error as ControlError where error.code.contains("NotFound") { return }
  }
}

/// Calls the other services on behalf of a stack.
struct StackClient {
  let environment: StackEnvironment
  let call: ControlCall

  static func segment(_ text: String) -> String { PercentEncoding.encoded(Array(text.utf8), keepsSlashes: false) }

  static func patch(_ operation: String, _ path: String, _ value: String? = nil) -> JSONValue {
    JSONValue.object([]).merging(["op": .string(operation), "path": .string(path), "value": value.map(JSONValue.string) ?? .null])
  }

  @discardableResult
  func gateway(_ method: String, _ target: String, _ body: JSONValue = .null) throws -> JSONValue {
    try send(.apigateway, call.nested(method, target, body: body.isNull ? [] : body.serialized()))
  }

  /// Makes a call whose changes `edit` makes, all in one transaction.
  /// - Parameter document: for an import, which then needs no text.
  func gateway(_ method: String, _ target: String, document: JSONValue? = .none, edit: @escaping (GatewayRequest) throws -> Void) throws {
    let nested: ControlCall = call.nested(method, target)
    nested.document = document
    nested.handler = { request in
      try edit(request)
      return .null
    }
    _ = try send(.apigateway, nested)
  }

  /// Nil if there is no such resource.
  func find(_ path: String) throws -> JSONValue? {
    do { return try gateway("GET", path) } catch let error as ControlError where error.status == 404 { return Optional<JSONValue>.none }
  }

  func patch(_ path: String, _ operations: [JSONValue]) throws {
    if !operations.isEmpty { try gateway("PATCH", path, ["patchOperations": .array(operations)]) }
  }

  /// A plan with stages cannot be deleted.
  func removeStages(ofPlan path: String) throws {
    let names: [String] = UsagePlanOperations.stageNames(try gateway("GET", path))
    try patch(path, names.map { StackClient.patch("remove", "/apiStages", $0) })
  }

  func replaceSettings(ofPlan path: String, with wanted: JSONValue) throws {
    let names: [String] = ["name", "throttle", "quota", "apiStages"]
    try gateway("PATCH", path) { request in
      let stored: JSONValue = try UsagePlanOperations.plan(request["plan"], request)
      _ = try UsagePlanOperations.store(stored.omitting(names).merging(wanted.picking(names)), request)
    }
  }

  func logs(_ operation: String, _ body: JSONValue) throws {
    _ = try send(.logs, call.nested("POST", "/", body: body.serialized(), fields: [("X-Amz-Target", "Logs_20140328.\(operation)")]))
  }

  private func send(_ name: ServiceName, _ nested: ControlCall) throws -> JSONValue {
    guard let service = environment.dispatcher.service(name) else {
      throw ControlError.unavailable("This node does not provide \(name.rawValue).")
    }
    let body: [UInt8] = try service.handle(nested).body
    return (try? JSONValue.parse(body, limits: JSONLimits(bytesMax: .max))) ?? .null
  }
}
