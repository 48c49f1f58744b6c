// Custom domain names and their base path mappings. Both versions of the API show the same records.
import APIModel
import Catalog
import Runtime

enum DomainOperations {
  private static let mappings: String = "/domainnames/{domain}/basepathmappings"

  static let all: [GatewayOperation] = [
    .init("CreateDomainName", "POST /domainnames", 201) { request in
      var input: JSONValue = try request.body.input(
        texts: [
          "certificateName", "certificateArn", "regionalCertificateName", "regionalCertificateArn", "securityPolicy",
          "ownershipVerificationCertificateArn",
        ])
      let endpoint: JSONValue = try request.body[at: "endpointConfiguration"].input(texts: ["ipAddressType"], lists: ["types"])
      input[at: "endpointConfiguration"] = endpoint.filled(with: ["types": ["EDGE"], "ipAddressType": "ipv4"])
      return view(try create(input, request), request)
    },
    .init("GetDomainNames", "GET /domainnames") { request in
      let owner: String? = request.call.parameter("resourceOwner")
      try Constraint.oneOf(owner, ["SELF", "OTHER_ACCOUNTS"], at: "resourceOwner")
      if owner == "OTHER_ACCOUNTS" { return try request.page([]) }
      return try request.page(in: RecordKey.domains) { view($0, request) }
    },
    .init("GetDomainName", "GET /domainnames/{domain}") { view(try domain($0), $0).shownWithTags },
    .init("UpdateDomainName", "PATCH /domainnames/{domain}", 200, [], update),
    .init("DeleteDomainName", "DELETE /domainnames/{domain}", 202, [], delete),
    .init("CreateBasePathMapping", "POST \(mappings)", 201) { request in
      let input: JSONValue = try request.body.input(texts: ["basePath", "restApiId", "stage"])
      return basePathView(try store(mapping: mapping(from: input, id: ControlCall.randomID(6)), request))
    },
    .init("GetBasePathMappings", "GET \(mappings)") { try $0.page(domain($0)[at: "_mappings"].members.map(\.value), view: basePathView) },
    .init("GetBasePathMapping", "GET \(mappings)/{path}") { basePathView(try mapping($0)) },
    .init("UpdateBasePathMapping", "PATCH \(mappings)/{path}") { request in
      let stored: JSONValue = try mapping(request)
      var changed: JSONValue = basePathView(stored)
      // AWS's reference spells one path `/restapiId`.
      try PatchRules(fields: ["/basePath": .text, "/restapiId": .text, "/restApiId": .text, "/stage": .text], listsPaths: true)
        .apply(try request.patches(), to: &changed)
      changed[at: "restApiId"] = changed[at: "restapiId"].or(changed[at: "restApiId"])
      return basePathView(try store(mapping: mapping(from: changed, id: stored.string("apiMappingId")), request))
    },
    .init("DeleteBasePathMapping", "DELETE \(mappings)/{path}", 202) { try delete(mapping: try mapping($0), $0) },
  ]

  private static let rules: PatchRules = PatchRules(fields: [
    "/certificateName": .optionalText, "/certificateArn": .optionalText, "/regionalCertificateName": .optionalText,
    "/regionalCertificateArn": .optionalText, "/securityPolicy": .text, "/ownershipVerificationCertificateArn": .optionalText,
    "/endpointConfiguration/types": .list, "/endpointConfiguration/ipAddressType": .text,
    "/mutualTlsAuthentication/truststoreUri": .optionalText, "/mutualTlsAuthentication/truststoreVersion": .optionalText,
  ])

  private static func key(_ name: String) -> String { RecordKey.domains + name.lowercased() }

  static func domain(_ request: GatewayRequest) throws -> JSONValue {
    guard request.call.parameter("domainNameId") == nil else {
      throw ControlError.notFound("Invalid domain name identifier specified: domainNameId names a private domain, and there are none here")
    }
    return try request.record(key(request["domain"]), missing: "Invalid domain name identifier specified")
  }

  static func store(domain: JSONValue, _ request: GatewayRequest) {
    let hasMutualTLS: Bool = ServedDomain(record: domain).trustStore != nil
    request.write(key(domain.string("domainName")), hasMutualTLS ? domain : domain.omitting(["mutualTlsAuthentication"]))
  }

  static func arn(_ domain: JSONValue, _ request: GatewayRequest) -> JSONValue {
    "arn:aws:apigateway:\(request.call.scope.region)::/domainnames/\(domain.string("domainName"))"
  }

  private static func view(_ domain: JSONValue, _ request: GatewayRequest) -> JSONValue {
    let isEdge: Bool = domain[at: "endpointConfiguration"][at: "types"].strings == ["EDGE"]
    var shown: JSONValue = domain.shown.merging(["domainNameStatus": "AVAILABLE", "domainNameArn": arn(domain, request)])
    shown[text: isEdge ? "distributionDomainName" : "regionalDomainName"] = request.call.scope.hostSuffix
    return shown.merging(["routingMode": "BASE_PATH_MAPPING_ONLY"])
  }

  /// Refuses what would look like a protection, or like a secret in use, without being one.
  static func refuseUnsupported(_ body: JSONValue, _ request: GatewayRequest) throws {
    if let uri = ServedDomain(record: body).trustStore, !request.host.hasTrustStore(uri) {
      throw ControlError.badRequest(
        "The trust store is not read from S3. Add \(JSONValue.string(uri).text()) to `trust_stores` on every node.")
    }
    if !body.string("certificatePrivateKey").isEmpty {
      throw ControlError.badRequest("Certificates cannot be uploaded. Add the certificate to a listener in the configuration.")
    }
    if !body.string("policy").isEmpty || body[at: "endpointConfiguration"][at: "types"].strings.contains("PRIVATE") {
      throw ControlError.badRequest("Private domain names and their policies are not supported.")
    }
    if body.string("routingMode").hasPrefix("ROUTING_RULE") { throw ControlError.badRequest("Routing rules are not supported.") }
  }

