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
      guard let stack = try? StackRecord(String(key.dropFirst(StackRecord.prefix.count)), in: store) else { return nil }
      let summary: JSONValue = JSONValue(texts: [
        "name": stack.name, "status": stack.status.rawValue, "reason": stack.reason ?? "", "origin": ResourceOrigin.awsAPI.label,
        "updated": stack.updateTime ?? stack.creationTime,
      ])
      guard name != nil else { return summary }
      let resources: [JSONValue] = stack.resources.map {
        JSONValue(texts: [
          "type": $0.value.type, "physical_id": $0.value.physicalID, "status": $0.value.status?.rawValue ?? "", "id": $0.name,
        ])
      }
      let outputs: [JSONValue] = (stack.outputs ?? []).map {
        JSONValue(texts: ["name": $0.name, "value": $0.value, "description": $0.description ?? ""])
      }
      let events: [JSONValue] = stack.events.map(StackEvent.init(json:)).map {
        JSONValue(texts: ["time": $0.time, "id": $0.logicalID, "status": $0.status, "reason": $0.reason ?? ""])
      }
      return summary.merging(["resources": .array(resources), "outputs": .array(outputs), "events": .array(events)])
    }
  }
}
