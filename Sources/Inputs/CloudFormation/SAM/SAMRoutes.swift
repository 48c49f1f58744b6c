// Adds the operation of an `Api` or `HttpApi` event to the document of its API.
import APIModel
import Runtime

/// Applies events to one SAM API.
struct SAMRoutes {
  let draft: APIDraft
  let auth: SAMAuth

  private var api: Resource { draft.resource }

  /// The path and the member of the path item, or nil if the event names none.
  static func place(of event: SAMEvent, kind: APISettings.Flavour) -> (path: String, member: String)? {
    let (path, method): (Node, Node) = (event.properties["Path"], event.properties["Method"])
    if kind == .http, path.isNull && method.isNull || path.text == "$default" { return (APIDocument.defaultPath, APIDocument.anyMethod) }
    guard let text = path.string, let member = method.string.flatMap(APIDocument.member(forMethod:)) else { return nil }
    return (text.hasPrefix("/") ? text : "/" + text, member)
  }

  func add(_ event: SAMEvent) {
    guard let (path, member) = SAMRoutes.place(of: event, kind: draft.kind) else {
      let unresolved: [String] = event.properties["Method"].unresolved
      return draft.block(unresolved.isEmpty ? [event.mistake("it needs a Path and an HTTP method or ANY as its Method")] : unresolved)
    }
    let hasBody: Bool = !api["DefinitionBody"].isNull
    draft.inlinePathItem(path)
    var operation: Node = draft.document[path, member]
    let hasIntegration: Bool = !operation[APIDocument.integration].isNull
    // SAM leaves a REST API's own document alone unless it is told to merge, and never changes a file that DefinitionUri names.
    if draft.isStandAlone || draft.kind == .rest && hasBody && api["MergeDefinitions"].flag != true {
      // While it is not known whether the event's authorization applies, the route is not served without it.
      let undecided: [String] = event.auth.ownDoubts + event.auth["OverrideApiAuth"].unresolved
      if hasIntegration, !draft.isStandAlone {
        operation.doubts += undecided + event.properties.doubts + (event.auth.isNull ? [] : api["MergeDefinitions"].unresolved)
        draft.document[path, member] = operation
      }
      if !draft.isStandAlone, event.auth["OverrideApiAuth"].flag == true, hasIntegration {
        auth.apply(event, to: &operation, path: path)
        draft.document[path, member] = operation
      } else if draft.document.root.doubts.isEmpty, !hasIntegration || !event.auth.isNull {
        let absent: String = operation.isNull ? "adds no route" : "adds no \(APIDocument.integration) to its route"
        let effect: String = hasIntegration ? "does not change the route's authorization without OverrideApiAuth" : absent
        event.target.warn(
          at: event.properties,
          "the event \(Shown.text(event.name)) \(effect), because \(Shown.text(api.id)) has its own document; edit that")
      }
      return
    }
    if operation.isNull { operation = Node(.map([]), at: event.origin) }
    if hasIntegration, !hasBody, operation.doubts.isEmpty || event.doubts.isEmpty {
      operation.doubts.append(event.mistake("\(Shown.text(APIDocument.routeKey(path, member))) is defined twice; remove one"))
    }
    operation.doubts += event.doubts
    if !hasIntegration || draft.kind == .rest {
      if event.target.isFunction { invokeFunction(event, in: &operation) } else { startExecution(event, in: &operation) }
    }
    for name in ["TimeoutInMillis", "PayloadFormatVersion"] where !event.properties[name].isNull {
      operation[APIDocument.integration][name.prefix(1).lowercased() + name.dropFirst()] = event.properties[name]
    }
    if path == APIDocument.defaultPath { operation["isDefaultRoute"] = Node(flag: true) }
    // When definitions are merged, the event's authorization replaces the document's.
    if draft.kind == .rest, !event.auth["Authorizer"].isNull || !event.auth["ApiKeyRequired"].isNull { operation["security"] = .null }
    auth.apply(event, to: &operation, path: path)
    addModel(of: event, to: &operation)
    addParameters(of: event, to: &operation)
    draft.document[path, member] = operation
  }

