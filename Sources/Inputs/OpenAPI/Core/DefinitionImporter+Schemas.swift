// Owns the reading of models: the schemas of a document, their references to each other, and the naming of schemas that stand inline.
// What a schema accepts is compiled elsewhere.
import APIModel
import JSONSchema
import Runtime

extension DefinitionImporter {
  /// Where the document has its models.
  var home: [String] { format.isSwagger ? ["definitions"] : ["components", "schemas"] }

  mutating func readModels(_ node: DocumentNode?) {
    guard let node else { return }
    let entries = members(node, "the schemas")
    if entries.count > limits.modelsMax { return refuse(node, "the document has more than \(limits.modelsMax) schemas") }
    for (name, element) in entries {
      if !DefinitionImporter.isModelName(name) {
        warn(element, "\"\(Shown.text(name))\" is not a model name; use letters, digits, dots, - and _; where used, it is renamed")
        continue
      }
      if !name.utf8.allSatisfy(DefinitionImporter.isAlphanumeric) {
        note(element, "AWS allows only letters and digits in a model name, and would refuse \"\(Shown.text(name))\"")
      }
      definition.models[name] = model(element)
    }
  }

  /// OpenAPI section 4.8.7; AWS takes letters and digits.
  private static func isModelName(_ name: String) -> Bool {
    !name.isEmpty && name.utf8.allSatisfy { isAlphanumeric($0) || "._-".utf8.contains($0) }
  }

  /// Makes a model of a schema that is not one of the document's models, so that references can name it.
  private mutating func adopt(_ node: DocumentNode) -> String {
    if let known = adoptedModels[node.pointer] { return known }
    let stem = String(decoding: (node.pointer.tokens.last ?? "").utf8.filter(DefinitionImporter.isAlphanumeric).prefix(64), as: UTF8.self)
    let name = stem + "REF" + String(StableHash.hash(node.pointer.description), radix: 16)
    adoptedModels[node.pointer] = name
    unreadModels.append((name, node))
    return name
  }

  /// Adopted schemas are read last and without recursion, because they may refer to each other.
  mutating func readAdoptedModels() {
    while let (name, node) = unreadModels.popLast() {
      guard definition.models.count < limits.modelsMax else { return refuse(node, "the API has more than \(limits.modelsMax) models") }
      definition.models[name] = model(node)
    }
  }

  private static func isAlphanumeric(_ byte: UInt8) -> Bool {
    MappingSource.isVariable(String(UnicodeScalar(byte))) && byte != UInt8(ascii: "_")
  }

  private mutating func model(_ node: DocumentNode) -> APIDefinition.Model {
    var schema = schema(node, root: node.value, depth: 0)
    // As objects, which can name their dialect and be exported.
    if let accepts = schema.boolValue { schema = .object(accepts ? [] : [JSONMember("not", .object([]))]) }
    let description = schema["description"]?.stringValue
    // OpenAPI 3.1 section 4.8.24: without a word on it, its schemas are of draft 2020-12; elsewhere draft 4 is meant.
    if format == .openAPI31, case .object(let members) = schema, schema["$schema"] == nil {
      let dialect = document.root["jsonSchemaDialect"]?.stringValue ?? "https://json-schema.org/draft/2020-12/schema"
      schema = .object([JSONMember("$schema", .string(dialect))] + members)
    }
    return APIDefinition.Model(description: description, schema: schema)
  }

  /// The name of the model that a schema stands for. One that has none gets a name made of its content, so that a second import gives
  /// the same.
  mutating func modelName(_ node: DocumentNode) -> String? {
    if let reference = node.value["$ref"], !saysMore(node.value, than: reference) {
      let place = DocumentNode(value: reference, pointer: node.pointer.appending("$ref"))
      guard let text = string(place, "$ref") else { return nil }
      return modelReference(text, place)
    }
    let model = model(node)
    let text = model.schema.serialized()
    guard spend(text.count / 16) else { return nil }
    for seed in 0..<UInt64(8) {
      let hash = text.withUnsafeBytes { StableHash.hash($0, seed: seed) }
      let name = "MODEL" + String(hash % 0xFF_FFFF_FFFF, radix: 16, width: 10)
      if let known = definition.models[name] {
        if known == model { return name }
        continue
      }
      guard definition.models.count < limits.modelsMax else { break }
      definition.models[name] = model
      return name
    }
    refuse(node, "the API has more than \(limits.modelsMax) models")
    return nil
  }

