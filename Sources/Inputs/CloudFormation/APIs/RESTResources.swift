// Converts the `AWS::ApiGateway::*` resources that make up a REST API into parts of its OpenAPI document.
import Runtime

/// Attaches methods, models, validators, authorizers and gateway responses to their APIs.
struct RESTResources {
  let catalog: APICatalog

  private var stack: Stack { catalog.stack }

  func attach() {
    let methods: [(Resource, APIDraft?)] = stack.take("AWS::ApiGateway::Method").map {
      ($0, catalog.ownerOrForeignAPI(of: $0, kind: .rest))
    }
    for resource in stack.take("AWS::ApiGateway::Resource") { stack.expansion.demand(partMistakes(of: resource)) }
    _ = stack.take("AWS::ApiGateway::Authorizer", "AWS::ApiGateway::RequestValidator")
    for model in stack.take("AWS::ApiGateway::Model") {
      var schema: Node = model["Schema"].or([:])
      if let text = schema.string {
        guard let parsed = try? JSONValue.parse(text) else {
          catalog.owner(of: model)?.block(schema.unresolved.isEmpty ? [model.mistake(at: schema, "Schema is not JSON")] : schema.unresolved)
          continue
        }
        schema = Node(parsed, at: schema.origin)
      }
      catalog.owner(of: model)?.document.addModel(model["Name"].knownText ?? model.localID, schema)
    }
    for response in stack.take("AWS::ApiGateway::GatewayResponse") {
      guard let draft = catalog.owner(of: response), let type = response["ResponseType"].text else { continue }
      var entry: Node = [
        "statusCode": response["StatusCode"].integer.map(Node.init(integer:)) ?? response["StatusCode"],
        "responseParameters": response["ResponseParameters"], "responseTemplates": response["ResponseTemplates"],
      ]
      entry.origin = response.origin
      draft.document.root["x-amazon-apigateway-gateway-responses"][type] = entry
    }
    for case (let method, let draft?) in methods { add(method, to: draft) }
  }

  private func add(_ method: Resource, to draft: APIDraft) {
    guard let member = method["HttpMethod"].text.flatMap(APIDocument.member(forMethod:)) else {
      let unresolved: [String] = method["HttpMethod"].unresolved
      return draft.block(
        unresolved.isEmpty
          ? [method.mistake(at: method["HttpMethod"], "HttpMethod is not an HTTP method; write one such as GET or ANY")] : unresolved)
    }
    var operation: Node = Node(members: [("operationId", method["OperationName"])], at: method.origin)
    operation.doubts = method.doubts + method["RequestParameters"].unresolved + method["RequestModels"].unresolved
    let path: String = path(of: method, in: draft, doubts: &operation.doubts)
    for (expression, required) in method["RequestParameters"].members {
      guard !draft.document.declare(expression, required: required.flag ?? false, in: &operation, at: required.origin) else { continue }
      let message: String = "\(Shown.text(expression)) does not have the form method.request.LOCATION.NAME"
      if required.flag == true, validates("RequestParameters", of: method) {
        operation.doubts.append(method.mistake(at: required, message))
      } else {
        method.warn(at: required, message + " and is ignored")
      }
    }
    draft.document.setRequestModels(models(method["RequestModels"], in: draft), in: &operation)
    operation.doubts += validationMistakes(of: method, in: draft)
    operation["responses"] = [:]
    for response in method["MethodResponses"].items {
      let headers: [String] = response["ResponseParameters"].members.compactMap { $0.name.after("method.response.header.") }
      let declared: Node = draft.document.response(headers: headers, models: models(response["ResponseModels"], in: draft))
      if let status = response["StatusCode"].text { operation["responses"][status] = declared }
    }
    addValidator(of: method, to: &operation, in: draft)
    RouteAuthorization(route: method, draft: draft, stack: stack).apply(to: &operation)
    operation[APIDocument.integration] = integration(method["Integration"])
    draft.inlinePathItem(path)
    let existing: Node = draft.document[path, member]
    // Of two methods under opposite unknown conditions, only one exists.
    if !existing.isNull, existing.origin?.pointer.tokens.count == 2, existing.doubts.isEmpty || operation.doubts.isEmpty {
      operation.doubts.append(method.mistake("\(Shown.text(APIDocument.routeKey(path, member))) is defined twice; remove one"))
    }
    draft.document[path, member] = operation
  }

  private func path(of method: Resource, in draft: APIDraft, doubts: inout [String]) -> String {
    var parts: [String] = []
    var id: Node = method["ResourceId"]
    while let resource = stack.resource(id, ofType: "AWS::ApiGateway::Resource") {
      guard parts.count < Limits.pathDepth, let part = resource["PathPart"].text else {
        doubts.append(resource.mistake("PathPart is missing, or the parents form a cycle or more than \(Limits.pathDepth) levels"))
        return "/" + method.physicalID
      }
      stack.expansion.charge(part.utf8.count, at: resource.origin)
      parts.append(part)
      doubts += resource.doubts + partMistakes(of: resource)
      id = resource["ParentId"]
    }
    if draft.shared != nil { doubts += id.unresolved }
    if let parent = draft.shared?.paths[id.text ?? ""] { parts.append(parent) }
    // In an API outside the stack, the first resource that the stack does not have counts as the root.
    if id.text != draft.resource.rootResourceID, !draft.resource.type.isEmpty {
      let message: String = "the resource is neither the API's RootResourceId nor an AWS::ApiGateway::Resource of the stack"
      doubts += id.unresolved.isEmpty ? [method.mistake(at: id, message)] : id.unresolved
    }
    return "/" + parts.reversed().joined(separator: "/")
  }

