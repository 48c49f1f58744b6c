// What EventBridge and Scheduler store: rules, schedules and schedule groups. AWS gives their members the same names.
import APIModel
import Runtime

struct ScheduleRecord: JSONRecord {
  struct Target: JSONRecord {
    var id: String?
    var arn: String = ""
    var retries: JSONValue = .null
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("Id", &id)
      map("Arn", &arn)
      map("RetryPolicy", &retries)
    }
  }

  var name: String = ""
  var arn: String = ""
  var description: String = ""
  var state: String = ""
  var expression: String?
  var tags: JSONValue = .null
  /// Of a rule, as are the next two.
  var bus: String = ""
  var pattern: JSONValue = .null
  var targets: [Target] = []
  /// Of a schedule, as are the rest.
  var group: String?
  var target: Target = Target(json: [:])
  var timeZone: String = ""
  var window: JSONValue = .null
  var encryptionKey: String?
  var clientToken: String?
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("Name", &name)
    map("Arn", &arn)
    map("Description", &description)
    map("State", &state)
    map("ScheduleExpression", &expression)
    map("Tags", &tags)
    map("EventBusName", &bus)
    map("EventPattern", &pattern)
    map("Targets", &targets)
    map("GroupName", &group)
    map("Target", &target)
    map("ScheduleExpressionTimezone", &timeZone)
    map("FlexibleTimeWindow", &window)
    map("KmsKeyArn", &encryptionKey)
    map("ClientToken", &clientToken)
  }
}
