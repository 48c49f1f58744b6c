// The web page's reference of one stage: its operations, parameters and models, each operation with a form that sends a request.
import APIModel
import Gateway
import Runtime

struct OperationsPage {
  let address: PageAddress
  let stage: ServedStageView
  /// OpenAPI 3.0. Null for a WebSocket API.
  let document: JSONValue
  /// The stage's routes.
  let routes: [RouteOutline]
  let viewer: PageViewer

  private var base: String { stage.addresses(host: viewer.host).first ?? "" }

  var markup: Markup {
    let api: Markup = address.showing(api: routes.first?.series.api ?? stage.apiName).link(stage.apiName)
    let query: String = "?api=\(PercentEncoding.encoded(stage.apiID.utf8))&stage=\(PercentEncoding.encoded(stage.name.utf8))"
    let download: Markup =
      document.isNull
      ? "" : "<a href=\"\(AdminPath.stageDocument.rawValue + query)\" download=\"\(stage.apiName).openapi.json\">Download</a>"
    let facts: Markup = PageParts.facts([
      ("Kind", "\(stage.kind)"), ("Stage", "\(stage.name)"), ("Origin", PageParts.origin(stage.origin, address)),
      ("OpenAPI document", download),
    ])
    var seen: Set<String> = []
    let operations: [Markup] = routes.filter { seen.insert($0.subject.route ?? "").inserted }.prefix(Table.rowsMax).map(operation)
    let rest: Markup = seen.count > Table.rowsMax ? "<p class=\"dim\">The first \(Table.rowsMax); the document has all.</p>" : ""
    let models: [Markup] = document[at: "components"][at: "schemas"].members.prefix(Table.rowsMax).map {
      PageParts.disclosure("\($0.name)", PageParts.code($0.value.text(.pretty)))
    }
    return """
      \(PageParts.trail([address.showing(.apis).link("APIs"), api, "Operations"], note: stage.links(host: viewer.host)))
      \(PageFrame.section("stage", "Stage", "<p>\(document[at: "info"][shown: "description"])</p>\(facts)"))
      \(PageParts.section("Operations", "<h2>\(stage.isWebSocket ? "Routes" : "Operations")</h2>\(operations)\(rest)"))
      \(PageParts.section("WebSocket client", stage.isWebSocket ? socketClient : ""))
      \(PageParts.section("Models", models.isEmpty ? "" : "<h2>Models</h2>\(models)"))
      """
  }

  private func operation(_ route: RouteOutline) -> Markup {
    guard let key = route.subject.route else { return "" }
    let title: Markup = "<b>\(key)</b> <span class=\"dim\">\(route.target) · \(APIPage.protection(of: [route]))</span>"
    if stage.isWebSocket { return "<p class=\"operation\">\(title)</p>" }
    let words: [String] = key.split(separator: " ", maxSplits: 1).map(String.init)
    let (method, path): (String, String) = words.count == 2 ? (words[0], words[1]) : ("ANY", "/$default")
    let item: JSONValue = document[at: "paths"][at: path]
    let operation: JSONValue = item[at: method == "ANY" ? "x-amazon-apigateway-any-method" : method.lowercased()]
    let parameters: [JSONValue] = item[at: "parameters"].elements + operation[at: "parameters"].elements
    let rows: [[Markup]] = parameters.map { [$0[shown: "name"], $0[shown: "in"], $0.isTrue("required") ? "required" : "optional"] }
    let responses: [String] = operation[at: "responses"].members.map {
      ([$0.name] + OperationsPage.models(in: $0.value)).joined(separator: " ")
    }
    let facts: Markup = PageParts.facts([
      ("Name", operation[shown: "operationId"]),
      ("Body", "\(OperationsPage.models(in: operation[at: "requestBody"]).joined(separator: ", "))"),
      ("Responses", "\(responses.filter { $0 != "default" }.joined(separator: ", "))"),
    ])
    var form: RequestForm = RequestForm(method: method == "ANY" ? "GET" : method, url: base + (words.count == 2 ? path : "/"))
    fill(&form, operation, required: parameters.filter { $0.isTrue("required") }, route: route)
    let note: Markup = route.protections.contains("IAM") ? "<p class=\"dim\">This form does not sign; use curl --aws-sigv4.</p>" : ""
    let content: Markup = """
      \(facts)\(note)\(Table.markup("Parameters", ["~Parameter", "In", "Use"], rows))\(viewer.isOperator ? form.markup : Markup([]))
      """
    return "<div class=\"operation\">\(PageParts.disclosure(title, content, isOpen: address.route == key))</div>"
  }

