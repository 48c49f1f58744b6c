// The response schemas in the admin API's OpenAPI document.
import Runtime

extension AdminPath {
  /// A member of an answer and its type in JSON Schema; with a question mark where it may be null.
  typealias AnswerMember = (name: String, type: String)

  /// The members that an answer always has; nil where it is no object, or one of many forms.
  var answerMembers: [AnswerMember]? {
    switch self {
    case .index: [("paths", "array")]
    case .health: [("status", "string")]
    case .readiness: [("ready", "boolean"), ("reasons", "array")]
    case .statistics:
      [
        ("node", "object"), ("requests", "object"), ("connections", "object"), ("latency_us", "object"), ("latency_us_recent", "object"),
        ("upstreams", "object"), ("websockets", "object"),
      ]
    case .upstreams: [("revision", "integer"), ("upstreams", "array")]
    case .connections: [("open", "integer"), ("connections", "array")]
    case .members: [("members", "array")]
    case .ring: [("key", "string?"), ("nodes", "array")]
    case .keys, .usage: [("keys", "array")]
    case .apiKeys: [("keys", "array"), ("usage_plans", "array")]
    case .limits: [("requests", "object"), ("refused_lately", "array")]
    case .deployments: [("deployments", "array"), ("kept_on_disk", "boolean"), ("reason", "string?")]
    case .apis: [("from", "string"), ("minutes", "integer"), ("silent", "array"), ("all", "object"), ("apis", "array")]
    case .errors: [("errors", "array")]
    case .events: [("events", "array"), ("total", "integer"), ("unreachable", "array")]
    case .retryEvents, .deleteEvents: [("total", "integer"), ("unreachable", "array")]
    case .schedules: [("schedules", "array")]
    case .runSchedule: [("function", "string"), ("event", "string")]
    case .functions, .functionStates: [("functions", "array")]
    case .kubernetes: [("enabled", "boolean"), ("listeners", "array"), ("routes", "array"), ("backends", "array"), ("errors", "array")]
    case .firewall: [("web_acls", "array")]
    case .firewallSamples: [("samples", "array"), ("limited", "array")]
    case .stacks: [("stacks", "array")]
    case .requests: [("recording", "object"), ("requests", "array")]
    case .startCapture, .stopCapture: [("recording", "object"), ("applied", "array"), ("unreached", "array")]
    case .sendRequest: [("status", "integer"), ("headers", "array"), ("body", "object"), ("request_id", "string?")]
    case .invokeFunction: [("failed", "boolean"), ("body", "object"), ("request_id", "string")]
    case .explain: [("routed", "boolean"), ("from_files", "boolean"), ("steps", "array")]
    case .sendLocalMessage: [("id", "string")]
    case .purgeLocalData: [("purged", "string")]
    case .stageDocument, .localData: nil
    case .stages: [("stages", "array")]
    case .overview:
      [("stats", "object"), ("cache", "object"), ("limits", "object"), ("certificates", "array"), ("changes", "array")]
    case .logLevel: [("level", "string")]
    case .reload:
      [
        ("revision", "integer"), ("warnings", "array"), ("deployments", "array"), ("applied", "array"), ("awaited", "array"),
        ("refused", "array"),
      ]
    case .drain: [("draining", "boolean")]
    case .upgrade: [("version", "string"), ("commit", "string"), ("attempt", "integer"), ("outcome", "string"), ("detail", "string")]
    case .records:
      [("leader", "string?"), ("voters", "array"), ("followers", "array"), ("can_stop", "boolean"), ("reasons_not_to_stop", "array")]
    case .recover: [("lost_voters", "integer"), ("records_without_upload", "array")]
    case .forgetMember: [("forgotten", "string")]
    case .prepareBackup: [("current", "boolean"), ("unreachable", "array")]
    case .resume: [("was_paused", "boolean")]
    case .leave: [("left", "boolean")]
    case .purge: [("purged", "object"), ("id", "string"), ("applied", "array"), ("awaited", "array")]
    case .createKey, .changeKey, .rotateKey: [("name", "string"), ("enabled", "boolean"), ("plans", "array"), ("in_file", "boolean")]
    case .deleteKey, .putIdentity, .deleteIdentity: nil
    case .authorizers: [("issuers", "array"), ("results", "object"), ("calls", "integer"), ("failures", "integer")]
    case .flushAuthorizers: [("applied", "array"), ("awaited", "array")]
    case .identities: [("users", "array"), ("roles", "array"), ("policies", "array")]
    case .createAccessKey: [("user", "string"), ("access_key_id", "string"), ("secret_access_key", "string")]
    case .createSession: ["arn", "access_key_id", "secret_access_key", "session_token", "expires"].map { ($0, "string") }
    case .importKeys:
      [("created", "integer"), ("updated", "integer"), ("unchanged", "integer"), ("durable", "boolean"), ("warnings", "array")]
    case .extendQuota:
      [
        ("key", "string"), ("plan", "string"), ("period", "string"), ("limit", "integer"), ("added", "integer"), ("used", "integer"),
        ("remaining", "integer"), ("reset", "string"),
      ]
    case .document, .metrics, .cache, .configuration, .certificates, .page: nil
    }
  }

  /// JSON Schema of an answer in JSON.
  var answerSchema: JSONValue {
    guard let members = answerMembers else { return self == .certificates ? [:] : ["type": "object"] }
    let properties = members.map { name, type in
      JSONMember(name, type.hasSuffix("?") ? ["type": [.string(String(type.dropLast())), "null"]] : ["type": .string(type)])
    }
    let own: JSONValue = ["type": "object", "properties": .object(properties), "required": .array(members.map { .string($0.name) })]
    guard hasScope else { return own }
    // With `?scope=cluster` the same of each node; null of one that does not answer.
    let nodes: JSONValue = ["type": "object", "additionalProperties": ["anyOf": [own, ["type": "null"]]]]
    return ["anyOf": [own, ["type": "object", "properties": ["nodes": nodes], "required": ["nodes"]]]]
  }
}