  /// Whether a schema with a reference is not just a model's name: it leads into one, or has keywords beside it, which count from OpenAPI
  /// 3.1 on (section 4.8.24).
  private func saysMore(_ schema: JSONValue, than reference: JSONValue) -> Bool {
    if let tokens = reference.stringValue.flatMap({ DocumentPointer(fragment: $0) })?.tokens, tokens.starts(with: home),
      tokens.count > home.count + 1
    {
      return true
    }
    return format == .openAPI31 && schema.objectValue?.contains { !["$ref", "description", "summary"].contains($0.name) } ?? false
  }

  /// - Returns: the model that a reference names as a whole.
  private mutating func modelReference(_ text: String, _ place: DocumentNode) -> String? {
    guard let pointer = schemaLocation(text, place) else { return nil }
    let name = pointer.tokens.last ?? ""
    if pointer.tokens == home + [name], definition.models.contains(name: name) { return name }
    guard let value = references.value(at: pointer, in: document.root) else {
      let near = nearest(name) { $0.definition.models.names }
      fail(place, "\"\(Shown.text(text))\" cannot be resolved: the document has no such schema", suggestion: near)
      return nil
    }
    guard canAdopt(pointer) else {
      fail(place, "\"\(Shown.text(text))\" is not a model; a body refers to #/\(home.joined(separator: "/"))/NAME")
      return nil
    }
    return adopt(DocumentNode(value: value, pointer: pointer))
  }

  /// Whether a location may hold a schema, unlike the document itself, a response or a parameter.
  private func canAdopt(_ pointer: DocumentPointer) -> Bool {
    pointer.tokens.contains { ["schema", "schemas", "definitions"].contains($0) || $0.hasPrefix("x-") }
  }

  /// Where a schema's reference leads. A bare name, or the other specification's path to it, means the model of that name.
  private mutating func schemaLocation(_ text: String, _ place: DocumentNode) -> DocumentPointer? {
    if let name = DefinitionImporter.modelName(ofURL: text) { return DocumentPointer(home + [name]) }
    if references.value(at: DocumentPointer(home + [text]), in: document.root)?.objectValue != nil { return DocumentPointer(home + [text]) }
    guard let pointer = target(text, place) else { return nil }
    let other = format.isSwagger ? ["components", "schemas"] : ["definitions"]
    guard pointer.tokens.starts(with: other), references.value(at: pointer, in: document.root) == nil else { return pointer }
    let moved = DocumentPointer(home + pointer.tokens.dropFirst(other.count))
    return references.value(at: moved, in: document.root) == nil ? pointer : moved
  }

  /// `https://apigateway.amazonaws.com/restapis/ID/models/NAME`, as AWS's own models refer to each other.
  static func modelName(ofURL text: String) -> String? {
    guard text.hasPrefix("https://apigateway."), text.contains("/restapis/") else { return nil }
    let parts = text.split(separator: "/", omittingEmptySubsequences: false)
    guard parts.count >= 3, parts[parts.count - 2] == "models", let name = parts.last, !name.isEmpty else { return nil }
    return String(name)
  }

  // MARK: References inside of schemas

  /// A schema with its references to models in the form that the definition has them.
  private mutating func schema(_ node: DocumentNode, root: JSONValue, depth: Int) -> JSONValue {
    guard case .object(let members) = node.value else {
      // Drafts from 6 on know true and false as schemas.
      if node.value.boolValue != nil { return node.value }
      mismatch(node, "a schema", "an object")
      // The marker stays in the model, so that operations which validate with it are found.
      return .object(MissingValue.occurs(in: node.value.stringValue ?? "") ? [JSONMember("x-missing", node.value)] : [])
    }
    guard depth < limits.schemaDepthMax else {
      refuse(node, "the schema has more than \(limits.schemaDepthMax) levels")
      return node.value
    }
    guard spend(members.count) else { return node.value }
    return .object(
      distinct(members, node).compactMap { member in
        // Schemas made from Mongoose models annotate an id as `{type: string, ref: User}`.
        if member.name == "ref", node.value["type"] != nil, member.value.stringValue?.contains("/") == false { return member }
        let child = DocumentNode(value: member.value, pointer: node.pointer.appending(member.name))
        guard let value = keyword(member.name, child, root: root, depth: depth + 1) else {
          return MissingValue.occurs(in: member.value.stringValue ?? "") ? JSONMember("x-missing-" + member.name, member.value) : nil
        }
        return JSONMember(member.name, value)
      })
  }

