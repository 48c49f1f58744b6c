// Deployed stacks in the form of the admin API's `/stacks`.
import APIModel
import Catalog
import Runtime

public enum StackListing {
  /// - Parameter name: selects one stack, with its resources, outputs and events.
  public static func stacks(named name: String?, after last: String = "", count: Int? = nil, in store: RecordStore) -> [JSONValue] {
    var window: PageWindow = PageWindow(token: nil, size: count)
    window.last = last
    let keys: [String] = name.map { [StackRecord.prefix + $0] } ?? store.keys(in: StackRecord.prefix, window, where: { _ in true })
    return keys.compactMap { key in
      guard let stack = (try? StackRecord(String(key.dropFirst(StackRecord.prefix.count)), in: store))?.json else { return nil }
      let summary: JSONValue = renamed(stack, ["name": "StackName", "status": "StackStatus", "reason": "StackStatusReason"])
        .merging(["origin": .string(ResourceOrigin.awsAPI.label), "updated": stack[at: "LastUpdatedTime"].or(stack[at: "CreationTime"])])
      guard name != nil else { return summary }
      let resources: [JSONValue] = stack[at: "resources"].members.map {
        renamed($0.value, ["type": "ResourceType", "physical_id": "PhysicalResourceId", "status": "ResourceStatus"]).merging([
          "id": .string($0.name)
        ])
      }
      let outputs: [JSONValue] = stack[at: "Outputs"].elements.map {
        renamed($0, ["name": "OutputKey", "value": "OutputValue", "description": "Description"])
      }
      let events: [JSONValue] = stack[at: "events"].elements.map {
        renamed($0, ["time": "Timestamp", "id": "LogicalResourceId", "status": "ResourceStatus", "reason": "ResourceStatusReason"])
      }
      return summary.merging(["resources": .array(resources), "outputs": .array(outputs), "events": .array(events)])
    }
  }

  private static func renamed(_ record: JSONValue, _ names: KeyValuePairs<String, String>) -> JSONValue {
    .object(names.map { JSONMember($0.key, record[at: $0.value].or("")) })
  }
}
