// The template of a companion stack, and the templates for each step of an update. No step deletes data unless the user's template does.
import CloudFormation
import Runtime

struct CompanionTemplate: Equatable, Sendable {
  /// The output that tells which template a companion has applied.
  static let digestOutput: String = "TidegateDigest"
  /// AWS's limit for `TemplateURL`.
  static let uploadedBytesMax: Int = 1_000_000
  /// AWS's limits for `TemplateBody`.
  static let bytesMax: Int = 51_200
  static let outputsMax: Int = 200

  var resources: [CompanionResource] = []
  var tags: [String: String] = [:]

  var ids: Set<String> { Set(resources.map(\.logicalID)) }
  var secrets: [String: String] { resources.reduce(into: [:]) { $0.merge($1.secrets) { first, _ in first } } }
  var digest: String { String(StableHash.hash(JSONValue.array([sections, JSONValue(textMap: secrets), JSONValue(textMap: tags)]).text())) }

  var body: JSONValue {
    var body: JSONValue = sections
    body[at: "Outputs"][at: CompanionTemplate.digestOutput] = ["Value": .string(digest)]
    return body
  }

  private var sections: JSONValue {
    let sorted: [CompanionResource] = resources.sorted { $0.logicalID < $1.logicalID }
    var root: JSONValue = [
      "AWSTemplateFormatVersion": "2010-09-09", "Description": "The data resources of a Tidegate stack. Change them through that stack.",
    ]
    root[at: "Parameters"] = JSONValue.object(secrets.keys.sorted().map { JSONMember($0, ["Type": "String", "NoEcho": true]) }).unlessEmpty
    root[at: "Resources"] = .object(sorted.map { JSONMember(CompanionResource.remoteName($0.logicalID), $0.entry) })
    root[at: "Outputs"] = .object(
      sorted.flatMap { resource in
        resource.outputs.map { (name: String, attribute: String?) -> JSONMember in
          let value: JSONValue = CompanionResource.expression(resource.logicalID, type: resource.type, attribute: attribute)
          return JSONMember(CompanionResource.outputName(name), ["Value": value])
        }
      })
    return root
  }

  /// For the first step of an update. What the user has removed stays, because the old functions still run and a rollback needs it.
  /// - Parameter bound: the ids that tags bind now. Such a tag may name the very resource that leaves the companion.
  func keeping(_ old: CompanionTemplate, bound: Set<String> = []) -> CompanionTemplate {
    var result: CompanionTemplate = self
    let ids: Set<String> = ids
    for var resource in old.resources where !ids.contains(resource.logicalID) {
      if bound.contains(resource.logicalID) { resource.deletionPolicy = "Retain" }
      result.resources.append(resource)
    }
    return result
  }

  /// Drops the resources that are not wanted, except for those that the remaining ones need.
  /// - Parameter keepsRetained: also leaves those in the template whose policy is `Retain`.
  func reduced(to wanted: Set<String>, keepsRetained: Bool) -> CompanionTemplate {
    let needs: [String: [String]] = Dictionary(resources.map { ($0.logicalID, $0.needs) }) { first, _ in first }
    var pending: [String] = resources.filter { wanted.contains($0.logicalID) || keepsRetained && $0.isRetained }.map(\.logicalID)
    var kept: Set<String> = []
    while let id = pending.popLast() { if kept.insert(id).inserted { pending += needs[id] ?? [] } }
    return CompanionTemplate(resources: resources.filter { kept.contains($0.logicalID) }, tags: tags)
  }

  /// Undoes this template. The tables, queues and the like that it has added may have data by now, and stay for the next deployment.
  /// - Parameter replaced: these stay as they are, because their old definitions would create yet another empty resource.
  func rolledBack(to previous: CompanionTemplate, replaced: Set<String>) -> CompanionTemplate {
    CompanionTemplate(resources: previous.resources.filter { !replaced.contains($0.logicalID) }, tags: previous.tags).keeping(self)
      .reduced(to: previous.ids.union(resources.filter(\.holdsData).map(\.logicalID)), keepsRetained: true)
  }

  /// For a stack that was never created: only an explicit `Retain` holds.
  var disposable: CompanionTemplate {
    var result: CompanionTemplate = self
    for index in resources.indices where resources[index].deletionPolicy != "Retain" { result.resources[index].deletionPolicy = "Delete" }
    return result
  }
}

extension CompanionResource {
  var holdsData: Bool { DataResourceKind(type)?.holdsData ?? (!isIdentity && ServiceResourceKind.holdsData(type)) }
  var isRetained: Bool { effective(deletionPolicy) == "Retain" }
  var propertiesDigest: String { String(StableHash.hash(properties.text())) }
  var plainType: String { DataResourceKind(type)?.type ?? type }

  /// Whether `EventQueues` has generated it. Stored templates have no mark for that.
  var isTriggerQueue: Bool {
    type == "AWS::SQS::Queue" && logicalID.hasSuffix("EventQueue") && deletionPolicy == "Delete"
      && properties.members.map(\.name) == ["MessageRetentionPeriod"]
  }

  /// Null if the server chooses the name.
  var givenName: JSONValue { nameProperty.map { properties[at: $0] } ?? JSONValue.null }

  var nameProperty: String? {
    let others: [String: String] = [
      "Events::Rule": "Name", "KMS::Alias": "AliasName", "AWS::CloudWatch::Alarm": "AlarmName",
      "AWS::CloudWatch::Dashboard": "DashboardName",
    ]
    return DataResourceKind(type)?.nameProperty ?? others[plainType] ?? ServiceResourceKind.nameProperties[type]
  }

  /// The values that come from outputs, under the names that templates use: `Table` and `Table.Arn`.
  var outputs: [(name: String, attribute: String?)] {
    (holdsData ? [(logicalID, nil)] : []) + attributes.map { ("\(logicalID).\($0)", $0) }
  }

  static func outputName(_ value: String) -> String { remoteName(value + ".Value") }

  func effective(_ policy: String?) -> String { policy == "Delete" || policy == nil && !holdsData ? "Delete" : "Retain" }

  fileprivate var entry: JSONValue {
    let policies: JSONValue = [
      "DeletionPolicy": .string(effective(deletionPolicy)), "UpdateReplacePolicy": .string(effective(replacePolicy)),
    ]
    // CloudFormation applies a new policy only together with another change to the resource.
    return policies.merging([
      "Type": .string(type), "Properties": properties, "Metadata": policies,
      // The node deletes replaced data itself, once the whole update has succeeded.
      "UpdateReplacePolicy": holdsData ? "Retain" : policies[at: "UpdateReplacePolicy"],
      "DependsOn": JSONValue(strings: needs.map(CompanionResource.remoteName)).unlessEmpty,
    ])
  }
}
