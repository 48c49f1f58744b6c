// Finds, checks and stores the domain that a call names.
import APIModel
import Auth
import Catalog
import Runtime

extension GatewayRequest {
  func domain() throws -> DomainRecord { try domain(self["domain"], id: call.parameter("domainNameId")) }

  /// - Parameter id: optional even for a private domain, because no other domain has its name.
  func domain(_ name: String, id: String?) throws -> DomainRecord {
    let missing: String = "Invalid domain name identifier specified"
    let found = DomainRecord(json: try record(DomainRecord.key(name), missing: missing))
    guard id == nil || id == found.arn.id else { throw ControlError.notFound(missing) }
    return found
  }

  func arn(of domain: DomainRecord) -> JSONValue { .string(domain.arn.text(region: call.scope.region, account: call.scope.account)) }

  /// - Returns: the record as it is stored.
  @discardableResult
  func store(domain: DomainRecord) -> DomainRecord {
    let json: JSONValue = domain.settings.trustStore == nil ? domain.json.omitting(["mutualTlsAuthentication"]) : domain.json
    write(DomainRecord.key(domain.name), json)
    return DomainRecord(json: json)
  }

  func create(domain settings: DomainRecord) throws -> DomainRecord {
    let name: String = try required("domainName")
    if name.isEmpty { throw ControlError.badRequest("No Domain Name specified") }
    if let fault = DomainDefinition(name: name).faults().first { throw ControlError.badRequest("Invalid domain name: \(fault.reason)") }
    var domain: DomainRecord = settings
    domain.name = name
    domain.securityPolicy = domain.securityPolicy ?? "TLS_1_2"
    domain.addressType = domain.addressType ?? (domain.isPrivate ? "dualstack" : "ipv4")
    domain.tags = try tags()
    try readSharedSettings(into: &domain)
    try check(domain: domain, replacing: nil)
    guard try records.bytes(DomainRecord.key(name)) == nil, host.catalog.read({ $0.sites.admitsDomain(name) }) else {
      throw ControlError.conflict("The domain name you provided already exists.")
    }
    try checkRoom(under: RecordKey.domains, .domains)
    return store(domain: domain)
  }

  /// Reads the members that the bodies of both versions have.
  func readSharedSettings(into domain: inout DomainRecord) throws {
    _ = try body[at: "mutualTlsAuthentication"].input(texts: ["truststoreUri", "truststoreVersion"])
    let given = DomainRecord(json: try body.input(texts: ["routingMode"], objects: ["mutualTlsAuthentication"]))
    try checkRoutingMode(given.routingModeName)
    if given.routingModeName != nil { domain.routingMode = given.routingMode }
    domain.trustStore = given.trustStore ?? domain.trustStore
    domain.trustStoreVersion = given.trustStoreVersion ?? domain.trustStoreVersion
  }

  func checkRoutingMode(_ name: String?) throws {
    try Constraint.oneOf(name, DomainDefinition.RoutingMode.allCases.map { $0.awsName(isV2: isV2) }, at: place("routingMode"))
  }

  /// Of a domain or a REST API. Earlier releases stored any text, so pass only what the call changes.
  func checkEndpointSecurity(policy: String?, mode: String?) throws {
    try Constraint.oneOf(policy, EndpointSecurity.Policy.allCases.map(\.rawValue), at: place("securityPolicy"))
    try Constraint.oneOf(mode, EndpointSecurity.AccessMode.allCases.map(\.rawValue), at: place("endpointAccessMode"))
  }

  /// Refuses what would look like a protection without being one.
  func check(domain: DomainRecord, replacing old: DomainRecord?) throws {
    if let uri = domain.settings.trustStore, !host.hasTrustStore(uri) {
      throw ControlError.badRequest(
        "The trust store is not read from S3. Add \(JSONValue.string(uri).text()) to `trust_stores` on every node.")
    }
    try checkEndpointSecurity(policy: domain.securityPolicy == old?.securityPolicy ? nil : domain.securityPolicy, mode: domain.accessMode)
    for type in domain.endpointTypes where domain.endpointTypes != old?.endpointTypes {
      try Constraint.oneOf(type, RestAPIOperations.endpointTypes, at: place(isV2 ? "endpointType" : "endpointConfiguration.types"))
    }
    if let old, old.isPrivate != domain.isPrivate {
      throw ControlError.badRequest("A domain name cannot change between public and private. Delete it, and create it again.")
    }
    guard let policy = domain.policy else { return }
    guard domain.isPrivate else { throw ControlError.badRequest("Only a private domain name can have a policy.") }
    do { _ = try PolicyDocument.ofDomain(domain.name, text: policy) } catch {
      throw ControlError.badRequest("Invalid policy document: \(error)")
    }
  }

  func requireTarget(_ target: StageReference) throws {
    guard try records.bytes(RecordKey.api(target.api)) != nil else {
      throw ControlError.badRequest("Invalid REST API identifier specified")
    }
    if let stage = target.stage, try records.bytes(RecordKey.stage(target.api, stage)) == nil {
      throw ControlError.badRequest("Invalid stage identifier specified")
    }
  }
}
