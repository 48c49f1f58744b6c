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
    .init("GetDocumentationPart", "GET \(parts)/{id}", 200, [], part),
    .init("UpdateDocumentationPart", "PATCH \(parts)/{id}") { request in
      let patches: [Patch] = try request.patches()
      var changed: JSONValue = try part(request)
      try PatchRules(fields: ["/properties": .text], listsPaths: true).apply(patches, to: &changed)
      try checkProperties(changed)
      request.draft[at: "_documentation"][at: request["id"]] = changed
      return changed
    },
    .init("DeleteDocumentationPart", "DELETE \(parts)/{id}", 202) { request in
      try request.requireAPI()
      _ = try part(request)
      request.draft[at: "_documentation"][at: request["id"]] = .null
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
      if try request.stages().contains(where: { $0[text: "documentationVersion"] == request["version"] }) {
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

  private static func part(_ request: GatewayRequest) throws -> JSONValue {
    try request.part("_documentation", request["id"], missing: "Invalid Documentation part identifier specified")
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

  private static func checkProperties(_ part: JSONValue) throws {
    guard (try? JSONValue.parse(Array(part.string("properties").utf8))) != nil else {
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
    if request.parts("_documentation").contains(where: { $0["location"] == location }) {
      let place: String = location.texts.map { "\($0.name) '\($0.value)'" }.joined(separator: ", ")
      throw ControlError.conflict("Documentation part already exists for the specified location: \(place).")
    }
    let part: JSONValue = ["id": .string(ControlCall.randomID(6)), "location": location, "properties": .string(properties)]
    try checkProperties(part)
    request.draft[at: "_documentation"][at: part.string("id")] = part
    return part
  }

  private static func list(_ request: GatewayRequest) throws -> JSONValue {
    try request.requireAPI()
    let call: ControlCall = request.call
    guard [nil, "DOCUMENTED", "UNDOCUMENTED"].contains(call.parameter("locationStatus")) else {
      throw ControlError.badRequest("locationStatus must be DOCUMENTED or UNDOCUMENTED")
    }
    return try request.page(
      request.parts("_documentation").filter { part in
        let location: JSONValue = part[at: "location"]
        return ["type", "path"].allSatisfy { call.parameter($0) == nil || call.parameter($0) == location[text: $0] }
          && call.parameter("name").map { location.string("name").contains($0) } != false
          && call.parameter("locationStatus") != "UNDOCUMENTED"
      })
  }

  /// The parts in the value of `x-amazon-apigateway-documentation`, by their ids.
  static func table(from documentation: JSONValue?, seed: String) -> JSONValue {
    let parts: [JSONMember] = (documentation?["documentationParts"]?.elements ?? []).compactMap { part in
      guard locations.contains(name: part[at: "location"].string("type")) else { return nil }
      let location: JSONValue = normalized(part[at: "location"])
      let id: String = String(String(StableHash.hash(seed + location.text()), radix: 36).suffix(6))
      return JSONMember(id, ["id": .string(id), "location": location, "properties": .string(part[at: "properties"].or([:]).text())])
    }
    return JSONValue.object([]).merging(.object(parts))
  }

  /// `table` with the parts of `added`, which replace those at the same location.
  static func merged(_ table: JSONValue, _ added: JSONValue) -> JSONValue {
    let replaced: Set<JSONValue> = Set(added.members.map { $0.value[at: "location"] })
    return JSONValue.object(table.members.filter { !replaced.contains($0.value[at: "location"]) }).merging(added)
  }

  private static func importParts(_ request: GatewayRequest) throws -> JSONValue {
    try request.requireAPI()
    guard let root = try? request.host.parseDocument(request.call.request.body).root, root["openapi"] ?? root["swagger"] != nil else {
      throw ControlError.badRequest("Unable to build importer with provided input.")
    }
    let added: JSONValue = table(from: root[extensionName], seed: request.call.requestID)
    let overwrites: Bool = request.call.parameter("mode") == "overwrite"
    request.draft[at: "_documentation"] = overwrites ? added : merged(request.draft[at: "_documentation"], added)
    return ["ids": JSONValue(strings: added.members.map(\.name))]
  }

  private static func createVersion(_ request: GatewayRequest) throws -> JSONValue {
    let name: String = try request.required("documentationVersion")
    try request.requireAPI()
    let key: String = RecordKey.documentation(request.apiID, name)
    guard try request.records.bytes(key) == nil else { throw ControlError.conflict("Documentation version already exists") }
    try request.checkRoom(under: RecordKey.documentation(request.apiID, ""), .parts)
    let parts: [JSONValue] = request.parts("_documentation").map { part in
      ["location": part[at: "location"], "properties": (try? JSONValue.parse(Array(part.string("properties").utf8))) ?? [:]]
    }
    var version: JSONValue = ["version": .string(name), "createdDate": request.now, "_parts": .array(parts)]
    version[text: "description"] = request.body[text: "description"]
    request.write(key, version)
    if let stage = request.body[text: "stageName"] {
      try request.store(stage: request.stage(stage).merging(["documentationVersion": .string(name)]))
    }
    return version.shown
  }
}
