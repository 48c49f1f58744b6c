// The documentation parts of a REST API, and the versions that freeze them.
import APIModel
import Runtime

enum DocumentationOperations {
  private static let parts: String = "/restapis/{api}/documentation/parts"
  private static let versions: String = "/restapis/{api}/documentation/versions"

  static let all: [GatewayOperation] = [
    .init("CreateDocumentationPart", "POST \(parts)", 201, [], create),
    .init("GetDocumentationParts", "GET \(parts)", 200, [], list),
    .init("ImportDocumentationParts", "PUT \(parts)", 200, .rawBody, importParts),
    .init("GetDocumentationPart", "GET \(parts)/{id}") { try part($0).json },
    .init("UpdateDocumentationPart", "PATCH \(parts)/{id}") { request in
      let patches: [Patch] = try request.patches()
      let changed = try PatchRules(fields: ["/properties": .text], listsPaths: true).applying(patches, to: part(request))
      try checkProperties(changed)
      request.rest.documentation[request["id"]] = changed
      return changed.json
    },
    .init("DeleteDocumentationPart", "DELETE \(parts)/{id}", 202) { request in
      try request.requireAPI()
      _ = try part(request)
      request.rest.documentation[request["id"]] = nil
      return .null
    },
    .init("CreateDocumentationVersion", "POST \(versions)", 201, [], createVersion),
    .init("GetDocumentationVersions", "GET \(versions)") { request in
      try request.requireAPI()
      return try request.page(in: RecordKey.documentation(request.apiID, ""))
    },
    .init("GetDocumentationVersion", "GET \(versions)/{version}") { try version($0["version"], $0).shown },
    .init("UpdateDocumentationVersion", "PATCH \(versions)/{version}") { request in
      let patches: [Patch] = try request.patches()
      var changed: JSONValue = try version(request["version"], request)
      try PatchRules(fields: ["/description": .text], listsPaths: true).apply(patches, to: &changed)
      request.write(RecordKey.documentation(request.apiID, request["version"]), changed)
      return changed.shown
    },
    .init("DeleteDocumentationVersion", "DELETE \(versions)/{version}", 202) { request in
      _ = try version(request["version"], request)
      if try request.stages().contains(where: { $0.documentationVersion == request["version"] }) {
        throw ControlError.badRequest("Cannot delete documentation version because there are API Stages associated with it.")
      }
      request.delete(RecordKey.documentation(request.apiID, request["version"]))
      return .null
    },
  ]

  static let extensionName: String = "x-amazon-apigateway-documentation"

  /// The types of locations in the order of AWS's validation error, each with the members that it takes.
  private static let locations: NamedValues<[String]> = [
    "RESPONSE_BODY": ["path", "method", "statusCode"], "RESPONSE": ["path", "method", "statusCode"], "METHOD": ["path", "method"],
    "MODEL": ["name"], "AUTHORIZER": ["name"], "RESPONSE_HEADER": ["path", "method", "statusCode", "name"], "RESOURCE": ["path"],
    "PATH_PARAMETER": ["path", "method", "name"], "REQUEST_BODY": ["path", "method"], "QUERY_PARAMETER": ["path", "method", "name"],
    "API": [], "REQUEST_HEADER": ["path", "method", "name"],
  ]

  private static func part(_ request: GatewayRequest) throws -> DocumentationPart {
    try request.rest.documentation.require(request["id"], missing: "Invalid Documentation part identifier specified")
  }

  static func version(_ name: String, _ request: GatewayRequest) throws -> JSONValue {
    try request.record(RecordKey.documentation(request.apiID, name), missing: "Invalid Documentation version identifier specified")
  }

  /// With the defaults of its type, and its members in one order so that locations can be compared.
  private static func normalized(_ location: JSONValue) -> JSONValue {
    let names: [String] = ["type"] + (locations[location.string("type")] ?? [])
    let filled: JSONValue = location.filled(with: ["path": "/", "method": "*", "statusCode": "*"])
    return .object(names.compactMap { name in filled[name].map { JSONMember(name, $0.numberText.map(JSONValue.string) ?? $0) } })
  }

  private static func checkProperties(_ part: DocumentationPart) throws {
    guard (try? JSONValue.parse(part.properties)) != nil else {
      throw ControlError.badRequest("Invalid documentation part properties specified: they must be valid JSON")
    }
  }