  /// Other characters are left to the importer, which takes more of them than AWS's `CreateResource`.
  private func partMistakes(of resource: Resource) -> [String] {
    guard let text = resource["PathPart"].knownText, !text.includes("${") else { return [] }
    let isValid: Bool = text.parts(separatedBy: "/").allSatisfy { part in
      let name: Substring = part.hasPrefix("{") && part.hasSuffix("}") ? part.dropFirst().dropLast() : part[...]
      return !name.contains { $0 == "{" || $0 == "}" || $0.isWhitespace }
    }
    let step: String = text.includes("?") && text.includes("=") ? "; remove the query: a route accepts any" : ""
    let message: String = "the PathPart \(Shown.text(text)) must be a name without braces and spaces, {name} or {name+}\(step)"
    return isValid ? [] : [resource.mistake(at: resource["PathPart"], message)]
  }

  /// Every REST API has the models `Empty` and `Error`.
  private func models(_ byType: Node, in draft: APIDraft) -> [Node.Member] {
    for name in byType.members.compactMap(\.value.text) where draft.document.models[name] == nil {
      if name == "Empty" { draft.document.addModel(name, ["type": "object"]) }
      if name == "Error" { draft.document.addModel(name, ["type": "object", "properties": ["message": ["type": "string"]]]) }
    }
    return byType.members.filter { $0.value.knownText != nil }
  }

  /// - Parameter part: `RequestBody` or `RequestParameters`.
  private func validates(_ part: String, of method: Resource) -> Bool {
    stack.resource(method["RequestValidatorId"], ofType: "AWS::ApiGateway::RequestValidator")?["Validate" + part].flag == true
  }

  /// What CloudFormation refuses, and what would leave the method's validator with nothing to check.
  private func validationMistakes(of method: Resource, in draft: APIDraft) -> [String] {
    func isEmpty(_ name: String, in map: Node) -> Bool { map.members.contains { $0.name == name && $0.value.isNull } }
    var mistakes: [String] = []
    for (part, name) in [("RequestParameters", "RequestParameters"), ("RequestBody", "RequestModels")] where validates(part, of: method) {
      if isEmpty(name, in: method.properties) { mistakes.append(method.mistake("\(name) has no value")) }
    }
    guard validates("RequestBody", of: method), draft.document.root.doubts.isEmpty else { return mistakes }
    for (type, name) in method["RequestModels"].members where name.unresolved.isEmpty {
      if name.isNull, !isEmpty(type, in: method.properties["RequestModels"]) { continue }
      let schema: Node? = name.text.flatMap { draft.document.models[$0] ?? draft.document.models[$0.lowercased()] }
      // An API of SAM or of another stack may have models that are not known here.
      if schema?.isList == false || schema == nil && name.text != nil && draft.resource.type != "AWS::ApiGateway::RestApi" { continue }
      mistakes.append(method.mistake(at: name, "RequestModels.\(Shown.text(type)) must name a model of the API whose Schema is a map"))
    }
    return mistakes
  }

  private func addValidator(of method: Resource, to operation: inout Node, in draft: APIDraft) {
    let id: Node = method["RequestValidatorId"]
    guard let validator = stack.resource(id, ofType: "AWS::ApiGateway::RequestValidator") else {
      operation.doubts += id.unresolved
      guard let name = id.knownText else { return }
      let reason: String = "\(Shown.text(method.id)) uses a request validator from outside this stack"
      return operation.doubts += stack.expansion.unenforced(name, at: id.origin, reason)
    }
    operation.doubts += validator.doubts + validator.select("ValidateRequestBody", "ValidateRequestParameters").unresolved
    let flags: Node = [
      "validateRequestBody": validator["ValidateRequestBody"], "validateRequestParameters": validator["ValidateRequestParameters"],
    ]
    draft.document.validators.set(validator.id, flags)
    operation["x-amazon-apigateway-request-validator"] = Node(validator.id, at: id.origin)
  }

  private func integration(_ given: Node) -> Node {
    guard given.isMap else { return given }
    let isMock: Bool = given["Type"].text?.uppercased() == "MOCK"
    var integration: Node = [
      "type": given["Type"].knownText.map { Node($0.lowercased(), at: given["Type"].origin) } ?? given["Type"],
      "httpMethod": isMock ? .null : given["IntegrationHttpMethod"], "uri": isMock ? .null : given["Uri"],
    ]
    for name in [
      "Credentials", "ConnectionType", "ConnectionId", "ContentHandling", "PassthroughBehavior", "TimeoutInMillis", "CacheNamespace",
      "CacheKeyParameters", "RequestParameters", "RequestTemplates", "ResponseTransferMode", "IntegrationTarget",
    ] where given[name].text != "" {
      integration[name.prefix(1).lowercased() + name.dropFirst()] = given[name]
    }
    for response in given["IntegrationResponses"].items.reversed() {
      var entry: Node = [
        "statusCode": response["StatusCode"], "responseParameters": response["ResponseParameters"],
        "responseTemplates": response["ResponseTemplates"], "contentHandling": response["ContentHandling"],
      ]
      entry.origin = response.origin
      let pattern: String = response["SelectionPattern"].text.flatMap { $0.isEmpty ? nil : $0 } ?? "default"
      integration["responses"] = Node(members: [(pattern, entry)] + integration["responses"].members.filter { $0.name != pattern })
    }
    integration.origin = given.origin
    integration.doubts = given.allDoubts
    return integration
  }
}
