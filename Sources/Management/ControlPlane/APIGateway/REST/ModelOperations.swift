// The models and request validators of a REST API.
import APIModel
import Runtime

enum ModelOperations {
  static let all: [GatewayOperation] = [
    .init("CreateModel", "POST /restapis/{api}/models", 201, [], create),
    .init("GetModels", "GET /restapis/{api}/models") { request in
      try request.requireAPI()
      return try request.page(request.rest.models.json.members.sorted { $0.name < $1.name }.map { $0.value }, .member("name"))
    },
    .init("GetModel", "GET /restapis/{api}/models/{model}") { request in
      request.call.parameter("flatten") == "true" ? try flattened(request).json : try model(request).json
    },
    .init("GetModelTemplate", "GET /restapis/{api}/models/{model}/default_template") {
      try ModelTemplate.response(for: model($0), among: $0.rest.models.all)
    },
    .init("UpdateModel", "PATCH /restapis/{api}/models/{model}") { request in
      let patches: [Patch] = try request.patches()
      let changed = try PatchRules(fields: ["/description": .text, "/schema": .text], listsPaths: true).applying(
        patches, to: model(request))
      try checkSchema(changed)
      request.rest.models[request["model"]] = changed
      return changed.json
    },
    .init("DeleteModel", "DELETE /restapis/{api}/models/{model}", 202, [], delete),
    .init("CreateRequestValidator", "POST /restapis/{api}/requestvalidators", 201) { request in
      let input: JSONValue = try request.body.input(texts: ["name"], flags: ["validateRequestBody", "validateRequestParameters"])
      if !request.hasAPI { throw ControlError.badRequest("Invalid REST API identifier specified") }
      var validator = ValidatorRecord(json: input.filled(with: ["validateRequestBody": false, "validateRequestParameters": false]))
      validator.id = ControlCall.randomID(6)
      request.rest.validators[validator.id] = validator
      return validator.json
    },
    .init("GetRequestValidators", "GET /restapis/{api}/requestvalidators") { request in
      try request.requireAPI()
      return try request.page(request.rest.validators.encoded)
    },
    .init("GetRequestValidator", "GET /restapis/{api}/requestvalidators/{id}") { try validator($0).json },
    .init("UpdateRequestValidator", "PATCH /restapis/{api}/requestvalidators/{id}") { request in
      let patches: [Patch] = try request.patches()
      let changed: ValidatorRecord = try validatorRules.applying(patches, to: validator(request))
      if patches.contains(where: { $0.path == "/name" }) && changed.name == nil {
        throw ControlError.badRequest("Request Validator name cannot be blank")
      }
      request.rest.validators[request["id"]] = changed
      return changed.json
    },
    .init("DeleteRequestValidator", "DELETE /restapis/{api}/requestvalidators/{id}", 202) { request in
      _ = try validator(request)
      if let (path, method) = request.rest.methods.first(where: { $0.method.validatorID == request["id"] }) {
        throw ControlError.conflict("Cannot delete request validator, is referenced in method: \(path)/\(method.verb)")
      }
      request.rest.validators[request["id"]] = nil
      return .null
    },
  ]

  static let missingValidator: String = "Invalid Request Validator identifier specified"
  private static let draft4: JSONValue = "http://json-schema.org/draft-04/schema#"
  /// The models of a new API.
  static let defaults: NamedValues<APIDefinition.Model> = [
    "Empty": .init(
      description: "This is a default empty schema model", schema: ["$schema": draft4, "title": "Empty Schema", "type": "object"]),
    "Error": .init(
      description: "This is a default error schema model",
      schema: ["$schema": draft4, "title": "Error Schema", "type": "object", "properties": ["message": ["type": "string"]]]),
  ]
  private static let validatorRules: PatchRules = PatchRules(
    fields: ["/name": .text, "/validateRequestParameters": .flag, "/validateRequestBody": .flag], listsPaths: true)

  private static func model(_ request: GatewayRequest) throws -> ModelRecord {
    try request.rest.models.require(request["model"], missing: "Invalid model name specified: \(request["model"])")
  }

  private static func validator(_ request: GatewayRequest) throws -> ValidatorRecord {
    try request.rest.validators.require(request["id"], missing: missingValidator)
  }

  private static func create(_ request: GatewayRequest) throws -> JSONValue {
    let input: JSONValue = try request.body.input(texts: ["name", "description", "schema", "contentType"])
    let name: String = try request.required("name")
    try request.requireAPI()
    try checkName(name)
    guard request.rest.models[name] == nil else { throw ControlError.conflict("Model name already exists for this REST API") }
    var model = ModelRecord(json: input.droppingEmpty(["description"]))
    try checkSchema(model)
    model.id = ControlCall.randomID(6)
    request.rest.models[name] = model
    return model.json
  }

