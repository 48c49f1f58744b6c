// Rewrites the document of a WebSocket API into the form of a REST API's, so that one importer and one pipeline serve both.
import APIModel
import Runtime

/// A document with `x-tidegate-websocket`: each path is a slash and a route key, and has one operation with AWS's own values.
struct WebSocketDocument {
  private(set) var root: JSONValue
  /// Nil after an error in the route selection expression.
  private(set) var definition: WebSocketDefinition?
  private(set) var errors: [(pointer: DocumentPointer, message: String)] = []

  private static let validator: String = "websocket"
  private static let success: JSONValue = .string(#"{"statusCode":200}"#)

  /// Nil for any other document.
  init?(_ given: JSONValue) {
    let key: String = WebSocketDefinition.documentKey
    guard let settings = given[key] else { return nil }
    root = given.replacing(key, nil)
    if settings["routeSelectionExpression"]?.stringValue == nil {
      errors.append((DocumentPointer([key]), "a WebSocket API needs a route selection expression, such as $request.body.action"))
    }
    definition = expression(settings["routeSelectionExpression"], at: [key, "routeSelectionExpression"]).map {
      WebSocketDefinition(routeSelection: $0)
    }
    if settings["apiKeySelectionExpression"]?.stringValue?.contains("usageIdentifierKey") == true {
      root = root.replacing(AWSExtension.apiKeySource, "AUTHORIZER")
    }
    var paths: [JSONMember] = given["paths"]?.objectValue ?? []
    // Every handshake runs through a route, so that the API's limits, logs and metrics apply to it.
    let connect: String = "/" + WebSocketDefinition.connectKey
    if !paths.contains(where: { $0.name == connect }) {
      paths.append(JSONMember(connect, .object([JSONMember(AWSExtension.anyMethod, [:])])))
    }
    for index in paths.indices {
      guard let operation = paths[index].value[AWSExtension.anyMethod] else { continue }
      paths[index].value = paths[index].value.replacing(AWSExtension.anyMethod, route(operation, path: paths[index].name))
    }
    let checks: JSONValue = ["validateRequestBody": true, "validateRequestParameters": true]
    root = root.replacing("paths", .object(paths)).replacing(AWSExtension.binaryMediaTypes, ["application/octet-stream"])
      .replacing(AWSExtension.requestValidators, .object([JSONMember(WebSocketDocument.validator, checks)]))
    guard let components = given["components"], let schemes = components["securitySchemes"] else { return }
    root = root.replacing("components", components.replacing("securitySchemes", schemes.mappingValues(WebSocketDocument.scheme)))
  }

  private mutating func expression(_ value: JSONValue?, at tokens: [String]) -> SelectionExpression? {
    guard let text = value?.stringValue ?? value?.numberText else { return nil }
    do throws(SelectionExpression.SyntaxError) { return try SelectionExpression(text) } catch {
      errors.append((DocumentPointer(tokens), error.message))
      return nil
    }
  }

  private mutating func route(_ operation: JSONValue, path: String) -> JSONValue {
    let key: String = String(path.dropFirst())
    let settings: JSONValue = operation[WebSocketDefinition.documentKey] ?? [:]
    let place: [String] = ["paths", path, AWSExtension.anyMethod, WebSocketDefinition.documentKey]
    var route = WebSocketDefinition.Route()
    route.echoes = settings["echo"]?.boolValue ?? false
    route.isTwoWay = route.echoes || settings["twoWay"]?.boolValue ?? false
    route.modelSelection = expression(settings["modelSelectionExpression"], at: place + ["modelSelectionExpression"])
    route.templateSelection = expression(settings["templateSelectionExpression"], at: place + ["templateSelectionExpression"])
    for entry in settings["responseTemplateSelectionExpressions"]?.objectValue ?? [] {
      route.responseTemplateSelections[WebSocketDocument.pattern(entry.name) ?? WebSocketDefinition.defaultKey] = expression(
        entry.value, at: place + ["responseTemplateSelectionExpressions", entry.name])
    }
    let models: [JSONMember] = settings["requestModels"]?.objectValue ?? []
    route.modelKeys = models.map(\.name)
    definition?.routes[key] = route
    if key != WebSocketDefinition.connectKey, operation["security"]?.arrayValue?.isEmpty == false {
      errors.append(
        (DocumentPointer(place.dropLast() + ["security"]), "authorization and API keys apply to $connect only; move them there"))
    }

    let integration: JSONValue = WebSocketDocument.integration(operation[AWSExtension.integration])
    let declared: [JSONMember] = settings["requestParameters"]?.objectValue ?? []
    let mapped: [String] = (integration["requestParameters"]?.objectValue ?? []).compactMap(\.value.stringValue)
    let content: [JSONMember] = models.enumerated().map { index, model in
      JSONMember(
        WebSocketDefinition.modelType(index), ["schema": ["$ref": .string("#/components/schemas/\(model.value.stringValue ?? "")")]])
    }
    let headers: [JSONMember] = (integration["responses"]?.objectValue ?? []).flatMap { $0.value["responseParameters"]?.objectValue ?? [] }
      .reduce(into: Set<String>()) { $0.insert(String($1.name.dropFirst("method.response.header.".count))) }
      .sorted().map { JSONMember($0, ["schema": ["type": "string"]]) }
    var result: JSONValue = operation.replacing(WebSocketDefinition.documentKey, nil).replacing(AWSExtension.integration, integration)
      .replacing("parameters", WebSocketDocument.parameters(declared, mapped: mapped))
      .replacing("responses", ["200": ["description": "Response", "headers": .object(headers)]])
    if !content.isEmpty { result = result.replacing("requestBody", ["content": .object(content)]) }
    return content.isEmpty && declared.isEmpty ? result : result.replacing(AWSExtension.requestValidator, .string(Self.validator))
  }

  /// A route without an integration succeeds, as a mock does.
  private static func integration(_ given: JSONValue?) -> JSONValue {
    var result: JSONValue = given ?? ["type": "mock"]
    let type: String = result["type"]?.stringValue?.lowercased() ?? ""
    if type == "mock" {
      if result["requestTemplates"]?.objectValue?.isEmpty ?? true { result = result.replacing("requestTemplates", ["$default": success]) }
    } else if result["httpMethod"]?.stringValue.map({ $0.uppercased() == "ANY" || type == "aws_proxy" }) ?? true {
      result = result.replacing("httpMethod", "POST")
    }
    if let parameters = result["requestParameters"] {
      result = result.replacing("requestParameters", parameters.mappingValues { $0.stringValue.map { .string(restName($0)) } ?? $0 })
    }
    if type.hasSuffix("_proxy") { return result.replacing("responses", nil) }
    var responses: [JSONMember] = (result["responses"]?.objectValue ?? []).map { entry in
      let parameters: [JSONMember] = (entry.value["responseParameters"]?.objectValue ?? []).map { JSONMember(restName($0.name), $0.value) }
      let response: JSONValue = entry.value.replacing("statusCode", "200").replacing("responseParameters", .object(parameters))
      return JSONMember(pattern(entry.name) ?? "default", response)
    }
    if !responses.contains(where: { $0.name == "default" }) { responses.append(JSONMember("default", ["statusCode": "200"])) }
    return result.replacing("responses", .object(responses))
  }

  /// The regular expression in the key of an integration response, which stands between slashes. Nil for `$default`.
  private static func pattern(_ key: String) -> String? {
    if key == WebSocketDefinition.defaultKey || key == "default" || key == "//" || key.isEmpty { return nil }
    return key.count > 2 && key.hasPrefix("/") && key.hasSuffix("/") ? String(key.dropFirst().dropLast()) : key
  }

  /// `route.request.header.x` is `method.request.header.x` in a REST API.
  private static func restName(_ name: String) -> String { name.hasPrefix("route.") ? "method." + name.dropFirst(6) : name }

  /// Declares the required parameters, and those that a mapping reads.
  private static func parameters(_ declared: [JSONMember], mapped: [String]) -> JSONValue {
    let required: Set<String> = Set(declared.filter { ($0.value["required"] ?? $0.value).boolValue == true }.map { restName($0.name) })
    let places: [String: String] = [
      "header": "header", "multivalueheader": "header", "querystring": "query", "multivaluequerystring": "query",
    ]
    return .array(
      required.union(mapped).sorted().compactMap { name -> JSONValue? in
        let parts: [Substring] = name.split(separator: ".", maxSplits: 3)
        guard parts.count == 4, name.hasPrefix("method.request."), let place = places[String(parts[2])] else { return .none }
        return .some(["name": .string(String(parts[3])), "in": .string(place), "required": .bool(required.contains(name))])
      })
  }

  /// A WebSocket authorizer runs for every connection, so its result is not cached. An identity source that is one word names a header.
  private static func scheme(_ scheme: JSONValue) -> JSONValue {
    guard var authorizer = scheme[AWSExtension.authorizer], authorizer["type"]?.stringValue?.lowercased() == "request" else {
      return scheme
    }
    if let given = authorizer["identitySource"] {
      let sources: [String] = (given.arrayValue ?? [given]).compactMap(\.stringValue).flatMap { $0.split(separator: ",") }
        .map(DefinitionImporter.trimmed).map { $0.contains(".") ? restName($0) : "method.request.header." + $0 }
      authorizer = authorizer.replacing("identitySource", .string(sources.joined(separator: ",")))
    }
    authorizer = authorizer.replacing("authorizerResultTtlInSeconds", 0).replacing("authorizerPayloadFormatVersion", nil)
    return scheme.replacing(AWSExtension.authorizer, authorizer)
  }
}

extension JSONValue {
  /// The object with a member set, or removed for nil.
  fileprivate func replacing(_ name: String, _ value: JSONValue?) -> JSONValue {
    .object((objectValue ?? []).filter { $0.name != name } + (value.map { [JSONMember(name, $0)] } ?? []))
  }

  fileprivate func mappingValues(_ transform: (JSONValue) -> JSONValue) -> JSONValue {
    objectValue.map { .object($0.map { JSONMember($0.name, transform($0.value)) }) } ?? self
  }
}