  private func invokeFunction(_ event: SAMEvent, in operation: inout Node) {
    let attribute: String = event.target["AutoPublishAlias"].isNull ? "Arn" : "Alias"
    let given: String? = api.expansion[given: event.target.id + ".Arn"]
    let function: String = given ?? ResourceAttributes(resource: event.target, origin: event.origin).value(attribute).text ?? ""
    let streams: Bool = event.properties["ResponseTransferMode"].text?.hasSuffix("STREAM") == true
    operation[APIDocument.integration] = [
      "type": "aws_proxy", "httpMethod": "POST", "uri": Node(api.expansion.invocationURI(of: function, streams: streams)),
      "payloadFormatVersion": draft.kind == .http ? "2.0" : .null, "responseTransferMode": streams ? "STREAM" : .null,
    ]
  }

  private func startExecution(_ event: SAMEvent, in operation: inout Node) {
    let expansion: Expansion = api.expansion
    let machine: String = ResourceAttributes(resource: event.target, origin: event.origin).value(nil).text ?? ""
    let unescape: String = event.properties["UnescapeMappingTemplate"].flag == true ? #".replaceAll("\\'","'")"# : ""
    let template: String = #"{"input": "$util.escapeJavaScript($input.json('$'))\#(unescape)", "stateMachineArn": "\#(machine)"}"#
    operation[APIDocument.integration] = [
      "type": "aws", "httpMethod": "POST",
      "uri": Node("arn:\(expansion.partition):apigateway:\(expansion.region):states:action/StartExecution"),
      "credentials": expansion[given: "\(event.target.id)\(event.name)Role.Arn"].map { Node($0) } ?? .null,
      "requestTemplates": ["application/json": Node(template)],
      "responses": ["200": ["statusCode": "200"], "400": ["statusCode": "400"]],
    ]
    let response: Node = draft.document.response(headers: [])
    operation["responses"] = operation["responses"].or(["200": response, "400": response])
  }

  private func addModel(of event: SAMEvent, to operation: inout Node) {
    let request: Node = event.properties["RequestModel"]
    guard !request.isNull else { return }
    operation.doubts += request.unresolved
    guard let name = request["Model"].knownText, draft.document.models[name.lowercased()] != nil else {
      if request.unresolved.isEmpty, draft.document.root.doubts.isEmpty {
        operation.doubts.append(event.mistake(at: request, "RequestModel must name one of the API's Models"))
      }
      return
    }
    draft.document.setRequestModels([("application/json", Node(name.lowercased(), at: request.origin))], in: &operation)
    let flags: [Node] = [request["ValidateBody"], request["ValidateParameters"]]
    guard flags.contains(where: { !$0.isNull }) else { return }
    let (body, parameters): (Bool, Bool) = (flags[0].flag ?? false, flags[1].flag ?? false)
    let validator: String = body ? (parameters ? "body-and-params" : "body-only") : parameters ? "params-only" : "no-validation"
    draft.document.validators.set(
      validator, ["validateRequestBody": Node(flag: body), "validateRequestParameters": Node(flag: parameters)])
    operation["x-amazon-apigateway-request-validator"] = Node(validator)
  }

  private func addParameters(of event: SAMEvent, to operation: inout Node) {
    let parameters: Node = event.properties["RequestParameters"]
    operation.doubts += parameters.unresolved
    for item in parameters.items where item.unresolved.isEmpty {
      let (expression, options): Node.Member = item.members.first ?? (item.text ?? "", .null)
      if !draft.document.declare(expression, required: options["Required"].flag ?? false, in: &operation, at: item.origin) {
        operation.doubts.append(
          event.mistake(at: item, "a request parameter has the form method.request.querystring.NAME, or header or path"))
      } else if options["Caching"].flag == true {
        let keys: [Node] = operation[APIDocument.integration]["cacheKeyParameters"].items
        operation[APIDocument.integration]["cacheKeyParameters"] = Node(keys + [Node(expression, at: item.origin)])
      }
    }
  }
}
