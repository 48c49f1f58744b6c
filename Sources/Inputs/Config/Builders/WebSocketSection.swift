// Checks the `websocket` section of an API, and turns it into connection settings and the document that is deployed.
import APIModel
import Runtime

struct WebSocketSection {
  private static let messageBytesMax: Int = 32 << 20
  private static let targets: [String] = ["function", "url", "mock", "echo"]

  /// An API of the configuration, or of a stack.
  let api: ConfigurationSection

  private var section: ConfigurationSection? { api.section("websocket") }

  // MARK: Settings

  /// The settings that the section gives, in the form of an API's entry.
  var givenSettings: JSONValue? {
    guard section != nil else { return .none }
    let settings: WebSocketSettings = settings
    return .some([
      "binary": .bool(settings.allowsBinary), "compression": .bool(settings.allowsCompression), "queue": JSONValue(settings.queueBytesMax),
      "max_message": JSONValue(settings.messageBytesMax), "max_frame": JSONValue(settings.frameBytesMax),
      "idle_timeout": .string("\(settings.idleNanoseconds / 1_000_000)ms"),
      "max_duration": .string("\(settings.lifetimeNanoseconds / 1_000_000)ms"),
    ])
  }

  var settings: WebSocketSettings {
    var settings = WebSocketSettings()
    guard let section else { return settings }
    (settings.allowsBinary, settings.allowsCompression) = (section.needFlag("binary"), section.needFlag("compression"))
    (settings.messageBytesMax, settings.queueBytesMax) = (section.needSize("max_message"), section.needSize("queue"))
    if !section.gives("queue") {
      // Otherwise one large message fills the queue, and the next message closes the connection.
      let largest: Int = min(settings.messageBytesMax, WebSocketSection.messageBytesMax)
      settings.queueBytesMax = max(settings.queueBytesMax, 2 * largest)
    }
    settings.frameBytesMax =
      section["max_frame"]?.size ?? (section.gives("max_message") ? settings.messageBytesMax : settings.frameBytesMax)
    settings.idleNanoseconds = UInt64(section.needDuration("idle_timeout").wholeNanoseconds)
    settings.lifetimeNanoseconds = UInt64(section.needDuration("max_duration").wholeNanoseconds)
    return settings
  }

  // MARK: Checks

  func checkSettings(_ checker: inout ConfigurationChecker) {
    guard let value = section?["max_message"], let size = value.size, size > WebSocketSection.messageBytesMax else { return }
    checker.fault(value.mark, value.path, "must be at most 32MiB")
  }

  func check(_ checker: inout ConfigurationChecker) {
    guard api.text("protocol") == "websocket" else {
      if let value = api["websocket"] { checker.fault(value.mark, value.path, "needs `protocol: websocket`") }
      return
    }
    checkSettings(&checker)
    if let routes = api["routes"], routes.given {
      checker.fault(routes.mark, routes.path, "the routes of a WebSocket API stand under `websocket.routes`")
    }
    checkProtections(&checker)
    guard api["openapi"] == nil else { return }
    if api["name"] == nil { checker.fault(api.mark, api.path + ".name", "is required: Name in logs and metrics, unique in the file.") }
    if section?["routes"]?.map?.isEmpty ?? (api["websocket"] == nil), !api.gives("routes") {
      checker.fault(api.mark, api.path + ".websocket.routes", "a WebSocket API needs a route, such as `$default: { echo: true }`")
    }
    if let value = section?["route_selection"], let text = value.text {
      do throws(SelectionExpression.SyntaxError) { _ = try SelectionExpression(text) } catch {
        checker.fault(value.mark, value.path, error.message)
      }
    }
    for member in section?["routes"]?.map ?? [] {
      if let reason = WebSocketDefinition.refusal(ofRouteKey: member.key) { checker.fault(member.mark, member.value.path, reason) }
      if let route = member.value.section { WebSocketSection.check(route, &checker) }
    }
  }

