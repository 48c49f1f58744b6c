// Reads a template's schedules: EventBridge rules, Scheduler's schedules, and SAM's events for both.
import APIModel
import Runtime

struct StackSchedules {
  private static let nameLengthMax: Int = 64
  /// A state that only rules have.
  private static let cloudTrailState: String = "ENABLED_WITH_ALL_CLOUDTRAIL_MANAGEMENT_EVENTS"

  let targets: TriggerTargets

  private var expansion: Expansion { targets.expansion }

  /// What `Ref` and `Fn::GetAtt` return for a schedule or a group. Nil for any other resource, and for one that exists elsewhere.
  static func attribute(_ attribute: String?, of resource: Resource) -> Node? {
    let isRule: Bool = resource.type == "AWS::Events::Rule" && !resource.properties["ScheduleExpression"].isNull
    guard isRule || resource.type.hasPrefix("AWS::Scheduler::"), attribute == nil || attribute == "Arn" else { return nil }
    let inputs: TemplateInputs = resource.expansion.inputs
    guard !inputs.boundIDs.contains(resource.id), !inputs.companionIDs.contains(resource.id) else { return nil }
    let kind: String = isRule ? "rule" : resource.type.hasSuffix("Group") ? "schedule-group" : "schedule"
    let arn: String = arn(kind, resource.id, resource.select("Name", "GroupName"), resource.expansion)
    return Node(attribute == nil ? arn.parts(separatedBy: "/").last ?? "" : arn)
  }

  private static func arn(_ kind: String, _ id: String, _ settings: Node, _ expansion: Expansion) -> String {
    let group: String = kind == "schedule" ? (settings["GroupName"].knownText ?? "default") + "/" : ""
    var generated: String = "\(expansion.inputs.stackName)-\(id)"
    // The management APIs take names of up to 64 characters.
    if generated.count > nameLengthMax {
      generated = "\(generated.prefix(55))-\(FunctionTrigger.id(name: generated, scope: kind).prefix(8))"
    }
    let name: String = settings["Name"].knownText ?? generated
    let service: String = kind == "rule" ? "events" : "scheduler"
    return "arn:\(expansion.partition):\(service):\(expansion.region):\(expansion.account):\(kind)/\(group)\(name)"
  }

  func read() -> [FunctionTrigger] {
    var triggers: [FunctionTrigger] = []
    for event in targets.events("Schedule", "ScheduleV2") where targets.starts(event.id, at: event.properties.origin) {
      var settings: Node = event.properties
      if event.type == "Schedule" {
        settings["ScheduleExpression"] = settings["Schedule"]
        // A rule has none of these, and the property table reports them as ignored.
        for name in ["ScheduleExpressionTimezone", "StartDate", "EndDate"] { settings[name] = .null }
      }
      let service: FunctionSchedule.Service = event.type == "Schedule" ? .events : .scheduler
      if let trigger = trigger(event.id, service, settings, target: settings, event.target) { triggers.append(trigger) }
    }
    for group in targets.stack.take("AWS::Scheduler::ScheduleGroup") { group.warnOfIdleProperties(in: group.properties) }
    let rules: [Resource] = targets.resources("AWS::Events::Rule").filter { !$0["ScheduleExpression"].isNull }
    return triggers + rules.flatMap { read($0, .events) } + targets.resources("AWS::Scheduler::Schedule").flatMap { read($0, .scheduler) }
  }

