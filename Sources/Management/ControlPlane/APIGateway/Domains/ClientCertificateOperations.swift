// The certificates that stages present to their backends. The cluster generates them, and no call returns their keys.
import APIModel
import Runtime

struct ClientCertificateRecord: JSONRecord {
  var id: String = ""
  var description: String?
  var certificate: String = ""
  /// In seconds since 1970.
  var createdAt: Int = 0
  var expiresAt: Int = 0
  var tags: JSONValue = .null
  var key: String = ""
  /// A certificate has no name, so a scope applies to the first prefix of the key that generated it.
  var scope: String = ""
  var source = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("clientCertificateId", &id)
    map("description", &description)
    map("pemEncodedCertificate", &certificate)
    map("createdDate", &createdAt)
    map("expirationDate", &expiresAt)
    map("tags", &tags)
    map("_key", &key)
    map("_scope", &scope)
  }
}

enum ClientCertificateOperations {
  private static let lifetimeSeconds: Int = 365 * 86_400

  static let all: [GatewayOperation] = [
    .init("GenerateClientCertificate", "POST /clientcertificates", 201, [], generate),
    .init("GetClientCertificates", "GET /clientcertificates") { try $0.page(in: RecordKey.clientCertificates) },
    .init("GetClientCertificate", "GET /clientcertificates/{id}") { request in try request.clientCertificate(request["id"]).shownWithTags },
    .init("UpdateClientCertificate", "PATCH /clientcertificates/{id}") { request in
      var record: JSONValue = try request.clientCertificate(request["id"])
      try PatchRules(fields: ["/description": .text], listsPaths: true).apply(try request.patches(), to: &record)
      request.write(RecordKey.clientCertificates + request["id"], record)
      return record.shownWithTags
    },
    .init("DeleteClientCertificate", "DELETE /clientcertificates/{id}", 202, [], delete),
  ]

  private static func generate(_ request: GatewayRequest) throws -> JSONValue {
    try request.checkRoom(under: RecordKey.clientCertificates, .clientCertificates)
    var record = ClientCertificateRecord(json: try request.body.input(texts: ["description"]))
    record.id = ControlCall.randomID(6)
    record.tags = try request.tags()
    record.scope = request.call.deployer.prefixes.first ?? ""
    record.createdAt = Int(request.call.time.secondsSinceEpoch)
    record.expiresAt = record.createdAt + lifetimeSeconds
    (record.certificate, record.key) = try request.host.generateClientCertificate(id: record.id, seconds: lifetimeSeconds)
    request.write(RecordKey.clientCertificates + record.id, record.json)
    return record.json.shown
  }

  private static func delete(_ request: GatewayRequest) throws -> JSONValue {
    let id: String = request["id"]
    _ = try request.clientCertificate(id)
    // Stages outside the caller's scope count too.
    let users: Int = try request.call.store.unguarded.readAll(prefix: RecordKey.stages, as: StageRecord.self).count {
      $0.clientCertificateID == id
    }
    guard users == 0 else {
      throw ControlError.badRequest("Cannot delete the client certificate \(id), because it is in use by \(users) stage(s).")
    }
    request.delete(RecordKey.clientCertificates + id)
    return .null
  }
}

extension GatewayRequest {
  /// Throws unless it exists and is in the caller's scope.
  func clientCertificate(_ id: String) throws -> JSONValue {
    try record(RecordKey.clientCertificates + id, missing: "Invalid Client Certificate identifier specified")
  }
}

extension PEMCertificate {
  public init(clientCertificate json: JSONValue) {
    let record = ClientCertificateRecord(json: json)
    self.init(name: record.id, chain: record.certificate, key: record.key)
  }
}