  /// A protection on another route would be ignored, and leave that route open.
  private func checkProtections(_ checker: inout ConfigurationChecker) {
    let methods: [CheckedValue.Member] = (api["stages"]?.map ?? []).flatMap { $0.value.section?["methods"]?.map ?? [] }
    for method in methods where method.key != WebSocketDefinition.connectKey {
      for key in ["authorizer", "scopes", "api_key_required", "ip"] {
        guard let value = method.value.section?.values[key], value.given else { continue }
        checker.fault(value.mark, value.path, "applies only to `$connect` in a WebSocket API; move it there")
      }
    }
  }

  private static func check(_ route: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    if targets.count(where: { route[$0] != nil && route[$0]?.flag != false }) != 1 {
      checker.fault(route.mark, route.path, "needs exactly one of `function`, `url`, `mock` and `echo`")
    }
    for key in ["upstream", "headers"] where route["url"] == nil {
      if let value = route[key] { checker.fault(value.mark, value.path, "can be used only with `url`") }
    }
    guard let value = route["model"], let text = value.text else { return }
    do throws(JSONError) { _ = try JSONValue.parse(text) } catch { checker.fault(value.mark, value.path, "is not JSON: \(error)") }
  }

  // MARK: The document

  /// Call it only for a section that passed the checks.
  var document: JSONValue {
    var (paths, models): ([JSONMember], [JSONMember]) = ([], [])
    for member in section?["routes"]?.map ?? [] {
      guard let route = member.value.section else { continue }
      var settings: JSONValue = ["twoWay": .bool(route.needFlag("two_way")), "echo": .bool(route["echo"]?.flag ?? false)]
      if let schema = route.text("model").flatMap({ try? JSONValue.parse($0) }) {
        settings = settings.setting("requestModels", ["$default": .string("Model\(models.count)")])
        models.append(JSONMember("Model\(models.count)", schema))
      }
      let operation: JSONValue = ["x-amazon-apigateway-integration": WebSocketSection.integration(route)]
      paths.append(
        JSONMember("/" + member.key, ["x-amazon-apigateway-any-method": operation.setting(WebSocketDefinition.documentKey, settings)]))
    }
    let root: JSONValue = [
      "openapi": "3.0.1", "info": ["title": .string(api.text("name") ?? "")], "paths": .object(paths),
      "components": ["schemas": .object(models)],
    ]
    return root.setting(WebSocketDefinition.documentKey, ["routeSelectionExpression": .string(section?.text("route_selection") ?? "")])
  }

  private static func integration(_ route: ConfigurationSection) -> JSONValue {
    var request: String? = route.text("request_template")
    let isMapped: Bool = request != nil || route["response_template"] != nil
    var result: JSONValue
    if let function = route.text("function") {
      let uri: String = "arn:aws:apigateway:us-east-1:lambda:path/2015-03-31/functions/\(function)/invocations"
      result = ["type": isMapped ? "aws" : "aws_proxy", "uri": .string(uri)]
    } else if let url = route.text("url") {
      let own: [(String, String)] = [("X-Connection-Id", "context.connectionId"), ("X-Event-Type", "context.eventType")]
      let given: [(String, String)] = (route["headers"]?.map ?? []).map { ($0.key, $0.value.text ?? "") }
      let headers: [JSONMember] = (own.filter { name, _ in !given.contains { $0.0 == name } } + given).map {
        JSONMember("integration.request.header.\($0)", .string($1))
      }
      result = ["type": isMapped ? "http" : "http_proxy", "uri": .string(url), "requestParameters": .object(headers)]
      if let upstream = route.text("upstream") {
        result = result.setting("connectionType", "VPC_LINK").setting("connectionId", .string(upstream))
      }
    } else {
      result = ["type": "mock"]
      request = request ?? #"{"statusCode":\#(route["mock"]?.integer ?? 200)}"#
    }
    if let request { result = result.setting("requestTemplates", ["$default": .string(request)]) }
    if let response = route.text("response_template") {
      result = result.setting("responses", ["$default": ["responseTemplates": ["$default": .string(response)]]])
    }
    return result.setting("timeoutInMillis", route["timeout"]?.duration.map { JSONValue($0.wholeNanoseconds / 1_000_000) })
  }
}

extension ConfigurationSection {
  /// For an entry of `apis`: whether it is deployed as a revision with stages, as opposed to having plain routes.
  var isDeployedAPI: Bool { self["openapi"] != nil || text("protocol") == "websocket" }
}
