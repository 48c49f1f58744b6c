// Traces values that the user has yet to supply to the operations that depend on them, so that those operations are never served.
import APIModel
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

  /// The path with each marker replaced by characters that a path may contain, so that its routes can be listed.
  static func listable(path: String) -> String {
    MissingValue.names(in: path).reduce(path) { path, name in
      path.replacing(MissingValue.marker(name), with: "_" + name.filter { $0.isASCII && ($0.isLetter || $0.isNumber) } + "_")
    }
  }

  /// Adds to each operation the missing values of the whole API and of the models that it validates.
  mutating func attributeMissingValues() {
    let (ofAPI, ofModels, validators) = (Self.distinct(missing), missingValuesByModel(), definition.requestValidators)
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
