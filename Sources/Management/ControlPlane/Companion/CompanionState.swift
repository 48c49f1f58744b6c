// What a stack's record holds about its companion.
import CloudFormation
import Runtime

/// It is stored before each call that changes the companion, so that another node can continue or undo the operation.
struct CompanionState: Equatable {
  static let member: String = "companion"

  /// The companion's ARN, once it has been created.
  var id: String?
  /// The template that was sent last.
  var template: CompanionTemplate = CompanionTemplate()
  /// Whether the companion has applied `template`, and the stack's values come from it.
  var isCurrent: Bool = false
  /// What a rollback returns to. Nil unless the running operation has touched the companion.
  var previous: CompanionTemplate?
  /// The resources of the user's latest template.
  var wanted: Set<String> = []
  /// For resources that a failed update has replaced: the digest of the properties of the old one, which the functions still use.
  var replaced: [String: String] = [:]
  /// The `Ref` that each resource had before the updates that have not been committed.
  var originals: [String: String] = [:]

  init() {}

  init(of stack: StackRecord) throws {
    guard let text = stack.json[text: CompanionState.member] else { return }
    let json: JSONValue = try RecordGuard.parse(Array(text.utf8))
    (id, template, isCurrent) = (json[text: "id"], CompanionTemplate(json: json[at: "template"]), json.isTrue("is_current"))
    previous = json["previous"].map(CompanionTemplate.init(json:))
    (wanted, replaced, originals) = (Set(json[at: "wanted"].strings), json[at: "replaced"].textMap, json[at: "originals"].textMap)
  }

  /// Nil if there is no companion. It is text, so that no property of a resource is taken for a reference to an upload.
  var text: String? {
    guard self != CompanionState() else { return nil }
    var json: JSONValue = [
      "template": template.json, "is_current": .bool(isCurrent), "wanted": JSONValue(strings: wanted.sorted()),
      "replaced": JSONValue(textMap: replaced), "originals": JSONValue(textMap: originals),
    ]
    (json[text: "id"], json[at: "previous"]) = (id, previous?.json ?? JSONValue.null)
    return json.text()
  }
}

extension CompanionTemplate {
  fileprivate init(json: JSONValue) {
    tags = json[at: "tags"].textMap
    resources = json[at: "resources"].elements.map { stored in
      var resource: CompanionResource = CompanionResource(
        logicalID: stored.string("id"), type: stored.string("type"), properties: stored[at: "properties"])
      (resource.deletionPolicy, resource.replacePolicy) = (stored[text: "deletion"], stored[text: "replace"])
      (resource.needs, resource.attributes) = (stored[at: "needs"].strings, stored[at: "attributes"].strings)
      resource.secrets = stored[at: "secrets"].textMap
      return resource
    }
  }

  fileprivate var json: JSONValue {
    let all: [JSONValue] = resources.map { resource in
      var stored: JSONValue = [
        "id": .string(resource.logicalID), "type": .string(resource.type), "properties": resource.properties,
        "needs": JSONValue(strings: resource.needs), "attributes": JSONValue(strings: resource.attributes),
        "secrets": JSONValue(textMap: resource.secrets),
      ]
      (stored[text: "deletion"], stored[text: "replace"]) = (resource.deletionPolicy, resource.replacePolicy)
      return stored
    }
    return ["resources": .array(all), "tags": JSONValue(textMap: tags)]
  }
}