  static func checkName(_ name: String) throws {
    if name.isEmpty { throw ControlError.badRequest("Model name must be non-empty") }
    guard Constraint.isWord(name) else { throw ControlError.badRequest("Model name must be alphanumeric: \(name)") }
  }

  static func checkSchema(_ model: ModelRecord) throws {
    let schema: String = model.schema
    if schema.isEmpty { throw ControlError.badRequest("Model schema must have at least 1 property or array items defined") }
    guard (try? JSONValue.parse(Array(schema.utf8)))?.objectValue != nil else {
      throw ControlError.badRequest("Invalid model specified: Validation Result: warnings : [], errors : [Invalid model schema specified]")
    }
  }

  /// The model with the models that it refers to under `definitions`.
  private static func flattened(_ request: GatewayRequest) throws -> ModelRecord {
    var shown: ModelRecord = try model(request)
    let models: NamedValues<APIDefinition.Model> = ModelSchemas.reachable(from: [request["model"]], in: request.rest.models.all)
    func local(_ schema: JSONValue) -> JSONValue {
      ModelSchemas.mappingReferences(in: schema) { $0.replacing(ModelSchemas.prefix, with: "#/definitions/") }
    }
    guard models.count > 1, var schema = models[request["model"]].map({ local($0.schema) }) else { return shown }
    for entry in models { schema[at: "definitions"][at: entry.name] = local(entry.value.schema) }
    shown.schema = schema.text()
    return shown
  }

  private static func delete(_ request: GatewayRequest) throws -> JSONValue {
    _ = try model(request)
    let name: String = request["model"]
    for (path, method) in request.rest.methods.reversed() {
      let responseModels: [NamedValues<String>.Entry] = method.responses.all.flatMap { $0.models }
      for (side, models) in [("request", Array(method.models)), ("response", responseModels)] {
        guard models.contains(where: { $0.value == name }) else { continue }
        throw ControlError.conflict(
          "Cannot delete model '\(name)', is referenced in method \(side): \(path)/\(method.verb)")
      }
    }
    request.rest.models[name] = nil
    return .null
  }
}

/// Translates the schemas of stored models, which refer to each other by URL, into those of a definition.
enum ModelSchemas {
  static let prefix: String = "#/components/schemas/"

  /// The named models and all that they refer to, in the order of `stored`.
  static func reachable(from names: [String], in stored: [ModelRecord]) -> NamedValues<APIDefinition.Model> {
    let byName: [String: ModelRecord] = Dictionary(stored.map { ($0.name, $0) }) { first, _ in first }
    var found: [String: APIDefinition.Model] = [:]
    var pending: [String] = names
    while let name = pending.popLast() {
      guard found[name] == nil else { continue }
      guard let model = byName[name], let schema = try? JSONValue.parse(Array(model.schema.utf8)) else {
        found[name] = ModelOperations.defaults[name]
        continue
      }
      let mapped: JSONValue = mappingReferences(in: schema) { reference in
        // An anchor is no pointer. A long name is not copied into each reference, which finds its own schema without it.
        if reference.hasPrefix("#") {
          return (reference == "#" || reference.hasPrefix("#/")) && name.utf8.count <= 128
            ? prefix + name + reference.dropFirst() : reference
        }
        guard let range = reference.firstRange(of: "/models/") else { return reference }
        let target: String = reference[range.upperBound...].replacing("#", with: "").description
        pending.append(String(target.prefix { $0 != "/" }))
        return prefix + target
      }
      found[name] = .init(
        contentType: model.contentType ?? "application/json", description: model.description, schema: mapped)
    }
    var models: NamedValues<APIDefinition.Model> = [:]
    for name in stored.map({ $0.name }) + ModelOperations.defaults.names { models[name] = found[name] }
    return models
  }

  static func mappingReferences(in value: JSONValue, _ replace: (String) -> String) -> JSONValue {
    switch value {
    case .array(let elements): return .array(elements.map { mappingReferences(in: $0, replace) })
    case .object(let members):
      return .object(
        members.map { member in
          if member.name == "$ref", let text = member.value.stringValue { return JSONMember(member.name, .string(replace(text))) }
          return JSONMember(member.name, mappingReferences(in: member.value, replace))
        })
    case .null, .bool, .number, .string: return value
    }
  }
}
