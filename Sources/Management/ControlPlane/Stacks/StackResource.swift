// The resources, events and outputs in a stack's record.
import APIModel
import Runtime

/// The latest event of a resource, with the fingerprint of what was deployed.
struct StackResource: JSONRecord {
  var physicalID: String = ""
  var type: String = ""
  var status: ResourceStatus?
  var time: String = ""
  var fingerprint: String?
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("PhysicalResourceId", &physicalID)
    map("ResourceType", &type)
    map("ResourceStatus", &status)
    map("Timestamp", &time)
    map("fingerprint", &fingerprint)
  }
}

struct StackEvent: JSONRecord {
  var id: String?
  var logicalID: String = ""
  var physicalID: String = ""
  var type: String = ""
  /// The text of a `StackStatus` or a `ResourceStatus`. It is only shown.
  var status: String = ""
  var time: String = ""
  var reason: String?
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("EventId", &id)
    map("LogicalResourceId", &logicalID)
    map("PhysicalResourceId", &physicalID)
    map("ResourceType", &type)
    map("ResourceStatus", &status)
    map("Timestamp", &time)
    map("ResourceStatusReason", &reason)
  }
}

struct StackOutput: JSONRecord {
  var name: String = ""
  var value: String = ""
  var description: String?
  var exportName: String?
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("OutputKey", &name)
    map("OutputValue", &value)
    map("Description", &description)
    map("ExportName", &exportName)
  }
}