  private func fill(_ form: inout RequestForm, _ operation: JSONValue, required: [JSONValue], route: RouteOutline) {
    let protections: [String] = route.protections
    func names(in place: String) -> [String] {
      let declared: [String] = required.filter { $0[text: "in"] == place }.compactMap { $0[text: "name"] }
      return declared + route.credentialFields.filter { $0.place == place && !declared.contains($0.name) }.map(\.name)
    }
    if !names(in: "query").isEmpty {
      form.url += "?" + names(in: "query").map { PercentEncoding.encoded($0.utf8) + "=" }.joined(separator: "&")
    }
    form.headers = (names(in: "header") + (protections.contains("API key") ? ["x-api-key"] : [])).map { $0 + ": " }
    if let content = operation[at: "requestBody"][at: "content"].members.first {
      form.headers.append("Content-Type: \(content.name)")
      var budget: Int = 100
      if content.name.contains("json") { form.body = Array(example(of: content.value[at: "schema"], depth: 0, &budget).text(.pretty).utf8) }
    } else if ["POST", "PUT", "PATCH"].contains(form.method) {
      form.headers.append("Content-Type: application/json")
    }
    guard viewer.isDevelopment, let check = protections.first(where: { $0.hasPrefix("jwt ") || $0.hasPrefix("cognito ") }) else { return }
    let name: String = String(check.drop { $0 != " " }.dropFirst())
    let scopes: JSONValue = operation[at: "security"].elements.lazy.compactMap { $0[name] }.first ?? []
    form.token = route.credentialFields.first.map {
      ["authorizer": .string(name), "scopes": scopes, "place": .string($0.place), "name": .string($0.name)]
    }
  }

  private static func models(in message: JSONValue) -> [String] {
    message[at: "content"].members.map { content in
      content.value[at: "schema"][text: "$ref"]?.split(separator: "/").last.map { "\($0) (\(content.name))" } ?? content.name
    }
  }

  /// A value in the shape of a schema. Models can refer to each other, so its depth and its number of values are limited.
  private func example(of schema: JSONValue, depth: Int, _ budget: inout Int) -> JSONValue {
    budget -= 1
    guard depth < 8, budget > 0 else { return .null }
    if let given = schema["example"] ?? schema["default"] ?? schema[at: "enum"].elements.first { return given }
    let named: JSONValue? = schema[text: "$ref"]?.split(separator: "/").last.map {
      document[at: "components"][at: "schemas"][at: String($0)]
    }
    if let inner = named ?? (schema["oneOf"] ?? schema["anyOf"])?.elements.first { return example(of: inner, depth: depth + 1, &budget) }
    switch schema[text: "type"] {
    case "string": return "string"
    case "integer", "number": return schema[at: "minimum"].or(0)
    case "boolean": return false
    case "array": return [example(of: schema[at: "items"], depth: depth + 1, &budget)]
    case _:
      let own: [JSONMember] = schema[at: "properties"].members.prefix(budget).map {
        JSONMember($0.name, example(of: $0.value, depth: depth + 1, &budget))
      }
      return schema[at: "allOf"].elements.reduce(.object(own)) { $0.merging(example(of: $1, depth: depth + 1, &budget)) }
    }
  }

  /// The browser itself connects, so credentials can only be in the query.
  private var socketClient: Markup {
    let route: String = routes.compactMap(\.subject.route).first { !$0.hasPrefix("$") } ?? "hello"
    let message: JSONValue = ["action": .string(route)]
    return """
      <h2>Client</h2>
      <form method="dialog" id="socket">\(PageParts.field("URL, with any credentials in its query", name: "url", value: base))\
      <button>Connect</button></form>
      <form method="dialog" id="message">\(PageParts.area("Message", name: "text", value: message.text()))\
      <button disabled>Send</button></form>
      <pre id="frames" role="log" tabindex="0"></pre>
      """
  }
}
