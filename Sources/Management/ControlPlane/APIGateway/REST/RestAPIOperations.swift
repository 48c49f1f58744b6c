// Creates, reads, updates and deletes REST APIs.
import APIModel
import Runtime

enum RestAPIOperations {
  static let all: [GatewayOperation] = [
    .init("CreateRestApi", "POST /restapis", 201, .createsAPI, create),
    .init("GetRestApis", "GET /restapis") { try $0.page(in: RecordKey.apis, where: { $0["protocolType"] == nil }, view: view) },
    .init("GetRestApi", "GET /restapis/{api}") { request in
      try request.requireAPI()
      return view(request.draft).shownWithTags
    },
    .init("UpdateRestApi", "PATCH /restapis/{api}", 200, [], update),
    .init("DeleteRestApi", "DELETE /restapis/{api}", 202, [], delete),
  ]

  static let endpointTypes: [String] = ["PRIVATE", "EDGE", "REGIONAL"]
  private static let rules: PatchRules = PatchRules(fields: [
    "/name": .text, "/description": .optionalText, "/version": .optionalText, "/apiKeySource": .text, "/policy": .optionalText,
    "/disableExecuteApiEndpoint": .flag, "/endpointConfiguration/ipAddressType": .text, "/endpointConfiguration/vpcEndpointIds": .list,
    "/securityPolicy": .text, "/endpointAccessMode": .text,
  ])

  /// AWS returns the policy with its quotes and slashes escaped once more, and Terraform depends on that.
  static func view(_ draft: JSONValue) -> JSONValue {
    var api = RestAPIRecord(json: draft.shown)
    api.policy = api.policy.map {
      String(JSONValue.string((try? JSONValue.parse($0))?.text() ?? $0).text().dropFirst().dropLast()).replacing("/", with: "\\/")
    }
    return api.json
  }

  private static func create(_ request: GatewayRequest) throws -> JSONValue {
    var input: JSONValue = try request.body.input(
      texts: ["name", "description", "version", "apiKeySource", "policy", "securityPolicy", "endpointAccessMode"],
      flags: ["disableExecuteApiEndpoint"], numbers: ["minimumCompressionSize"], lists: ["binaryMediaTypes"],
      objects: ["endpointConfiguration"])
    let given: JSONValue = try input[at: "endpointConfiguration"].input(texts: ["ipAddressType"], lists: ["types", "vpcEndpointIds"])
    var endpoint = RestAPIRecord.Endpoint(json: given.droppingEmpty(["types", "vpcEndpointIds"]))
    let types: [String] = endpoint.types
    var violations: [String] = []
    if !types.allSatisfy(endpointTypes.contains) {
      let rule: String = "satisfy constraint: [Member must \(Constraint.enumRule(endpointTypes))]"
      violations.append(Constraint.violation("[\(types.joined(separator: ", "))]", at: request.place("endpointConfiguration.types"), rule))
    }
    violations += Constraint.violations(
      endpoint.ipAddressType, ["ipv4", "dualstack"], at: request.place("endpointConfiguration.ipAddressType"))
    try Constraint.check(violations)
    try request.checkEnum("apiKeySource", ["AUTHORIZER", "HEADER"])
    if given[at: "types"] == [] { throw ControlError.badRequest("REGIONAL Configuration and EDGE Configuration cannot be both DISABLED.") }
    if input[text: "description"] == "" { throw ControlError.badRequest("Description cannot be an empty string") }
    if types.count > 1 { throw ControlError.badRequest("Cannot create an api with multiple Endpoint Types.") }
    if types.isEmpty { endpoint.setScope(.edge) }
    endpoint.ipAddressType = endpoint.ipAddressType ?? (endpoint.isPrivate ? "dualstack" : "ipv4")
    input = input.merging(["endpointConfiguration": endpoint.json, "tags": try request.tags(), "createdDate": request.now])

    var definition = APIDefinition(kind: .rest, name: try request.required("name"))
    definition.models = ModelOperations.defaults
    if let source = request.body[text: "cloneFrom"] {
      let missing: String = "Invalid API identifier specified \(request.call.scope.account):\(source)"
      definition = RestDefinition(RestAPIRecord(json: try request.record(RecordKey.api(source), missing: missing))).whole
      definition.description = nil
    }
    request.draft = RestDraft.draft(of: definition, id: request.apiID).json.merging(
      input.droppingEmpty(["binaryMediaTypes", "policy", "securityPolicy", "endpointAccessMode"]))
    try request.checkEndpointSecurity(policy: request.rest.securityPolicy, mode: request.rest.endpointAccessMode)
    try check(request)
    return view(request.draft)
  }

