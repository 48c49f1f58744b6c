// Reads the `DeploymentPreference` of a SAM function into the steps and alarms of its rollout.
import APIModel
import AWSWire
import Runtime

struct DeploymentPreference {
  enum Step: Equatable {
    /// `name` is `PreTraffic` or `PostTraffic`.
    case hook(name: String, FunctionReference)
    case shift(percent: Int, seconds: Int)
  }

  static let alarmType: String = "AWS::CloudWatch::Alarm"
  private static let keys: [String] = ["Type", "Enabled", "Hooks", "Alarms", "Role", "TriggerConfigurations", "PassthroughCondition"]

  let alias: String
  let steps: [Step]
  private(set) var alarms: [ErrorAlarm] = []
  /// The alarms that cannot be evaluated here.
  private(set) var otherAlarms: [String] = []

  var usesDefaultThreshold: Bool { alarms.isEmpty || !otherAlarms.isEmpty }

  /// Nil if the function has none, or has disabled it.
  init?(of function: StackPlan.Resource, in plan: StackPlan) throws {
    func invalid(_ message: String) -> ControlError { .validation("DeploymentPreference\(message).") }
    func check(_ map: JSONValue, _ path: String, keys: [String]) throws {
      guard map.isNull || map.objectValue != nil else { throw invalid("\(path) must be a map") }
      guard let unknown = map.members.first(where: { !keys.contains($0.name) }) else { return }
      throw invalid("\(path) has no property \(Shown.text(unknown.name)); it has \(keys.joined(separator: ", "))")
    }
    let given: JSONValue = function.properties[at: "DeploymentPreference"]
    guard !given.unlessEmpty.isNull, given[at: "Enabled"].scalarText?.lowercased() != "false" else { return nil }
    try check(given, "", keys: DeploymentPreference.keys)
    try check(given[at: "Hooks"], ".Hooks", keys: ["PreTraffic", "PostTraffic"])
    guard let alias = function.properties[text: "AutoPublishAlias"] else { throw invalid(" needs AutoPublishAlias") }
    guard let schedule = TrafficSchedule(type: given.string("Type")) else {
      throw invalid(".Type must be AllAtOnce or have the form Canary10Percent5Minutes or Linear10PercentEvery1Minute, within two days")
    }
    func hook(_ name: String) throws -> [Step] {
      if given[at: "Hooks"][at: name].isNull { return [] }
      guard let reference = FunctionReference(given[at: "Hooks"].string(name)) else { throw invalid(".Hooks.\(name) must name a function") }
      return [.hook(name: name, reference)]
    }
    let shifts: [Step] = schedule.percents.map { .shift(percent: $0, seconds: $0 == 100 ? 0 : schedule.seconds) }
    (self.alias, steps) = (alias, try hook("PreTraffic") + shifts + hook("PostTraffic"))
    guard given[at: "Alarms"].isNull || given[at: "Alarms"].arrayValue != nil else { throw invalid(".Alarms must be a list") }
    for name in given[at: "Alarms"].elements.map({ $0.stringValue ?? $0.text() }) {
      let resource: StackPlan.Resource? = plan.resources.first { $0.type == DeploymentPreference.alarmType && $0.physicalID == name }
      let alarm: ErrorAlarm? = resource.flatMap { ErrorAlarm(name: name, properties: $0.properties) }
      if let alarm, [nil, function.physicalID].contains(alarm.function) { alarms.append(alarm) } else { otherAlarms.append(name) }
    }
  }
}