  private func read(_ resource: Resource, _ service: FunctionSchedule.Service) -> [FunctionTrigger] {
    let entries: [Node] = resource[service == .events ? "Targets" : "Target"].items
    guard entries.contains(where: { $0["Arn"].text?.contains(":function:") == true }) else { return [] }
    resource.isUsed = true
    guard targets.starts(resource.id, at: resource.origin) else { return [] }
    var settings: Node = resource.select(
      "Name", "GroupName", "State", "ScheduleExpression", "ScheduleExpressionTimezone", "StartDate", "EndDate")
    settings.doubts = resource.existence.doubts
    if !resource["EventPattern"].isNull { resource.warn(at: resource["EventPattern"], "the EventPattern of a scheduled rule is not used") }
    resource.warnOfIdleProperties(in: resource.properties)
    for entry in entries where targets.target(entry["Arn"]) != nil {
      resource.warnOfIdleProperties(in: entry, at: service == .events ? ".Targets" : ".Target")
    }
    return entries.enumerated().compactMap { index, entry in
      guard let function = targets.target(entry["Arn"]) else {
        resource.warn(at: entry["Arn"], "the target is skipped; schedules call only functions of this account")
        return nil
      }
      var trigger: FunctionTrigger? = trigger(resource.id, service, settings, target: entry, function)
      trigger?.id = FunctionTrigger.id(name: "\(resource.id)/\(entry["Id"].text ?? String(index))", scope: expansion.inputs.triggerScope)
      return trigger
    }
  }

  private func trigger(
    _ id: String, _ service: FunctionSchedule.Service, _ settings: Node, target: Node, _ function: TriggerTargets.Target
  ) -> FunctionTrigger? {
    let input: Node = Node(members: ["Input", "InputPath", "InputTransformer", "RetryPolicy"].map { ($0, target[$0]) })
    var needed: Node = Node(
      [input] + "ScheduleExpression ScheduleExpressionTimezone StartDate EndDate State Enabled".words().map { settings[$0] })
    needed.doubts = settings.doubts + target.doubts
    guard targets.isResolved(needed) else { return nil }
    if let warning = FunctionSchedule.warning(about: target.json) {
      expansion.warn(at: target["DeadLetterConfig"].or(target["RetryPolicy"]).origin ?? settings.origin, "\(Shown.text(id)): \(warning)")
    }
    func date(_ name: String) throws(TriggerError) -> Int? {
      if settings[name].isNull { return nil }
      guard let time = settings[name].text.flatMap(ScheduleExpression.date) else {
        throw TriggerError(name, "\(name) must be a time with its zone, such as 2030-01-31T08:00:00Z")
      }
      return time
    }
    do throws(TriggerError) {
      for key in ["Name", "GroupName"] where !settings[key].isNull && settings[key].unresolved.isEmpty {
        // The placeholder of a deployment tool is no mistake.
        let name: String = settings[key].text ?? ""
        guard name.includes("${") || name.isWord(allowing: "._-") && name.count <= StackSchedules.nameLengthMax else {
          throw TriggerError(key, "\(key) must have 1 to \(StackSchedules.nameLengthMax) letters, digits, dots, _ and -")
        }
      }
      let states: [String] = ["ENABLED", "DISABLED"] + (service == .events ? [StackSchedules.cloudTrailState] : [])
      guard let state = settings["State"].or("ENABLED").text, states.contains(state) else {
        throw TriggerError("State", "State must be ENABLED or DISABLED")
      }
      guard let isEnabled = settings["Enabled"].or("true").flag else { throw TriggerError("Enabled", "Enabled must be true or false") }
      let (policy, names): (Node, [String]) = (target["RetryPolicy"], ["MaximumEventAgeInSeconds", "MaximumRetryAttempts"])
      guard policy.isNull || policy.isMap, policy.members.allSatisfy({ names.contains($0.name) }) else {
        throw TriggerError("RetryPolicy", "RetryPolicy must be a map with \(names.joined(separator: " or "))")
      }
      let arn: String = StackSchedules.arn(service == .events ? "rule" : "schedule", id, settings, expansion)
      var schedule: FunctionSchedule = FunctionSchedule(service, arn: arn, expression: settings["ScheduleExpression"].text ?? "")
      (schedule.timeZone, schedule.start, schedule.end) = try (
        settings["ScheduleExpressionTimezone"].text, date("StartDate"), date("EndDate")
      )
      try schedule.complete(target: input.json)
      return targets.trigger(id, function, isEnabled: isEnabled && state != "DISABLED", .schedule(schedule))
    } catch {
      targets.refuse(id, at: settings[error.property].origin ?? target[error.property].origin ?? settings.origin, error.description)
      return nil
    }
  }
}