  static func mutualTLS(_ request: GatewayRequest) throws -> JSONValue {
    try request.body[at: "mutualTlsAuthentication"].input(texts: ["truststoreUri", "truststoreVersion"]).unlessEmpty
  }

  static func create(_ input: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    let name: String = try request.required("domainName")
    if name.isEmpty { throw ControlError.badRequest("No Domain Name specified") }
    if let fault = DomainDefinition(name: name).faults().first { throw ControlError.badRequest("Invalid domain name: \(fault.reason)") }
    try refuseUnsupported(request.body, request)
    guard try request.records.bytes(key(name)) == nil, request.host.catalog.read({ $0.sites.admitsDomain(name) }) else {
      throw ControlError.conflict("The domain name you provided already exists.")
    }
    try request.checkRoom(under: RecordKey.domains, .domains)
    let frame: JSONValue = ["domainName": .string(name), "securityPolicy": "TLS_1_2"]
    let domain: JSONValue = frame.merging(input).merging(["tags": try request.tags(), "mutualTlsAuthentication": try mutualTLS(request)])
    store(domain: domain, request)
    return domain
  }

  private static func update(_ request: GatewayRequest) throws -> JSONValue {
    let patches: [Patch] = try request.patches()
    var changed: JSONValue = try domain(request)
    for patch in patches {
      if patch.op == "replace" && patch.path.hasPrefix("/endpointConfiguration/types/") {
        try RestAPIOperations.setEndpointType(patch, in: &changed[at: "endpointConfiguration"])
      } else {
        try rules.apply(patch, to: &changed)
      }
    }
    try refuseUnsupported(changed, request)
    store(domain: changed, request)
    return view(changed, request).shownWithTags
  }

  static func delete(_ request: GatewayRequest) throws -> JSONValue {
    _ = try domain(request)
    request.delete(key(request["domain"]))
    return .null
  }

  // MARK: mappings

  private static func basePathView(_ mapping: JSONValue) -> JSONValue {
    let view: JSONValue = ["basePath": mapping[at: "apiMappingKey"].unlessEmpty.or("(none)"), "restApiId": mapping[at: "apiId"]]
    return view.merging(mapping.picking(["stage"]))
  }

  private static func mapping(from view: JSONValue, id: String) -> JSONValue {
    let path: String = view.string("basePath")
    let mapping: JSONValue = [
      "apiMappingId": .string(id), "apiMappingKey": .string(path == "(none)" ? "" : path), "apiId": .string(view.string("restApiId")),
    ]
    return mapping.merging(["stage": view[at: "stage"].unlessEmpty])
  }

  private static func mapping(_ request: GatewayRequest) throws -> JSONValue {
    let all: [JSONValue] = try domain(request)[at: "_mappings"].members.map(\.value)
    guard let found = all.first(where: { basePathView($0).string("basePath") == request["path"] }) else {
      throw ControlError.notFound("Invalid base path mapping identifier specified")
    }
    return found
  }

  static func store(mapping: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    var changed: JSONValue = try domain(request)
    let (id, path, api): (String, String, String) = (
      mapping.string("apiMappingId"), mapping.string("apiMappingKey"), mapping.string("apiId")
    )
    guard try request.records.bytes(RecordKey.api(api)) != nil else {
      throw ControlError.badRequest("Invalid REST API identifier specified")
    }
    if let stage = mapping[text: "stage"], try request.records.bytes(RecordKey.stage(api, stage)) == nil {
      throw ControlError.badRequest("Invalid stage identifier specified")
    }
    if changed[at: "_mappings"].members.contains(where: { $0.name != id && $0.value.string("apiMappingKey") == path }) {
      throw ControlError.conflict("\(request.isV2 ? "ApiMapping key" : "Base path") already exists for this domain name")
    }
    var definition = DomainDefinition(name: changed.string("domainName"))
    definition.mappings = [.init(path: path, target: StageReference(api: api, stage: mapping[text: "stage"]))]
    if let fault = definition.faults().first { throw ControlError.badRequest("Invalid base path: \(fault.reason)") }
    changed[at: "_mappings"][at: id] = mapping
    try GatewayLimit.mappings.check(changed[at: "_mappings"].members.count)
    store(domain: changed, request)
    return mapping
  }

  static func delete(mapping: JSONValue, _ request: GatewayRequest) throws -> JSONValue {
    var changed: JSONValue = try domain(request)
    changed[at: "_mappings"][at: mapping.string("apiMappingId")] = .null
    store(domain: changed, request)
    return .null
  }

  /// Refuses to delete an API, or one of its stages, that a domain leads to.
  static func requireUnmapped(_ request: GatewayRequest, stage: String?) throws {
    let names: [String] = try request.list(RecordKey.domains).map(ServedDomain.init).filter { domain in
      domain.mappings.contains { $0.apiID == request.apiID && (stage == nil || $0.stage == stage) }
    }.map(\.name)
    guard !names.isEmpty else { return }
    throw ControlError.badRequest(
      "Deleting \(stage.map { "stage \($0)" } ?? "API \(request.apiID)") failed. Please remove all base path mappings related to it "
        + "in your domains: \(names.joined(separator: ", "))")
  }
}
