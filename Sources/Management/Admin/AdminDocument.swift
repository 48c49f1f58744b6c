// Generates the admin API's OpenAPI document (https://spec.openapis.org/oas/v3.1.0) from `AdminPath`.
import Config
import Runtime

/// A parameter in a path's query.
struct AdminParameter {
  let name: String
  let summary: String
  /// JSON Schema of its value.
  let schema: JSONValue

  init(_ name: String, _ summary: String, _ schema: JSONValue) {
    (self.name, self.summary, self.schema) = (name, summary, schema)
  }
}

extension AdminPath {
  var parameters: [AdminParameter] {
    var result: [AdminParameter] = AdminPage.paths.contains(self) ? AdminPage.parameters : []
    if formats.count > 1 {
      result.append(AdminParameter("format", "The response format.", ["enum": .array(formats.map { .string($0.rawValue) })]))
    }
    if hasScope || self == .apis {
      let usual = self == .apis ? "cluster" : "node"
      result.append(
        AdminParameter("scope", "Report on this node or on all nodes.", ["enum": ["node", "cluster"], "default": .string(usual)]))
    }
    let wait = AdminParameter(
      "wait", "How long to wait for the other nodes, 5s at most.", ["type": "string", "pattern": "^(0|[1-5]s|[1-9][0-9]{0,2}ms)$"])
    switch self {
    case .ring: result.append(AdminParameter("key", "A URL, or a key of the cache.", ["type": "string", "minLength": 1]))
    case .cache:
      result.append(AdminParameter("url", "The URL whose cache entries to show.", ["type": "string", "format": "uri"]))
      result.append(
        AdminParameter(
          "header", "`Name:value`, a request header that is part of the cache key or of `Vary`; may be repeated.",
          ["type": "string", "pattern": "^[!#$%&'*+.^_`|~0-9A-Za-z-]{1,64}:[ -~]{0,200}$"]))
      result.append(
        AdminParameter("key", "The key of a cache entry, as shown in a response.", ["type": "string", "pattern": "^([0-9a-f]{2})+$"]))
    case .errors: result += ["api", "stage", "route"].map { AdminParameter($0, "Only the errors of this \($0).", ["type": "string"]) }
    case .usage: result.append(AdminParameter("key", "The name of an API key.", ["type": "string"]))
    case .apis:
      let range: JSONValue = ["type": "integer", "minimum": 1, "maximum": JSONValue(UInt64(TrafficViews.minutesMax)), "default": 5]
      result.append(AdminParameter("minutes", "How many minutes to sum up.", range))
    case .connections:
      let range: JSONValue = [
        "type": "integer", "minimum": 1, "maximum": JSONValue(UInt64(ConnectionViews.limits.upperBound)), "default": 100,
      ]
      result.append(AdminParameter("limit", "How many to show.", range))
    case .events: result += EventViews.parameters
    case .purge: result.append(wait)
    case .reload:
      result.append(wait)
      result.append(AdminParameter("force", "Deploy documents that have not changed as well.", ["type": "boolean", "default": false]))
    case _: result += InspectionSchemas.parameters(of: self)
    }
    return result
  }

