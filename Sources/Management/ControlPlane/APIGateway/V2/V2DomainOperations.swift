// Custom domain names and API mappings as version 2 of the API shows them.
import Runtime

enum V2DomainOperations {
  private static let mappings: String = "/v2/domainnames/{domain}/apimappings"

  static let all: [GatewayOperation] = [
    .init("CreateDomainName", "POST /v2/domainnames", 201) { view(try DomainOperations.create(try input($0), $0), $0) },
    .init("GetDomainNames", "GET /v2/domainnames") { request in try request.page(in: RecordKey.domains) { view($0, request) }
    },
    .init("GetDomainName", "GET /v2/domainnames/{domain}") { view(try DomainOperations.domain($0), $0) },
    .init("UpdateDomainName", "PATCH /v2/domainnames/{domain}") { request in
      try DomainOperations.refuseUnsupported(request.body, request)
      var changed: JSONValue = try DomainOperations.domain(request)
      if request.body["domainNameConfigurations"] != nil { changed = changed.merging(try input(request)) }
      changed[at: "mutualTlsAuthentication"] =
        changed[at: "mutualTlsAuthentication"].merging(try DomainOperations.mutualTLS(request)).unlessEmpty
      DomainOperations.store(domain: changed, request)
      return view(changed, request)
    },
    .init("DeleteDomainName", "DELETE /v2/domainnames/{domain}", 204, [], DomainOperations.delete),
    .init("CreateApiMapping", "POST \(mappings)", 201) { request in
      _ = try request.required("stage")
      return try store(["apiMappingId": .string(ControlCall.randomID(6)), "apiMappingKey": ""], request)
    },
    .init("GetApiMappings", "GET \(mappings)") { try $0.page(DomainOperations.domain($0)[at: "_mappings"].members.map(\.value)) },
    .init("GetApiMapping", "GET \(mappings)/{id}", 200, [], mapping),
    .init("UpdateApiMapping", "PATCH \(mappings)/{id}") { try store(try mapping($0), $0) },
    .init("DeleteApiMapping", "DELETE \(mappings)/{id}", 204) { try DomainOperations.delete(mapping: try mapping($0), $0) },
  ]

  /// The members of a domain's configuration, and their names in the record.
  private static let names: [(v2: String, stored: String)] = [
    ("certificateArn", "regionalCertificateArn"), ("certificateName", "regionalCertificateName"), ("securityPolicy", "securityPolicy"),
    ("ownershipVerificationCertificateArn", "ownershipVerificationCertificateArn"),
  ]

  private static func input(_ request: GatewayRequest) throws -> JSONValue {
    let given: JSONValue = try (request.body["domainNameConfigurations"]?[0] ?? [:]).input(
      texts: names.map(\.v2) + ["endpointType", "ipAddressType"])
    var domain: JSONValue = [
      "endpointConfiguration": [
        "types": [given[at: "endpointType"].or("REGIONAL")], "ipAddressType": given[at: "ipAddressType"].or("ipv4"),
      ]
    ]
    for (v2, stored) in names { domain[at: stored] = given[at: v2] }
    return domain
  }

  private static func view(_ domain: JSONValue, _ request: GatewayRequest) -> JSONValue {
    let endpoint: JSONValue = domain[at: "endpointConfiguration"]
    var configuration: JSONValue = [
      "apiGatewayDomainName": .string(request.call.scope.hostSuffix), "domainNameStatus": "AVAILABLE",
      "endpointType": endpoint["types"]?[0] ?? "REGIONAL", "ipAddressType": endpoint[at: "ipAddressType"].or("ipv4"),
    ]
    for (v2, stored) in names { configuration[at: v2] = domain[at: stored].or(domain[at: v2]) }
    return domain.shownWithTags.picking(["domainName", "tags", "mutualTlsAuthentication"]).merging([
      "apiMappingSelectionExpression": "$request.basepath", "domainNameArn": DomainOperations.arn(domain, request),
      "domainNameConfigurations": [configuration], "routingMode": "API_MAPPING_ONLY",
    ])
  }

  private static func mapping(_ request: GatewayRequest) throws -> JSONValue {
    guard let mapping = try DomainOperations.domain(request)["_mappings"]?[request["id"]] else {
      throw ControlError.notFound("Unable to find ApiMapping with ID \(request["id"])")
    }
    return mapping
  }

  private static func store(_ before: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    try DomainOperations.store(mapping: before.merging(request.body.input(texts: ["apiId", "apiMappingKey", "stage"])), request)
  }
}
