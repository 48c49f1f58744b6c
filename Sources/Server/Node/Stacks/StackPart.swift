// What the revision of an API carries from its stack: the functions that the API calls, and its keys, usage plans and domains.
import APIModel
import Gateway
import Proxy
import Runtime

struct StackPart: Sendable {
  var stack: String
  var functions: [PackagedFunction]
  /// The sections `api_keys`, `usage_plans` and `domains` as configuration text, limited to this API. Keys appear only as digests.
  var settings: String
  /// The values of `NoEcho` parameters that occur in this API, so that every node can hide them.
  var secrets: [String] = []
  /// Those of the keys and plans in `settings`. Release 0.2.0 ignores them.
  var displayNames: [String: String] = [:]
  /// Replaces those plans of `settings` whose stages have different method throttles: one such text for each plan and stage.
  /// Releases up to 0.3.0 ignore it.
  var stagePlans: [String] = []
  /// The log group of each stage that names one. Releases up to 0.3.0 ignore it.
  var accessLogGroups: [String: String] = [:]

  var text: String {
    let json: JSONValue = ["stack": .string(stack), "functions": .array(functions.map(\.json)), "settings": .string(settings)]
    let names: [JSONMember] = displayNames.sorted { $0.key < $1.key }.map { JSONMember($0.key, .string($0.value)) }
    let groups: [JSONMember] = accessLogGroups.sorted { $0.key < $1.key }.map { JSONMember($0.key, .string($0.value)) }
    return json.setting("secrets", secrets.isEmpty ? .none : .some(.array(secrets.map { .string($0) })))
      .setting("names", names.isEmpty ? .none : .some(.object(names)))
      .setting("stage_plans", stagePlans.isEmpty ? .none : .some(JSONValue(strings: stagePlans)))
      .setting("log_groups", groups.isEmpty ? .none : .some(.object(groups))).text()
  }

  init(stack: String, functions: [PackagedFunction], settings: String) {
    self.stack = stack
    self.functions = functions
    self.settings = settings
  }

  init?(text: String) {
    guard let json = try? JSONValue.parse(Array(text.utf8), limits: JSONLimits(bytesMax: Revision.bytesMax)),
      let stack = json["stack"]?.stringValue, let settings = json["settings"]?.stringValue, let listed = json["functions"]?.arrayValue
    else { return nil }
    self.init(stack: stack, functions: listed.compactMap(PackagedFunction.init(json:)), settings: settings)
    secrets = (json["secrets"]?.arrayValue ?? []).compactMap(\.stringValue)
    for member in json["names"]?.objectValue ?? [] { displayNames[member.name] = member.value.stringValue }
    stagePlans = json[at: "stage_plans"].strings
    for member in json[at: "log_groups"].members { accessLogGroups[member.name] = member.value.stringValue }
    if functions.count != listed.count { return nil }
  }
}

extension Revision {
  /// The archives of function code that the revision needs.
  var archives: [SHA256Digest] { stack.flatMap(StackPart.init(text:))?.functions.flatMap(\.archives) ?? [] }
}
