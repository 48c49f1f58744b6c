// Custom domain names as version 2 of the API shows them.
import APIModel
import Runtime

enum V2DomainOperations {
  static let all: [GatewayOperation] = [
    .init("CreateDomainName", "POST /v2/domainnames", 201) { view(try $0.create(domain: DomainRecord(json: try input($0))), $0) },
    .init("GetDomainNames", "GET /v2/domainnames") { request in
      try request.page(in: RecordKey.domains) { view(DomainRecord(json: $0), request) }
    },
    .init("GetDomainName", "GET /v2/domainnames/{domain}") { view(try $0.domain(), $0) },
    .init("UpdateDomainName", "PATCH /v2/domainnames/{domain}") { request in
      let old: DomainRecord = try request.domain()
      var changed: DomainRecord = old
      if request.body["domainNameConfigurations"] != nil { changed = DomainRecord(json: old.json.merging(try input(request))) }
      try request.readSharedSettings(into: &changed)
      try request.check(domain: changed, replacing: old)
      return view(request.store(domain: changed), request)
    },
    .init("DeleteDomainName", "DELETE /v2/domainnames/{domain}", 204, [], DomainOperations.delete),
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

  private static func view(_ domain: DomainRecord, _ request: GatewayRequest) -> JSONValue {
    let json: JSONValue = domain.json
    var configuration: JSONValue = [
      "apiGatewayDomainName": .string(request.call.scope.hostSuffix), "domainNameStatus": "AVAILABLE",
      "endpointType": .string(domain.endpointTypes.first ?? "REGIONAL"), "ipAddressType": .string(domain.addressType ?? "ipv4"),
    ]
    for (v2, stored) in names { configuration[at: v2] = json[at: stored].or(json[at: v2]) }
    return json.shownWithTags.picking(["domainName", "tags", "mutualTlsAuthentication"]).merging([
      "apiMappingSelectionExpression": "$request.basepath", "domainNameArn": request.arn(of: domain),
      "domainNameConfigurations": [configuration], "routingMode": .string(domain.routingMode.awsName(isV2: true)),
    ])
  }
}
