// Custom domain names as version 1 of the API shows them.
import APIModel
import Runtime

enum DomainOperations {
  static let all: [GatewayOperation] = [
    names, DomainMappingOperations.all, RoutingRuleOperations.all, AccessAssociationOperations.all, ClientCertificateOperations.all,
  ].flatMap { $0 }

  private static let names: [GatewayOperation] = [
    .init("CreateDomainName", "POST /domainnames", 201, [], create),
    .init("GetDomainNames", "GET /domainnames") { request in
      if try listsOtherAccounts(request) { return try request.page([]) }
      return try request.page(in: RecordKey.domains) { view(DomainRecord(json: $0), request) }
    },
    .init("GetDomainName", "GET /domainnames/{domain}") { view(try $0.domain(), $0).shownWithTags },
    .init("UpdateDomainName", "PATCH /domainnames/{domain}", 200, [], update),
    .init("DeleteDomainName", "DELETE /domainnames/{domain}", 202, [], delete),
  ]

  private static let rules: PatchRules = PatchRules(fields: [
    "/certificateName": .optionalText, "/certificateArn": .optionalText, "/regionalCertificateName": .optionalText,
    "/regionalCertificateArn": .optionalText, "/securityPolicy": .text, "/ownershipVerificationCertificateArn": .optionalText,
    "/endpointConfiguration/types": .list, "/endpointConfiguration/ipAddressType": .text,
    "/mutualTlsAuthentication/truststoreUri": .optionalText, "/mutualTlsAuthentication/truststoreVersion": .optionalText,
    "/endpointAccessMode": .optionalText, "/policy": .optionalText, "/routingMode": .text,
  ])

  /// A cluster is one account, so such a listing is empty.
  static func listsOtherAccounts(_ request: GatewayRequest) throws -> Bool {
    let owner: String? = request.call.parameter("resourceOwner")
    try Constraint.oneOf(owner, ["SELF", "OTHER_ACCOUNTS"], at: "resourceOwner")
    return owner == "OTHER_ACCOUNTS"
  }

  private static func view(_ domain: DomainRecord, _ request: GatewayRequest) -> JSONValue {
    let target: JSONValue = domain.isPrivate ? JSONValue.null : .string(request.call.scope.hostSuffix)
    let address: JSONValue = domain.endpointTypes == ["EDGE"] ? ["distributionDomainName": target] : ["regionalDomainName": target]
    return domain.json.shown.merging(address).merging([
      "domainNameStatus": "AVAILABLE", "domainNameArn": request.arn(of: domain), "domainNameId": domain.arn.id.json,
      "routingMode": .string(domain.routingMode.awsName(isV2: false)),
    ])
  }

  private static func create(_ request: GatewayRequest) throws -> JSONValue {
    if !request.body.string("certificatePrivateKey").isEmpty {
      throw ControlError.badRequest("Certificates cannot be uploaded. Add the certificate to a listener in the configuration.")
    }
    let input: JSONValue = try request.body.input(
      texts: [
        "certificateName", "certificateArn", "regionalCertificateName", "regionalCertificateArn", "securityPolicy",
        "ownershipVerificationCertificateArn", "endpointAccessMode", "policy",
      ])
    let endpoint: JSONValue = try request.body[at: "endpointConfiguration"].input(texts: ["ipAddressType"], lists: ["types"])
    var domain = DomainRecord(json: input.droppingEmpty(["endpointAccessMode", "policy"]).merging(["endpointConfiguration": endpoint]))
    if domain.endpointTypes.isEmpty { domain.endpointTypes = ["EDGE"] }
    return view(try request.create(domain: domain), request)
  }

  private static func update(_ request: GatewayRequest) throws -> JSONValue {
    let patches: [Patch] = try request.patches()
    let old: DomainRecord = try request.domain()
    var json: JSONValue = old.json
    for patch in patches {
      if patch.op == "replace" && patch.path.hasPrefix("/endpointConfiguration/types/") {
        try RestAPIOperations.setEndpointType(patch, in: &json[at: "endpointConfiguration"])
      } else {
        try rules.apply(patch, to: &json)
      }
    }
    var changed = DomainRecord(json: json)
    changed.securityPolicy = changed.securityPolicy ?? "TLS_1_2"
    try request.checkRoutingMode(changed.routingModeName)
    try request.check(domain: changed, replacing: old)
    return view(request.store(domain: changed), request).shownWithTags
  }

  static func delete(_ request: GatewayRequest) throws -> JSONValue {
    request.delete(DomainRecord.key(try request.domain().name))
    return .null
  }

  /// Refuses to delete an API, or one of its stages, that a domain leads to.
  static func requireUnmapped(_ request: GatewayRequest, stage: String?) throws {
    let users: [DomainDefinition] = try request.list(RecordKey.domains).map { record in
      ServedDomain(record: record).definition.keeping { $0.api == request.apiID && (stage == nil || $0.stage == stage) }
    }.filter { !$0.targets.isEmpty }
    guard !users.isEmpty else { return }
    let parts: String = users.allSatisfy(\.rules.isEmpty) ? "base path mappings" : "base path mappings and routing rules"
    throw ControlError.badRequest(
      "Deleting \(stage.map { "stage \($0)" } ?? "API \(request.apiID)") failed. Please remove all \(parts) related to it "
        + "in your domains: \(users.map(\.name).joined(separator: ", "))")
  }
}
