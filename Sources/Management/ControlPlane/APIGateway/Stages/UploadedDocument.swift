// Imports the OpenAPI document of a call, and checks that the API's record keeps what the document asks for.
import APIModel
import OpenAPI
import Runtime

/// An OpenAPI document from a call. It is imported from memory, so no `$ref` or include can name a file of the node.
struct UploadedDocument {
  let root: JSONValue
  let definition: APIDefinition
  let warnings: [String]

  static let endpointExtension: String = "x-amazon-apigateway-endpoint-configuration"
  /// Members that restrict no request, or whose content the importer checks as AWS does.
  private static let unprotecting: Set<String> = Set(
    ["info", "description", "summary", "operationId", "externalDocs", "tags", "host", "basePath", "url", "variables", "responses", "flows"]
      + ["example", "examples", "default", "const", "enum", "title", "tokenUrl", "authorizationUrl", "vpcEndpointIds"]
      + ["integration", "integrations", "documentation", "gateway-responses", "binary-media-types"].map { "x-amazon-apigateway-" + $0 })

  /// - Parameter bytes: the text in the call. A stack passes a parsed document instead.
  init(_ bytes: @autoclosure () throws -> [UInt8], kind: APIDefinition.Kind, _ request: GatewayRequest) throws {
    let text: [UInt8] = request.call.document == nil ? try bytes() : []
    guard request.call.document?.textBytesMin ?? text.count <= DefinitionDocument.bytesMax else {
      throw ControlError.limitExceeded("An API definition has at most \(DefinitionDocument.bytesMax) bytes.")
    }
    let document: DefinitionDocument
    do { document = try request.call.document.map { DefinitionDocument(file: "", root: $0) } ?? request.host.parseDocument(text) } catch {
      // AWS gives no reason for a syntax error.
      throw ControlError.badRequest("Invalid OpenAPI input." + ((error as? any DocumentError)?.exceededLimit.map { " " + $0 } ?? ""))
    }
    guard document.root["openapi"] ?? document.root["swagger"] != nil else { throw ControlError.badRequest("Invalid OpenAPI input.") }
    var options = DefinitionImportOptions(kind: kind)
    let basePath: String = request.call.parameter("basepath") ?? request.call.parameter("basePath") ?? "ignore"
    try Constraint.oneOf(basePath, DefinitionImportOptions.BasePath.allCases.map(\.rawValue), at: "basepath")
    options.basePath = .init(rawValue: basePath) ?? .ignore
    let imported = DefinitionImport(document, options)
    guard var definition = imported.definition else { throw UploadedDocument.error("Errors found during import", imported.errors) }
    guard (definition.webSocket != nil) == request.isWebSocket else {
      throw ControlError.badRequest(
        "The document's protocol is not the API's. Create a WebSocket API with CreateApi before you reimport it.")
    }
    try UploadedDocument.requireComplete(definition)
    try UploadedDocument.requireResolved(document.root, at: [])
    if !imported.warnings.isEmpty, request.call.query.contains(where: { $0.name.lowercased() == "failonwarnings" && $0.value == "true" }) {
      throw UploadedDocument.error("Warnings found during import", imported.warnings)
    }
    root = document.root
    warnings = imported.warnings.map(\.message) + UploadedDocument.choosePayloadFormats(in: &definition, request.call)
    self.definition = definition
  }

  /// Applies `admin.import_payload_format`, or returns a warning. `failOnWarnings` ignores it, as release 0.3.0 accepted such imports.
  private static func choosePayloadFormats(in definition: inout APIDefinition, _ call: ControlCall) -> [String] {
    let unstated: [Int] = definition.routes.indices.filter { index in
      guard let integration = definition.routes[index].operation.integration else { return false }
      return integration.payloadFormatVersion == nil && integration.effectivePayloadFormat == "2.0"
    }
    guard definition.kind == .http, let first = unstated.first else { return [] }
    if let format = call.deployer.compatibility.importPayloadFormat {
      for index in unstated { definition.routes[index].operation.integration?.payloadFormatVersion = format }
      return []
    }
    let routes: String = Shown.text(definition.routes[first].key.text) + (unstated.count > 1 ? " and \(unstated.count - 1) more" : "")
    let warning: String =
      "\(routes): a function integration without payloadFormatVersion gets 2.0; add the property, or set `admin.import_payload_format: 1.0`"
    call.warning = warning
    return [warning]
  }

  /// Whether the document says if the default endpoint is disabled. If it does not, an API keeps its setting.
  var statesDefaultEndpoint: Bool {
    definition.endpoint.disablesOwnHost || root[at: UploadedDocument.endpointExtension][at: "disableExecuteApiEndpoint"] == false
  }

  /// Refuses the upload unless the API would be deployed with everything that this document asks for.
  /// - Parameter deployed: the document that a deployment of the API's new record would have.
  func requireKept(in deployed: JSONValue) throws {
    let kept: DefinitionImport = RecentDeployments.imported(deployed, kind: definition.kind)
    guard let part = DefinitionComparison(wanted: definition, kept: kept.partialDefinition).lostPart else { return }
    let cause: String = kept.errors.first.map { " (\($0.message))" } ?? ""
    throw ControlError.badRequest(
      "Errors found during import:\n\tthe API would not keep \(part)\(cause); change it, or serve the document from a configuration file")
  }

  /// Only a file or a stack has its intrinsic functions evaluated. Here the importer would skip one, and the protection in it.
  private static func requireResolved(_ value: JSONValue, at tokens: [String]) throws {
    for (index, element) in value.elements.enumerated() { try requireResolved(element, at: tokens + [String(index)]) }
    for member in value.members {
      if member.name.hasPrefix("Fn::") || (member.name == "Ref" && member.value.stringValue != nil && value.members.count == 1) {
        throw ControlError.badRequest(
          "Errors found during import:\n\t\(DocumentPointer(tokens)): \(Shown.text(member.name)) is not evaluated in an uploaded document; "
            + "replace it with its value, or deploy the document in a stack")
      }
      let isForeign: Bool = member.name.hasPrefix("x-") && !member.name.hasPrefix("x-amazon-apigateway-")
      guard !isForeign, !unprotecting.contains(member.name), member.value.objectValue != nil || member.value.arrayValue != nil else {
        continue
      }
      try requireResolved(member.value, at: tokens + [member.name])
    }
  }

  static func error(_ title: String, _ findings: [DefinitionFinding]) -> ControlError {
    .badRequest("\(title):" + findings.map { "\n\t\($0.pointer): \($0.message)" }.joined())
  }

  /// A record cannot hold the importer's marks on operations with unresolved parts, and such a part may be a protection.
  private static func requireComplete(_ definition: APIDefinition) throws {
    let operations: [APIDefinition.Operation] =
      definition.resources.flatMap { $0.methods.map(\.operation) } + definition.routes.map(\.operation)
    if let name = operations.lazy.flatMap(\.missingValues).first {
      throw ControlError.badRequest("Errors found during import:\n\tthe document has no value for \(Shown.text(name))")
    }
  }
}
