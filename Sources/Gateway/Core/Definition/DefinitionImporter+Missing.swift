// Traces values that the user has yet to supply to the operations that depend on them, so that those operations are never served.
import Runtime

extension DefinitionImporter {
  /// Records the missing values in a node's text or in its own name.
  ///
  /// - Returns: whether there were any.
  @discardableResult mutating func recordMissing(_ node: DocumentNode) -> Bool {
    let names = MissingValue.names(in: node.value.stringValue ?? "") + MissingValue.names(in: node.pointer.tokens.last ?? "")
    missing += names
    return !names.isEmpty
  }

  /// Runs `read` and returns the missing values that it met, instead of attributing them to the enclosing part.
  mutating func collectingMissing(_ read: (inout DefinitionImporter) -> Void) -> [String] {
    let enclosing = missing
    missing = []
    read(&self)
    defer { missing = enclosing }
    return missing
  }

  /// Reads a part that only describes the API: neither its mistakes nor its missing values affect a request.
  mutating func descriptive(_ read: (inout DefinitionImporter) -> Void) {
    _ = collectingMissing { $0.tolerating(read) }
  }

  /// The missing values in the texts that an integration sends to its backend or to the client. Credentials are not sent.
  static func missingValues(in integration: APIDefinition.Integration) -> [String] {
    var texts = [integration.uri, integration.subtype, integration.tls?.serverNameToVerify].compactMap { $0 }
    if case .vpcLink(let link) = integration.connection { texts.append(link) }
    texts += integration.responses.compactMap(\.selectionPattern) + integration.cacheKeyParameters
    let tables =
      [integration.requestParameters, integration.requestTemplates] + integration.responseParameters.map(\.value)
      + integration.responses.flatMap { [$0.parameters, $0.templates] }
    return texts.flatMap { MissingValue.names(in: $0) } + tables.flatMap { missingValues(in: $0) }
  }

  private static func missingValues(in table: NamedValues<String>) -> [String] {
    table.flatMap { MissingValue.names(in: $0.name) + MissingValue.names(in: $0.value) }
  }

  /// The path with each marker replaced by characters that a path may contain, so that its routes can be listed.
  static func listable(path: String) -> String {
    MissingValue.names(in: path).reduce(path) { path, name in
      path.replacing(MissingValue.marker(name), with: "_" + name.filter { $0.isASCII && ($0.isLetter || $0.isNumber) } + "_")
    }
  }

  /// Adds to each operation the missing values of the whole API and of the models that it validates.
  mutating func attributeMissingValues() {
    var shared = missing + definition.binaryMediaTypes.flatMap { MissingValue.names(in: $0) }
    for entry in definition.gatewayResponses {
      shared += Self.missingValues(in: entry.value.parameters) + Self.missingValues(in: entry.value.templates)
    }
    if definition.kind == .http, let cors = definition.cors {
      shared += (cors.allowOrigins + cors.allowMethods + cors.allowHeaders + cors.exposeHeaders).flatMap { MissingValue.names(in: $0) }
    }
    let (ofAPI, ofModels, validators) = (Self.distinct(shared), missingValuesByModel(), definition.requestValidators)
    func complete(_ operation: inout APIDefinition.Operation) {
      var names = operation.missingValues + ofAPI
      if let validator = operation.requestValidator, validators[validator]?.validatesBody == true {
        names += operation.requestModels.compactMap { ofModels[$0.value] }
      }
      operation.missingValues = Self.distinct(names)
    }
    for resource in definition.resources.indices {
      for method in definition.resources[resource].methods.indices { complete(&definition.resources[resource].methods[method].operation) }
    }
    for route in definition.routes.indices { complete(&definition.routes[route].operation) }
  }

  /// The first few names, each once. One is enough to refuse an operation, and the loader reports them all.
  private static func distinct(_ names: [String]) -> [String] {
    var seen: Set<String> = []
    return Array(names.filter { seen.insert($0).inserted }.prefix(16))
  }

  /// For each incomplete model, one missing value in it or in a model that it refers to.
  private func missingValuesByModel() -> [String: String] {
    var result: [String: String] = [:]
    for model in definition.models { result[model.name] = Self.firstMissingValue(in: model.value.schema) }
    guard !result.isEmpty else { return result }
    var users: [String: [String]] = [:]
    for model in definition.models {
      for name in SchemaReferences.models(in: model.value.schema) { users[name, default: []].append(model.name) }
    }
    var open = result.keys.sorted()
    while let name = open.popLast() {
      for user in users[name] ?? [] where result[user] == nil {
        result[user] = result[name]
        open.append(user)
      }
    }
    return result
  }

  private static func firstMissingValue(in value: JSONValue) -> String? {
    switch value {
    case .string(let text): return MissingValue.names(in: text).first
    case .array(let elements):
      for element in elements { if let name = firstMissingValue(in: element) { return name } }
    case .object(let members):
      for member in members where member.value.stringValue == nil || !["description", "title", "example"].contains(member.name) {
        if let name = MissingValue.names(in: member.name).first ?? firstMissingValue(in: member.value) { return name }
      }
    case .null, .bool, .number: break
    }
    return nil
  }
}