  /// JSON Schema of what a POST carries; nil where nothing is needed.
  var question: JSONValue? {
    func object(_ properties: JSONValue, needed: JSONValue) -> JSONValue {
      ["type": "object", "properties": properties, "required": needed, "additionalProperties": false]
    }
    let name: JSONValue = ["type": "string", "pattern": "^[!#-~]{1,128}$"]
    let plans: JSONValue = ["type": "array", "items": ["type": "string"], "maxItems": JSONValue(UInt64(KeyChange.plansMax))]
    let text: JSONValue = ["type": "string", "minLength": 1]
    switch self {
    case .purge:
      let url = "^(https?:)?//[a-z0-9.-]{1,200}(:[0-9]{1,5})?(/[!-~]*)?$"
      var ways: [JSONValue] = [("url", url), ("prefix", url), ("tag", #"^[!-+\--~]{1,100}$"#)].map { what, pattern in
        let value = JSONMember(what, ["type": "string", "pattern": .string(pattern)])
        return object(.object([value, JSONMember("soft", ["type": "boolean"])]), needed: .array([.string(what)]))
      }
      ways.append(object(["all": ["const": true], "soft": ["type": "boolean"]], needed: ["all"]))
      return ["oneOf": .array(ways)]
    case .logLevel:
      let levels = Configuration.Log.Level.allCases.map { JSONValue.string($0.rawValue) }
      return object(["level": ["enum": .array(levels)]], needed: ["level"])
    case .extendQuota:
      let units: JSONValue = ["type": "integer", "minimum": 1, "maximum": 1_000_000_000_000]
      return object(["key": text, "plan": text, "add": units], needed: ["key", "plan", "add"])
    case .createKey: return object(["name": name, "plans": plans], needed: ["name"])
    case .changeKey: return object(["name": text, "plans": plans, "enabled": ["type": "boolean"]], needed: ["name"])
    case .putIdentity, .deleteIdentity, .createAccessKey, .createSession: return IdentityRequests.schema(of: self)
    case .retryEvents, .deleteEvents, .runSchedule: return EventViews.schema(of: self)
    case .rotateKey, .deleteKey, .forgetMember: return object(["name": text], needed: ["name"])
    case _: return InspectionSchemas.body(of: self)
    }
  }

  /// The media types of an answer.
  fileprivate var mediaTypes: [String] {
    if self == .page { return ["text/html"] }
    return formats.map { $0 == .json ? "application/json" : "text/plain" }
  }
}

enum AdminDocument {
  static func document(version: String) -> JSONValue {
    let paths = AdminPath.allCases.map { path in
      var operations: [JSONMember] = []
      if path.tells { operations.append(JSONMember("get", operation(path, isChange: false))) }
      if path.changes { operations.append(JSONMember("post", operation(path, isChange: true))) }
      return JSONMember(path.rawValue, .object(operations))
    }
    return .object([
      JSONMember("openapi", "3.1.0"),
      JSONMember("info", ["title": "Tidegate's admin listener", "version": .string(version)]),
      JSONMember("security", [["token": []], ["password": []], ["certificate": []], [:]]),
      JSONMember("paths", .object(paths)),
      JSONMember(
        "components",
        [
          "securitySchemes": [
            "token": ["type": "http", "scheme": "bearer"], "password": ["type": "http", "scheme": "basic"],
            "certificate": ["type": "mutualTLS"],
          ],
          "responses": [
            "Refusal": [
              "description":
                "Why not: 400 a bad question, 401 no token, 403 or 421 a foreign name or page, 404, 405, 409, 413, 415, 422, 503.",
              "content": ["application/json": ["schema": ["type": "object"]]],
            ]
          ],
        ]),
    ])
  }

  private static func operation(_ path: AdminPath, isChange: Bool) -> JSONValue {
    var members = [
      JSONMember("operationId", .string((isChange && path.tells ? "set_" : "") + String(describing: path))),
      JSONMember("summary", .string(path.summary)),
    ]
    // What a POST changes is asked for in its body, but for how it is done.
    let parameters = path.parameters.filter { !(isChange && $0.name == "format") }
    if !parameters.isEmpty { members.append(JSONMember("parameters", .array(parameters.map(parameter)))) }
    if isChange {
      let schema: JSONValue = path == .importKeys ? ["type": "string"] : path.question ?? [:]
      members.append(
        JSONMember(
          "requestBody",
          ["required": true, "content": .object([JSONMember(path.bodyType, ["schema": schema])])]))
    }
    let content = path.mediaTypes.map {
      JSONMember($0, ["schema": $0 == "application/json" ? path.answerSchema : ["type": "string"]])
    }
    var responses = [
      JSONMember(path == .drain || path == .upgrade && isChange ? "202" : "200", ["description": "Success.", "content": .object(content)])
    ]
    if path == .readiness {
      responses.append(JSONMember("503", ["description": "Unavailable, for the listed reasons.", "content": .object(content)]))
    }
    if [.createKey, .changeKey, .rotateKey, .deleteKey, .importKeys, .extendQuota].contains(path) {
      responses.append(
        JSONMember("507", ["description": "The change is in effect, but no node has stored it.", "content": .object(content)]))
    }
    responses.append(JSONMember("default", ["$ref": "#/components/responses/Refusal"]))
    members.append(JSONMember("responses", .object(responses)))
    return .object(members)
  }

  private static func parameter(_ parameter: AdminParameter) -> JSONValue {
    [
      "name": .string(parameter.name), "in": "query", "description": .string(parameter.summary),
      "schema": parameter.schema,
    ]
  }
}
