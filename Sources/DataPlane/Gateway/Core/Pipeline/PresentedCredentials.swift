// The credentials that a client has presented, as material for a cache key. An authorizer's result is not enough for that, because it may
// be the same for all callers.
import APIModel
import Runtime

struct PresentedCredentials {
  /// These differ between the requests of one caller, and hold no credentials.
  private static let incidentalHeaders: ByteTable<Bool> = ByteTable(
    ["cache-control", "pragma", "connection", "content-length", "traceparent", "tracestate", "x-amzn-trace-id", "x-request-id"].map {
      ($0, true)
    })
  /// A presigned URL's signature, and a bearer token (RFC 6750 §2.3).
  private static let queryCredentials: [StaticString] = ["x-amz-signature", "access_token"]

  private let request: Invocation
  private var bytes: [UInt8] = []

  /// Starts with what the route's authorizers read.
  init(of request: Invocation, for access: AccessRules) {
    self.request = request
    for case let plan as any CredentialPlan in access.authorizers {
      for values in plan.reader.allValues(in: request) { add("identity", values) }
      guard !plan.reader.namesCredentials else { continue }
      // The authorizer may have found them anywhere.
      for field in request.text.fields where !PresentedCredentials.isIncidental(field.name) { add("header", [field.name, field.value]) }
      add("query", [request.text.query])
    }
  }

  /// Adds the usual credentials that only the backend may check.
  ///
  /// - Parameter ignored: `authorization` and `cookie`, if the configuration lets their senders share responses.
  mutating func addUnchecked(ignoring ignored: Set<String>) {
    // A signature differs for each request. Where it has been verified, the principal names the signer.
    let checksAuthorization: Bool = request.operation?.verifiesSignature == true || ignored.contains("authorization")
    for field in request.text.fields {
      if field.isNamed("authorization") && !checksAuthorization { add("authorization", [field.value]) }
      if field.isNamed("cookie") && !ignored.contains("cookie") { add("cookie", [field.value]) }
    }
    guard !checksAuthorization, !request.text.query.isEmpty else { return }
    for parameter in request.query where PresentedCredentials.queryCredentials.contains(where: { parameter.isNamed($0) }) {
      add("parameter", [parameter.name, parameter.value])
    }
  }

  /// Goes before `Principal.cacheKeyMaterial`, which never starts with this length. Empty without credentials.
  var cacheKeyMaterial: [UInt8] {
    guard !bytes.isEmpty else { return [] }
    var material: [UInt8] = []
    material.append(length: 0xFFFF_FFFE)
    material.append(counted: bytes)
    return material
  }

  private mutating func add(_ kind: String, _ values: [ArraySlice<UInt8>]) {
    bytes.append(counted: kind.utf8)
    bytes.append(length: values.count)
    for value in values { bytes.append(counted: value) }
  }

  private static func isIncidental(_ name: ArraySlice<UInt8>) -> Bool { incidentalHeaders[name] != nil || StageCaching.isPerClient(name) }
}
