// One authenticated call of a management API. Confined to the thread that handles it.
import AWSWire
import Proxy
import Runtime

/// The account and region that the cluster presents to AWS clients.
public struct AccountScope: Sendable, Equatable {
  public var account: String
  public var region: String
  /// An API is served at the host `ID.hostSuffix`.
  public var hostSuffix: String
  /// The scheme and port of the first listener.
  public var isSecure: Bool
  public var port: UInt16

  public init(account: String, region: String, hostSuffix: String, isSecure: Bool, port: UInt16) {
    self.account = account
    self.region = region
    self.hostSuffix = hostSuffix
    self.isSecure = isSecure
    self.port = port
  }

  private var portSuffix: String { port == (isSecure ? 443 : 80) ? "" : ":\(port)" }

  /// The host and port at which clients reach an API.
  public func authority(ofAPI id: String) -> String { "\(id).\(hostSuffix)" + portSuffix }

  public func address(host: String, isWebSocket: Bool) -> String {
    (isWebSocket ? "ws" : "http") + (isSecure ? "s" : "") + "://" + host + portSuffix
  }

  /// The URL at which clients reach an API, without a stage.
  public func address(ofAPI id: String, isWebSocket: Bool = false) -> String {
    address(host: "\(id).\(hostSuffix)", isWebSocket: isWebSocket)
  }
}

public final class ControlCall {
  static let encryptionWarning: String = "the encryption setting is only recorded; data is encrypted if the node has a storage key"

  public let request: SignedRequest
  /// Whether another service has made the call.
  private(set) var isNested: Bool = false
  /// The deployer's access key id.
  public let keyID: String
  public let scope: AccountScope
  /// `GuardedService` replaces it with the deployer's view.
  public internal(set) var store: RecordStore
  public let requestID: String = ControlCall.randomUUID()
  public let time: WallTime = SystemTime().wall()
  /// The percent-decoded parts of the path.
  public let segments: [String]
  /// The decoded query parameters, in order.
  public let query: [(name: String, value: String)]
  /// The region that the client has configured, and prints in addresses.
  public internal(set) var clientRegion: String
  /// Such as `CreateDeployment`. Set it, so that the audit line has it.
  public var operation: String = ""
  /// What the call changes, for the audit line. `change` sets it; set it yourself for a change that writes no record.
  public var auditedResource: String?
  /// For the audit line: what the call has accepted but does not carry out. AWS's responses have no place for it.
  public var warning: String?
  /// Nil for a call that one service makes of another.
  var sessions: DeployerSessions?
  /// Nil for a call that one service makes of another.
  var transfer: CallTransfer?
  /// For presigning addresses. Nil where `transfer` is.
  var access: ControlDispatcher.Access?
  /// Set it to send these bytes instead of the response's body.
  var download: Download?
  /// Set by `Invoke`. Whoever has called the service must start it, and send its response instead of the service's.
  var invocation: PendingInvocation?
  /// For a stack's call of API Gateway: runs instead of the operation's handler, with the same transaction and permissions.
  var handler: ((GatewayRequest) throws -> JSONValue)?
  /// For a stack's import: the parsed document, instead of a body.
  var document: JSONValue?

  public init(_ request: SignedRequest, keyID: String, scope: AccountScope, store: RecordStore) {
    self.request = request
    self.keyID = keyID
    self.scope = scope
    self.store = store
    let authorization: String? = request.fields.first { $0.name.lowercased() == "authorization" }?.value
    clientRegion = ClaimedCredential(authorization: authorization)?.region ?? scope.region
    segments = request.path.utf8.split(separator: UInt8(ascii: "/")).map { ControlCall.decoded($0, plusIsBlank: false) }
    query = request.query.utf8.split(separator: UInt8(ascii: "&")).map { pair in
      let parts = pair.split(separator: UInt8(ascii: "="), maxSplits: 1, omittingEmptySubsequences: false)
      return (ControlCall.decoded(parts[0], plusIsBlank: true), parts.count == 2 ? ControlCall.decoded(parts[1], plusIsBlank: true) : "")
    }
  }

  /// A call that one service makes of another for the same deployer, such as CloudFormation of API Gateway.
  /// - Parameter target: path and query, percent-encoded.
  public func nested(_ method: String, _ target: String, body: [UInt8] = [], fields: [(name: String, value: String)] = []) -> ControlCall {
    let parts: [Substring] = target.split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
    let request = SignedRequest(
      method: method, path: String(parts[0]), query: parts.count == 2 ? String(parts[1]) : "", fields: fields, body: body)
    let call = ControlCall(request, keyID: keyID, scope: scope, store: store)
    (call.clientRegion, call.isNested) = (clientRegion, true)
    return call
  }

  public func parameter(_ name: String) -> String? { query.first { $0.name == name }?.value }

  /// - Parameter name: in lower case.
  public func header(_ name: String) -> String? { request.header(name) }

  /// The body, also of an upload, which is not in `request`.
  var body: any ByteSource { transfer?.upload ?? MemoryBytes(request.body) }

  func makeSpoolFile() throws -> SpoolFile {
    guard let transfer else { throw ControlError(500, "InternalFailure", "A nested call cannot use temporary files.") }
    return try SpoolFile(in: transfer.folder)
  }

  /// The body as a JSON object. An empty body is an empty object.
  public func jsonBody() throws -> JSONValue { try ControlCall.jsonObject(request.body) }

  static func jsonObject(_ text: [UInt8], limits: JSONLimits = JSONLimits(bytesMax: .max)) throws -> JSONValue {
    if text.isEmpty { return .object([]) }
    guard let body = try? JSONValue.parse(text, limits: limits), body.objectValue != nil
    else { throw ControlError(400, "SerializationException", "The request body is not a JSON object.") }
    try requireDistinctMembers(body)
    return body
  }

  /// Runs `RecordStore.change` and marks the call for the audit log.
  public func change<Result>(_ group: String, _ body: (RecordTransaction) throws -> Result) throws -> Result {
    auditedResource = auditedResource ?? group
    return try store.change(group, body)
  }

  /// Lower-case letters and digits by default, as in the ids of APIs.
  public static func randomID(_ length: Int, from alphabet: String = "abcdefghijklmnopqrstuvwxyz0123456789") -> String {
    let letters: [Character] = Array(alphabet)
    return String((0..<length).map { _ in letters[Int.random(in: letters.indices)] })
  }

  public static func randomUUID() -> String { [8, 4, 4, 4, 12].map { randomID($0, from: "0123456789abcdef") }.joined(separator: "-") }

  private static func decoded(_ text: some Sequence<UInt8>, plusIsBlank: Bool) -> String {
    String(decoding: PercentEncoding.decoded(Array(text)[...], plusIsBlank: plusIsBlank), as: UTF8.self)
  }
}

extension SignedRequest {
  /// - Parameter name: in lower case.
  func header(_ name: String) -> String? { fields.first { $0.name.lowercased() == name }?.value }
}

extension LocalResponse {
  /// A JSON response of a management API.
  public static func control(_ body: JSONValue, status: Int = 200, type: String = "application/json") -> LocalResponse {
    LocalResponse(status: status, fields: [("Content-Type", type)], body: body.serialized())
  }
}
