// The parameters and bodies of the inspection paths, for the admin API's OpenAPI document.
import APIModel
import Gateway
import Runtime

enum InspectionSchemas {
  private static let text: JSONValue = ["type": "string"]
  private static let dataKind: JSONValue = ["type": "string", "enum": ["table", "queue", "bucket"]]

  static func parameters(of path: AdminPath) -> [AdminParameter] {
    switch path {
    case .requests:
      filters.map { AdminParameter($0.name, "Only requests with this \($0.name), as in a capture.", $0.value) } + [
        AdminParameter("function", "Only requests that have called this function.", text),
        AdminParameter("id", "A record's `id` or `request_id`. The response has that request in detail.", text),
        AdminParameter("limit", "How many to list; 100 by default.", number(upTo: InspectionAPI.listedMax)),
      ]
    case .firewallSamples:
      [AdminParameter("arn", "Only this web ACL.", text), AdminParameter("metric", "Only the rule with this metric name.", text)]
    case .stacks: [AdminParameter("name", "Only this stack, with its resources, outputs and events.", text)]
    case .stageDocument: [AdminParameter("api", "The API's name or id.", text), AdminParameter("stage", "The stage's name.", text)]
    case .localData:
      [
        AdminParameter("kind", "The kind of the resource whose items to list.", dataKind),
        AdminParameter("name", "The resource's name.", text), AdminParameter("after", "The `next` of the previous page.", text),
        AdminParameter("key", "Only this object of a bucket, with its content.", text),
      ]
    case _: []
    }
  }

  static func body(of path: AdminPath) -> JSONValue? {
    let flag: JSONValue = ["type": "boolean"]
    let request: JSONValue = ["method": text, "url": text, "headers": ["type": "array", "items": text], "body": text, "body_base64": text]
    switch path {
    case .startCapture:
      return object(
        JSONValue.object(filters).merging([
          "seconds": number(upTo: Capture.secondsMax), "count": number(upTo: Capture.countMax), "bodies": flag,
        ]))
    case .stopCapture: return object(["clear": flag])
    case .sendRequest: return object(request, required: ["url"])
    case .explain: return object(request.merging(["caller": text, "client": text, "canary": flag]), required: ["url"])
    case .invokeFunction: return object(["name": text, "origin": text, "qualifier": text, "event": [:]], required: ["name"])
    case .sendLocalMessage: return object(["name": text, "message": text, "group": text], required: ["name", "message"])
    case .purgeLocalData: return object(["kind": dataKind, "name": text], required: ["kind", "name"])
    case _: return nil
    }
  }

  /// Checks the names and types of the members of a probe's body.
  static func fault(in body: JSONValue, of path: AdminPath) -> String? {
    let schema: JSONValue = self.body(of: path) ?? .null
    if let name = schema[at: "required"].strings.first(where: { body[$0] == nil }) { return "\(path.rawValue) needs `\(name)`." }
    for member in body.members {
      guard let expected = schema[at: "properties"][member.name] else {
        let known: String = schema[at: "properties"].members.map(\.name).joined(separator: ", ")
        return "\(path.rawValue) has no `\(Shown.text(member.name))`; it has \(known)."
      }
      switch expected[text: "type"] {
      case "string" where member.value.stringValue == nil: return "`\(member.name)` must be a string."
      case "boolean" where member.value.boolValue == nil: return "`\(member.name)` must be true or false."
      case "array" where member.value.arrayValue?.count != member.value.strings.count: return "`\(member.name)` must be a list of strings."
      case _: break
      }
    }
    return nil
  }

  private static var filters: [JSONMember] {
    Capture.filterNames.map { name in
      var schema: JSONValue = ["type": "string", "minLength": 1, "maxLength": 200]
      schema[text: "pattern"] = ["path": "^/", "status": "^([1-5]([0-9]{2}|xx)|errors)$"][name]
      return JSONMember(name, schema)
    }
  }

  private static func number(upTo limit: Int) -> JSONValue { ["type": "integer", "minimum": 1, "maximum": JSONValue(limit)] }

  private static func object(_ properties: JSONValue, required: JSONValue = []) -> JSONValue {
    ["type": "object", "properties": properties, "required": required, "additionalProperties": false]
  }
}