  /// The members without those that a later one of the same name replaces.
  private mutating func distinct(_ members: [JSONMember], _ node: DocumentNode) -> [JSONMember] {
    guard let name = node.value.duplicateName else { return members }
    warn(node, "\"\(Shown.text(name))\" appears twice in a schema; the last one is used")
    var seen: Set<String> = []
    return members.reversed().filter { seen.insert($0.name).inserted }.reversed()
  }

  /// - Returns: nil for a keyword that is left out.
  private mutating func keyword(_ name: String, _ node: DocumentNode, root: JSONValue, depth: Int) -> JSONValue? {
    switch (SchemaReferences.holding(name), node.value) {
    case (.reference, _): return reference(node, root: root)
    case (.named, .object(let members)) where node.value["$ref"]?.stringValue != nil:
      let place = DocumentNode(value: node.value["$ref"] ?? .null, pointer: node.pointer.appending("$ref"))
      // Documents that AWS imports have this mistake, so it stays a warning under a validator.
      if !recordMissing(place) { warn(place, "\"\(name)\" lists schemas by name and cannot be a reference; it is ignored") }
      let rest = DocumentNode(value: .object(members.filter { $0.name != "$ref" }), pointer: node.pointer)
      return keyword(name, rest, root: root, depth: depth)
    case (.named, .object(let members)):
      return .object(
        distinct(members, node).map { member in
          // `dependencies` may list names instead.
          if case .array = member.value, name == "dependencies" { return member }
          let child = DocumentNode(value: member.value, pointer: node.pointer.appending(member.name))
          return JSONMember(member.name, schema(child, root: root, depth: depth + 1))
        })
    case (.schemas, _), (.either, .array): return schemas(node, root: root, depth: depth)
    case (.schema, .string(let text)) where ScalarSpelling.flag(text) != nil: return ScalarSpelling.flag(text).map { .bool($0) }
    case (.schema, _), (.either, _): return schema(node, root: root, depth: depth)
    case (.named, _):
      mismatch(node, "\"\(name)\"", "an object")
      return nil
    case (.data, _): return dataKeyword(name, node)
    }
  }

  /// Converts YAML's spellings of numbers and flags, and leaves out two mistakes that AWS's parser also drops.
  private mutating func dataKeyword(_ name: String, _ node: DocumentNode) -> JSONValue? {
    switch (name, node.value) {
    case ("required", .bool), ("required", .string), ("required", .null):
      mismatch(node, "\"required\"", "an array of property names")
      return nil
    case ("type", .string(let type)) where !["null", "boolean", "object", "array", "number", "string", "integer"].contains(type):
      fail(node, "\"\(Shown.text(type))\" is not a type of JSON Schema")
      return nil
    case (_, .array) where name != "required" && NearMiss.nearest(to: name, among: ["required"]) != nil:
      warn(node, "\"\(Shown.text(name))\" is not a keyword of JSON Schema and checks nothing", suggestion: "required")
      return node.value
    case (_, .string) where DefinitionImporter.resemblesReference(name):
      ignore(node, "\"\(Shown.text(name))\" is not a keyword of JSON Schema", suggestion: "$ref")
      return node.value
    case (_, .string(let text)):
      let isBound = name.hasPrefix("min") || name.hasPrefix("max") || name.hasPrefix("exclusiveM") || name == "multipleOf"
      let isFlag = name.hasPrefix("exclusiveM") || ["uniqueItems", "nullable", "readOnly", "writeOnly", "deprecated"].contains(name)
      if isBound, let number = ScalarSpelling.number(text) { return .number(number) }
      if isFlag, let flag = ScalarSpelling.flag(text) { return .bool(flag) }
      return (isBound || isFlag) && recordMissing(node) ? nil : node.value
    default: return node.value
    }
  }

  private mutating func schemas(_ node: DocumentNode, root: JSONValue, depth: Int) -> JSONValue? {
    guard case .array(let elements) = node.value else {
      mismatch(node, "a list of schemas", "an array")
      return nil
    }
    return .array(
      elements.enumerated().map { index, element in
        schema(DocumentNode(value: element, pointer: node.pointer.appending(index)), root: root, depth: depth + 1)
      })
  }

