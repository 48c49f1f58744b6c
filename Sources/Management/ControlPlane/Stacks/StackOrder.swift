// The stored request for an operation on a stack, with all that another node needs to carry it out.
import AWSWire
import Runtime

/// It is written together with the stack's `IN_PROGRESS` status, never changes, and is deleted together with the final status.
struct StackOrder {
  static let prefix: String = "stack-order/"

  let json: JSONValue

  init(json: JSONValue) { self.json = json }

  /// - Parameter request: nil deletes the stack.
  init(_ request: StackRequest?, on stack: StackRecord, _ call: ControlCall) {
    let scope: JSONValue = [
      "account": .string(call.scope.account), "region": .string(call.scope.region), "host_suffix": .string(call.scope.hostSuffix),
      "is_secure": .bool(call.scope.isSecure), "port": JSONValue(Int(call.scope.port)),
    ]
    json = [
      "request": request?.json ?? JSONValue.null, "key_id": .string(call.keyID), "client_region": .string(call.clientRegion),
      "scope": scope,
      "before": stack.json.picking(["values", "ids", "owned", "resources", "is_uncertain"]),
    ]
  }

  var request: StackRequest? { json[at: "request"].isNull ? nil : StackRequest(json: json[at: "request"]) }
  var keyID: String { json.string("key_id") }
  /// The stack's resources before the operation.
  var before: StackRecord { StackRecord(json: json[at: "before"]) }

  /// Stands for the call that began the operation.
  func call(on store: RecordStore) -> ControlCall {
    let stored: JSONValue = json[at: "scope"]
    let scope = AccountScope(
      account: stored.string("account"), region: stored.string("region"), hostSuffix: stored.string("host_suffix"),
      isSecure: stored.isTrue("is_secure"), port: UInt16(clamping: stored["port"]?.intValue ?? 0))
    let call = ControlCall(
      SignedRequest(method: "POST", path: "/", query: "", fields: [], body: []), keyID: keyID, scope: scope, store: store)
    call.clientRegion = json.string("client_region")
    return call
  }
}
