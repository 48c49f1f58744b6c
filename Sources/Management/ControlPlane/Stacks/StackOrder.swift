// The stored request for an operation on a stack, with all that another node needs to carry it out.
import AWSWire
import Runtime

/// It is written together with the stack's `IN_PROGRESS` status, never changes, and is deleted together with the final status.
struct StackOrder {
  static let prefix: String = "stack-order/"

  /// Nil deletes the stack.
  let request: StackRequest?
  let keyID: String
  /// The stack's resources before the operation.
  let before: StackRecord
  private let clientRegion: String
  private let scope: AccountScope

  init(_ request: StackRequest?, on stack: StackRecord, _ call: ControlCall) {
    self.request = request
    keyID = call.keyID
    before = stack
    clientRegion = call.clientRegion
    scope = call.scope
  }

  init(json: JSONValue) {
    request = StackRequest.decoded(from: json[at: "request"])
    keyID = json.string("key_id")
    before = StackRecord(json: json[at: "before"])
    clientRegion = json.string("client_region")
    let stored: JSONValue = json[at: "scope"]
    scope = AccountScope(
      account: stored.string("account"), region: stored.string("region"), hostSuffix: stored.string("host_suffix"),
      isSecure: stored.isTrue("is_secure"), port: UInt16(clamping: stored["port"]?.intValue ?? 0))
  }

  var json: JSONValue {
    let stored: JSONValue = [
      "account": .string(scope.account), "region": .string(scope.region), "host_suffix": .string(scope.hostSuffix),
      "is_secure": .bool(scope.isSecure), "port": JSONValue(Int(scope.port)),
    ]
    return [
      "request": request.json, "key_id": .string(keyID), "client_region": .string(clientRegion), "scope": stored,
      "before": before.json.picking(["values", "ids", "owned", "resources", "is_uncertain"]),
    ]
  }

  /// Stands for the call that began the operation.
  func call(on store: RecordStore) -> ControlCall {
    let call = ControlCall(
      SignedRequest(method: "POST", path: "/", query: "", fields: [], body: []), keyID: keyID, scope: scope, store: store)
    call.clientRegion = clientRegion
    return call
  }
}