  private static func create(_ request: GatewayRequest) throws -> JSONValue {
    let given: JSONValue = try request.body[at: "location"].input(texts: ["type", "path", "method", "statusCode", "name"])
    let type: String = given.string("type")
    try Constraint.oneOf(type, locations.names, at: request.place("location.type"))
    let properties: String = try request.required("properties")
    try request.requireAPI()
    let location: JSONValue = normalized(given)
    if let extra = given.members.first(where: { location[$0.name] == nil }) {
      throw ControlError.badRequest("Location field '\(extra.name)' is not valid for type '\(type)'.")
    }
    if locations[type]?.contains("name") == true && location["name"] == nil {
      throw ControlError.badRequest("Location field 'name' is required for type '\(type)'.")
    }
    if request.rest.documentation.all.contains(where: { $0.location == location.texts }) {
      let place: String = location.texts.map { "\($0.name) '\($0.value)'" }.joined(separator: ", ")
      throw ControlError.conflict("Documentation part already exists for the specified location: \(place).")
    }
    let part = DocumentationPart(id: ControlCall.randomID(6), location: location.texts, properties: properties)
    try checkProperties(part)
    request.rest.documentation[part.id] = part
    return part.json
  }

  private static func list(_ request: GatewayRequest) throws -> JSONValue {
    try request.requireAPI()
    let call: ControlCall = request.call
    guard [nil, "DOCUMENTED", "UNDOCUMENTED"].contains(call.parameter("locationStatus")) else {
      throw ControlError.badRequest("locationStatus must be DOCUMENTED or UNDOCUMENTED")
    }
    return try request.page(
      request.rest.documentation.all.filter { part in
        let location: NamedValues<String> = part.location
        return ["type", "path"].allSatisfy { call.parameter($0) == nil || call.parameter($0) == location[$0] }
          && call.parameter("name").map { (location["name"] ?? "").contains($0) } != false
          && call.parameter("locationStatus") != "UNDOCUMENTED"
      }.map { $0.json })
  }

  /// The parts in the value of `x-amazon-apigateway-documentation`, by their ids.
  static func table(from documentation: JSONValue?, seed: String) -> PartTable<DocumentationPart> {
    let parts: [DocumentationPart] = (documentation?["documentationParts"]?.elements ?? []).compactMap { part in
      guard locations.contains(name: part[at: "location"].string("type")) else { return nil }
      let location: JSONValue = normalized(part[at: "location"])
      let id: String = String(String(StableHash.hash(seed + location.text()), radix: 36).suffix(6))
      return DocumentationPart(id: id, location: location.texts, properties: part[at: "properties"].or([:]).text())
    }
    return merged(PartTable(), PartTable(parts) { $0.id })
  }

  /// `table` with the parts of `added`, which replace those at the same location.
  static func merged(_ table: PartTable<DocumentationPart>, _ added: PartTable<DocumentationPart>) -> PartTable<DocumentationPart> {
    let replaced: Set<NamedValues<String>> = Set(added.all.map { $0.location })
    var result: PartTable<DocumentationPart> = table
    result.removeAll { replaced.contains($0.location) }
    result.merge(added)
    return result
  }

  private static func importParts(_ request: GatewayRequest) throws -> JSONValue {
    try request.requireAPI()
    guard let root = try? request.host.parseDocument(request.call.request.body).root, root["openapi"] ?? root["swagger"] != nil else {
      throw ControlError.badRequest("Unable to build importer with provided input.")
    }
    let added: PartTable<DocumentationPart> = table(from: root[extensionName], seed: request.call.requestID)
    let overwrites: Bool = request.call.parameter("mode") == "overwrite"
    request.rest.documentation = overwrites ? added : merged(request.rest.documentation, added)
    return ["ids": JSONValue(strings: added.keys)]
  }

  private static func createVersion(_ request: GatewayRequest) throws -> JSONValue {
    let name: String = try request.required("documentationVersion")
    try request.requireAPI()
    let key: String = RecordKey.documentation(request.apiID, name)
    guard try request.records.bytes(key) == nil else { throw ControlError.conflict("Documentation version already exists") }
    try request.checkRoom(under: RecordKey.documentation(request.apiID, ""), .parts)
    let parts: [JSONValue] = request.rest.documentation.all.map { part in
      ["location": part.location.json, "properties": (try? JSONValue.parse(part.properties)) ?? [:]]
    }
    var version: JSONValue = ["version": .string(name), "createdDate": request.now, "_parts": .array(parts)]
    version[text: "description"] = request.body[text: "description"]
    request.write(key, version)
    if var stage = try request.body[text: "stageName"].map(request.stage) {
      stage.documentationVersion = name
      try request.store(stage: stage)
    }
    return version.shown
  }
}