  private static func update(_ request: GatewayRequest) throws -> JSONValue {
    let patches: [Patch] = try request.patches()
    try request.requireAPI()
    for patch in patches {
      if patch.path.hasPrefix("/binaryMediaTypes/") {
        guard ["add", "remove", "replace"].contains(patch.op) else { throw Patch.invalidOperation(["add", "remove", "replace"]) }
        let type: String = patch.tokens.dropFirst().joined(separator: "/")
        let added: String? = patch.op == "add" ? type : patch.op == "replace" ? patch.value.map(Patch.unescaped) : nil
        let others: [String] = request.rest.binaryMediaTypes.filter { $0 != type && $0 != added }
        request.rest.binaryMediaTypes = others + (added.map { [$0] } ?? [])
      } else if patch.path == "/minimumCompressionSize" {
        guard patch.op == "replace" else { throw Patch.invalidOperation(["replace"]) }
        let text: String = patch.value ?? ""
        request.rest.minimumCompressionSize = text.isEmpty ? nil : Int(text) ?? -1
      } else if patch.path.hasPrefix("/endpointConfiguration/types/") {
        request.rest.endpoint.setScope(try scope(patch))
      } else {
        request.rest = try rules.applying([patch], to: request.rest)
        if patch.path == "/securityPolicy" { try request.checkEndpointSecurity(policy: request.rest.securityPolicy, mode: nil) }
        if patch.path == "/endpointAccessMode" { try request.checkEndpointSecurity(policy: nil, mode: request.rest.endpointAccessMode) }
      }
    }
    request.rest.endpoint = .init(json: request.rest.endpoint.json.droppingEmpty(["vpcEndpointIds"]))
    try check(request)
    return view(request.draft).shownWithTags
  }

  static func setEndpointType(_ patch: Patch, in json: inout JSONValue) throws {
    var endpoint = RestAPIRecord.Endpoint(json: json)
    endpoint.setScope(try scope(patch))
    json = endpoint.json
  }

  static func scope(_ patch: Patch) throws -> APIDefinition.Endpoint.Scope {
    guard patch.op == "replace" else {
      throw ControlError.badRequest("Invalid patch operation specified. Must be 'add'|'remove'|'replace'")
    }
    guard let scope = APIDefinition.Endpoint.Scope(rawValue: patch.value ?? "") else {
      throw ControlError.badRequest("Invalid EndpointTypes specified. Valid options are REGIONAL,EDGE,PRIVATE")
    }
    return scope
  }

  static func checkName(_ name: String) throws {
    guard !name.isEmpty, name.utf8.count <= 1_024 else { throw ControlError.badRequest("An API's name must have 1 to 1024 characters") }
  }

  static func check(_ request: GatewayRequest) throws {
    let draft: RestAPIRecord = request.rest
    try checkName(draft.name)
    if let size = draft.minimumCompressionSize, !(0...10_485_760).contains(size) {
      throw ControlError.badRequest("Invalid minimum compression size, must be between 0 and 10485760")
    }
    guard APIDefinition.APIKeySource(rawValue: draft.apiKeySource) != nil else {
      throw ControlError.badRequest("Invalid API Key Source specified. Valid options are HEADER,AUTHORIZER")
    }
    let endpoint: RestAPIRecord.Endpoint = draft.endpoint
    guard ["ipv4", "dualstack"].contains(endpoint.ipAddressType ?? "") else {
      throw ControlError.badRequest("ipAddressType must be either ipv4 or dualstack.")
    }
    if endpoint.isPrivate && endpoint.ipAddressType != "dualstack" {
      throw ControlError.badRequest("Only dualstack ipAddressType is supported for Private APIs.")
    }
    try checkPolicy(of: draft, request)
  }

  static func checkPolicy(of draft: RestAPIRecord, _ request: GatewayRequest) throws {
    if let fault = draft.policy.flatMap(request.host.fault(inPolicy:)) {
      throw ControlError.badRequest(
        "Invalid policy document. Please check the policy syntax and ensure that Principals are valid: \(fault)")
    }
  }

  /// Deletes an API of either version with its stages and deployments.
  static func delete(_ request: GatewayRequest) throws -> JSONValue {
    try request.requireAPI()
    let id: String = request.apiID
    try DomainOperations.requireUnmapped(request, stage: nil)
    for prefix in [RecordKey.stage(id, ""), RecordKey.deployment(id, ""), RecordKey.document(id, ""), RecordKey.documentation(id, "")] {
      request.records.keys(prefix: prefix).forEach(request.delete)
    }
    request.hasAPI = false
    return .null
  }
}