  /// A reference to a model, also into one, in the definition's form; a reference within the schema itself stays.
  private mutating func reference(_ node: DocumentNode, root: JSONValue) -> JSONValue? {
    guard let text = node.value.stringValue else {
      // A property may have this name.
      return node.value
    }
    if DefinitionImporter.modelName(ofURL: text) == nil {
      // Anchors, addresses that the schema gives to its own parts, and metaschemas are its compiler's to find.
      if Metaschema.document(SchemaURI(text).document) != nil { return node.value }
      if !text.hasPrefix("#/"), text != "#", namesItsParts(root) { return node.value }
    }
    var table = ReferenceTable()
    let written = DocumentPointer(fragment: text)
    guard spend(written?.tokens.count ?? 0), written?.tokens.count ?? 0 <= limits.schemaDepthMax else { return node.value }
    let isOwn = written.map { table.value(at: $0, in: root) != nil } ?? false
    if isOwn, written?.tokens.starts(with: home) == false { return node.value }
    guard let pointer = schemaLocation(text, node) else { return nil }
    let value = references.value(at: pointer, in: document.root)
    let inModel = pointer.tokens.starts(with: home) ? pointer.tokens.dropFirst(home.count) : []
    if value != nil, value?.stringValue == nil, let name = inModel.first, DefinitionImporter.isModelName(name) {
      return .string(DocumentPointer(["components", "schemas"] + inModel).fragment)
    }
    if isOwn || (value == nil && written != nil && inModel.isEmpty && namesItsParts(root)) { return node.value }
    if let value, canAdopt(pointer) { return .string(APIDefinition.schemaPrefix + adopt(DocumentNode(value: value, pointer: pointer))) }
    fail(node, "\"\(Shown.text(text))\" cannot be resolved: neither the document nor the schema has it", suggestion: near(pointer))
    return nil
  }

  private mutating func namesItsParts(_ schema: JSONValue) -> Bool {
    var open = [schema]
    while let value = open.popLast(), spend(0) {
      if ["id", "$id", "$anchor", "$dynamicAnchor"].contains(where: { value[$0]?.stringValue != nil }) { return true }
      for member in value.objectValue ?? [] {
        switch SchemaReferences.holding(member.name) {
        case .schema, .schemas, .either: open += member.value.arrayValue ?? [member.value]
        case .named: open += member.value.objectValue?.map(\.value) ?? []
        case .reference, .data: break
        }
      }
    }
    return false
  }

  /// Tells of the first fault in models that no validator asks for; those that one does are compiled when they are deployed.
  mutating func checkIdleModels(beside used: Set<String>) {
    let idle = definition.models.names.filter { !used.contains($0) }
    if idle.isEmpty || findings.count(.error) > 0 { return }
    var registry = SchemaRegistry()
    for model in definition.models { registry.add(model.value.schema, named: model.name) }
    let all = idle.map { JSONValue.object([JSONMember("$ref", .string(SchemaRegistry.address(ofModel: $0)))]) }
    do throws(SchemaError) {
      _ = try CompiledSchema(.object([JSONMember("allOf", .array(all))]), registry: registry, options: .restModels)
    } catch {
      guard let owner = SchemaRegistry.modelName(inAddress: error.document), !used.contains(owner) else { return }
      findings.add(.warning, DocumentPointer(home + [owner] + error.way), "\(error.reason); no validator could use this model")
    }
  }

  /// A schema that is nothing but a reference to itself, by however many steps, accepts nothing that could be said.
  mutating func checkModelCycles() {
    var cleared: Set<String> = []
    for entry in definition.models {
      var chain: [String] = []
      var name: String? = entry.name
      while let current = name, !cleared.contains(current) {
        if chain.contains(current) || chain.count > limits.referenceChainMax {
          findings.add(
            .error, DocumentPointer(home + [entry.name]),
            "the schema \"\(Shown.text(entry.name))\" refers to itself, or through more than \(limits.referenceChainMax) others, "
              + "before it says anything")
          break
        }
        chain.append(current)
        name = definition.models[current]?.schema["$ref"]?.stringValue.flatMap { MappingSource.rest($0, APIDefinition.schemaPrefix) }
      }
      cleared.formUnion(chain)
    }
  }
}
