// The template that comes before one in which buckets get new notifications.
import CloudFormation
import Runtime

extension CompanionTemplate {
  private static let notifications: String = "NotificationConfiguration"

  /// S3 refuses a destination that it may not write to. A policy that names the bucket is created after it, so the notification needs a
  /// second operation. In the result, such buckets have only the notifications that already work.
  func deferringNotifications(after old: CompanionTemplate) -> CompanionTemplate {
    let earlier: [String: CompanionResource] = Dictionary(old.resources.map { ($0.logicalID, $0) }) { first, _ in first }
    let created: [String] = resources.filter { earlier[$0.logicalID]?.givenName != .some($0.givenName) }.map(\.logicalID)
    let unready: Set<String> = Set((created + old.ids.subtracting(ids)).map(CompanionResource.remoteName))
    // A bucket already depends on the policies of its triggers' queues.
    let generated: Set<String> = Set(resources.filter(\.isTriggerQueue).map { $0.logicalID + "Policy" })
    let policies: [String] = resources.filter { ["SQS::QueuePolicy", "SNS::TopicPolicy"].contains($0.plainType) }.map(\.logicalID)
    var result: CompanionTemplate = self
    for (index, bucket) in resources.enumerated() where bucket.plainType == "S3::Bucket" {
      guard !generated.union(bucket.needs).isSuperset(of: policies) else { continue }
      let previous: CompanionResource? = created.contains(bucket.logicalID) ? nil : earlier[bucket.logicalID]
      let wanted: JSONValue = bucket.properties[at: CompanionTemplate.notifications]
      var working: JSONValue = previous?.properties[at: CompanionTemplate.notifications] ?? JSONValue.null
      var hasNew: Bool = false
      for kind in ["Queue", "Topic"] {
        let list: String = kind + "Configurations"
        let kept: [JSONValue] = working[at: list].elements.filter { !$0[at: kind].refers(toAnyOf: unready) }
        hasNew = hasNew || !wanted[at: list].elements.allSatisfy { kept.contains($0) }
        if kept.count < working[at: list].elements.count { working[at: list] = .array(kept) }
      }
      guard hasNew else { continue }
      result.resources[index].properties[at: CompanionTemplate.notifications] = working
      result.resources[index].secrets.merge(previous?.secrets ?? [:]) { new, _ in new }
    }
    return result
  }
}

extension JSONValue {
  fileprivate func refers(toAnyOf names: Set<String>) -> Bool {
    if let name = self[text: "Ref"] ?? self[at: "Fn::GetAtt"].strings.first { return names.contains(name) }
    return elements.contains { $0.refers(toAnyOf: names) } || members.contains { $0.value.refers(toAnyOf: names) }
  }
}
