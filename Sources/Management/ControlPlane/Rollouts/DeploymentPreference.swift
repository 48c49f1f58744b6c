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

  private struct Input {
    let type: String
    let enabled: String?
    let hooks: JSONValue
    let alarms: JSONValue

    init(json: JSONValue) {
      type = json.string("Type")
      enabled = json[at: "Enabled"].scalarText
      hooks = json[at: "Hooks"]
      alarms = json[at: "Alarms"]
    }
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
    let given: JSONValue = function.asFunction.deploymentPreference
    let input: Input = Input(json: given)
    guard !given.unlessEmpty.isNull, input.enabled?.lowercased() != "false" else { return nil }
    try check(given, "", keys: DeploymentPreference.keys)
    try check(input.hooks, ".Hooks", keys: ["PreTraffic", "PostTraffic"])
    guard let alias = function.asFunction.automaticAlias else { throw invalid(" needs AutoPublishAlias") }
    guard let schedule = TrafficSchedule(type: input.type) else {
      throw invalid(".Type must be AllAtOnce or have the form Canary10Percent5Minutes or Linear10PercentEvery1Minute, within two days")
    }
    func hook(_ name: String) throws -> [Step] {
      if input.hooks[at: name].isNull { return [] }
      guard let reference = FunctionReference(input.hooks.string(name)) else { throw invalid(".Hooks.\(name) must name a function") }
      return [.hook(name: name, reference)]
    }
    let shifts: [Step] = schedule.percents.map { .shift(percent: $0, seconds: $0 == 100 ? 0 : schedule.seconds) }
    (self.alias, steps) = (alias, try hook("PreTraffic") + shifts + hook("PostTraffic"))
    guard input.alarms.isNull || input.alarms.arrayValue != nil else { throw invalid(".Alarms must be a list") }
    for name in input.alarms.elements.map({ $0.stringValue ?? $0.text() }) {
      let resource: StackPlan.Resource? = plan.resources.first { $0.type == DeploymentPreference.alarmType && $0.physicalID == name }
      let alarm: ErrorAlarm? = resource.flatMap { ErrorAlarm(name: name, properties: $0.properties) }
      if let alarm, [nil, function.physicalID].contains(alarm.function) { alarms.append(alarm) } else { otherAlarms.append(name) }
    }
  }
}
