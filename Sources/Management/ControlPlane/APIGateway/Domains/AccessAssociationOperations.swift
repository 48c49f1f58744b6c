// Access associations. Each lets the listeners with one `vpc_endpoint` serve a private domain.
import APIModel
import Runtime

enum AccessAssociationOperations {
  static let collection: String = "/domainnameaccessassociations"

  static let all: [GatewayOperation] = [
    .init("CreateDomainNameAccessAssociation", "POST \(collection)", 201, [], create),
    .init("GetDomainNameAccessAssociations", "GET \(collection)") { request in
      if try DomainOperations.listsOtherAccounts(request) { return try request.page([]) }
      let items: [JSONValue] = try request.records.readAll(prefix: RecordKey.domains, as: DomainRecord.self).flatMap { domain in
        domain.associations.names.map { view($0, of: domain, request) }
      }
      return try request.page(items, .member("domainNameAccessAssociationArn"))
    },
    .init("DeleteDomainNameAccessAssociation", "DELETE \(collection)/{association}", 202) { request in
      try delete(request["association"], request)
    },
    .init("RejectDomainNameAccessAssociation", "POST /rejectdomainnameaccessassociations", 202) { request in
      let arn: String = request.call.parameter("domainNameAccessAssociationArn") ?? ""
      guard DomainARN.association(arn)?.domain == DomainARN(request.call.parameter("domainNameArn") ?? "") else {
        throw ControlError.badRequest("The access association does not belong to this domain name.")
      }
      return try delete(arn, request)
    },
  ]

  private static func view(_ endpoint: String, of domain: DomainRecord, _ request: GatewayRequest) -> JSONValue {
    let arn: String = domain.arn.text(ofAssociation: endpoint, region: request.call.scope.region, account: request.call.scope.account)
    return domain.associations[endpoint, default: [:]].merging([
      "domainNameAccessAssociationArn": .string(arn), "domainNameArn": request.arn(of: domain),
      "accessAssociationSourceType": "VPCE", "accessAssociationSource": .string(endpoint),
    ])
  }

  private static func create(_ request: GatewayRequest) throws -> JSONValue {
    try Constraint.oneOf(try request.required("accessAssociationSourceType"), ["VPCE"], at: request.place("accessAssociationSourceType"))
    let endpoint: String = try request.required("accessAssociationSource")
    guard endpoint.utf8.count <= 128, Constraint.isWord(endpoint, allowing: "-_.") else {
      throw ControlError.badRequest("Invalid access association source: it must be the `vpc_endpoint` of a listener.")
    }
    guard let arn = DomainARN(try request.required("domainNameArn")), arn.id != nil else {
      throw ControlError.badRequest("Invalid domain name ARN: it must be that of a private domain name.")
    }
    var domain: DomainRecord = try request.domain(arn.host, id: arn.id)
    if domain.associations.contains(name: endpoint) { throw ControlError.conflict("The domain name access association already exists.") }
    domain.associations[endpoint] = JSONValue.object([]).merging(["tags": try request.tags()])
    try GatewayLimit.associations.check(domain.associations.count)
    return view(endpoint, of: request.store(domain: domain), request)
  }

  /// The domain of an association that must exist.
  static func find(_ text: String, _ request: GatewayRequest) throws -> (domain: DomainRecord, endpoint: String) {
    guard let (arn, endpoint) = DomainARN.association(text) else { throw ControlError.badRequest("Invalid ARN specified in the request") }
    let domain: DomainRecord = try request.domain(arn.host, id: arn.id)
    guard domain.associations.contains(name: endpoint) else {
      throw ControlError.notFound("Invalid domain name access association identifier specified")
    }
    return (domain, endpoint)
  }

  private static func delete(_ arn: String, _ request: GatewayRequest) throws -> JSONValue {
    var (domain, endpoint) = try find(arn, request)
    domain.associations[endpoint] = .none
    request.store(domain: domain)
    return .null
  }
}
