// Decides whether a member that the importer would ignore is a misspelled or misplaced protection.
import APIModel
import Runtime

extension DefinitionImporter {
  /// Reports a member that is not read: as a warning, or as an error if it could hide a protection.
  ///
  /// - Parameter suggestion: the name that was probably meant.
  mutating func ignore(_ node: DocumentNode, _ message: String, suggestion: String? = nil) {
    let names: [String] = [node.pointer.tokens.last, suggestion].compactMap { $0 }
    let isValidated: Bool = names.contains { validatedNames.contains($0) && Self.demandsSomething($0, node.value) }
    let isProtection: Bool = isValidated || names.contains { hidesProtection($0, node.value) } || isUnknownEndpointType(node)
    if !isProtection, names.contains("$ref") {
      return brokenReferences.append(BrokenReference(node: node, message: message, suggestion: suggestion))
    }
    guard isProtection, !options.isStored else { return warn(node, message + "; it is ignored", suggestion: suggestion) }
    refuse(node, message + ", and ignoring it could leave routes open", suggestion: suggestion)
  }

  /// Reports the members beside the `$ref` of a path or a security scheme.
  mutating func ignoreSiblings(ofReference node: DocumentNode) {
    let siblings: [JSONMember] = (node.value.objectValue ?? []).filter { $0.name != "$ref" }
    guard node.value["$ref"] != nil, !siblings.isEmpty else { return }
    let isProtection: Bool = siblings.contains {
      AWSExtension.protecting.contains($0.name) || hidesProtection($0.name, $0.value, isServed: true)
    }
    guard isProtection, !options.isStored else { return warn(node, "keys next to $ref are ignored") }
    refuse(node, "a protection next to $ref would be ignored; move it into the object that $ref names")
  }

  /// Reads a part in which a mistake in one of these members would weaken request validation.
  mutating func validating<Value>(_ names: Set<String>, _ read: (inout DefinitionImporter) -> Value) -> Value {
    let before: Set<String> = validatedNames
    validatedNames = names
    defer { validatedNames = before }
    return read(&self)
  }

  private static func demandsSomething(_ name: String, _ value: JSONValue) -> Bool {
    guard name == "parameters" else { return isOn(value) }
    return (value.arrayValue ?? [value]).contains { isRequired($0) || $0["$ref"] != nil }
  }

  /// Whether a parameter is one that a request can lack and must have.
  static func isRequired(_ parameter: JSONValue) -> Bool { isOn(parameter["required"] ?? .null) && parameter["in"] != "path" }

  /// Any type that is not one of the public ones may be a misspelled PRIVATE.
  private func isUnknownEndpointType(_ node: DocumentNode) -> Bool {
    let tokens: [String] = node.pointer.tokens
    guard let index = tokens.lastIndex(of: AWSExtension.endpointConfiguration), tokens.dropFirst(index + 1).first == "types" else {
      return false
    }
    return Self.isOn(node.value)
  }

  /// - Parameter isServed: whether requests for an operation in the value still reach this path.
  mutating func hidesProtection(_ name: String, _ value: JSONValue, isServed: Bool = false) -> Bool {
    guard spend(value.objectValue?.count ?? value.arrayValue?.count ?? 0) else { return false }
    switch name.lowercased() {
    case "security": return namesEnforcedScheme(value)
    // The content of a policy or of `x-amazon-apigateway-auth`, indented too far left.
    case "statement": return (value.arrayValue ?? [value]).contains { $0["Principal"] != nil || $0["NotPrincipal"] != nil }
    case "type" where value.stringValue?.uppercased() == "AWS_IAM": return true
    case "types": return (value.arrayValue ?? [value]).contains { $0.stringValue?.uppercased() == "PRIVATE" }
    case AWSExtension.endpointConfiguration, "endpointconfiguration":
      return Self.isOn(value["types"] ?? value["Type"] ?? value["vpcEndpointIds"] ?? (value.objectValue == nil ? value : .null))
        || Self.isOn(value["disableExecuteApiEndpoint"] ?? .null)
    case AWSExtension.requestValidator:
      return (value.arrayValue ?? [value]).contains {
        Self.isOn(document.root[AWSExtension.requestValidators]?[$0.stringValue ?? ""] ?? .null)
      }
    // The second line has the names of SAM, whose properties may be indented into a template's document.
    case AWSExtension.auth, AWSExtension.policy, "disableexecuteapiendpoint", "validaterequestbody", "validaterequestparameters",
      "auth", "authorizer", "defaultauthorizer", "authorizationtype", "apikeyrequired", "resourcepolicy", "mutualtlsauthentication":
      return Self.isOn(value)
    // Data and schemas may have any names, and a scheme protects nothing until an operation names it.
    case "properties", "example", "examples", "schema", "schemas", "definitions", "securityschemes", "securitydefinitions",
      AWSExtension.requestValidators:
      return false
    default:
      // An operation that is left out is not open, unless a wider route takes its requests.
      if value[AWSExtension.integration] != nil, !isServed, !hasWideRoute() { return false }
      return (value.arrayValue ?? []).contains { hidesProtection("", $0) }
        || (value.objectValue ?? []).contains { hidesProtection($0.name, $0.value) }
    }
  }

  private mutating func hasWideRoute() -> Bool {
    let paths: [JSONMember] = document.root["paths"]?.objectValue ?? []
    return spend(paths.count) && paths.contains { $0.name.contains("{") || $0.value[AWSExtension.anyMethod] != nil }
  }

  /// Whether a `security` value names a scheme that API Gateway enforces, or one that the document does not define.
  private mutating func namesEnforcedScheme(_ value: JSONValue) -> Bool {
    let sections: [JSONValue] = [document.root["securityDefinitions"], document.root["components"]?["securitySchemes"]].compactMap { $0 }
    let names: [String] = (value.arrayValue ?? [value]).flatMap { $0.objectValue?.map(\.name) ?? $0.stringValue.map { [$0] } ?? [] }
    guard spend(names.count * sections.reduce(1) { $0 + ($1.objectValue?.count ?? 0) }) else { return false }
    return names.contains { name in
      guard let scheme = sections.lazy.compactMap({ $0[name] }).first else { return name != "NONE" }
      return ["$ref", AWSExtension.authorizer, AWSExtension.authType].contains { scheme[$0] != nil }
        || scheme["name"]?.stringValue?.lowercased() == "x-api-key"
    }
  }

  /// False for a value that turns nothing on, such as `false`, `NONE` or an empty object.
  private static func isOn(_ value: JSONValue) -> Bool {
    switch value {
    case .null: false
    case .bool(let flag): flag
    case .number: true
    case .string(let text): !["", "false", "none", "regional", "edge"].contains(text.lowercased())
    case .array(let items): items.contains(where: isOn)
    case .object(let members): members.contains { isOn($0.value) }
    }
  }
}
