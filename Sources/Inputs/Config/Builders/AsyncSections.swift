// The keys `async` and `schedules` of a function: their tables, their rules and the triggers that they make.
import APIModel
import Runtime

enum AsyncSections {
  static let async: SectionTable = SectionTable(
    name: "async", doc: "How a function's asynchronous calls are retried, and where their results go.",
    keys: [
      .init("retries", .integer(AsyncSettings.retryRange), "2", "How often an event is tried again after the function has failed."),
      .init("retry_delay", .duration(zero: nil), "1m", "The wait before the first retry. The second waits twice as long."),
      .init("max_age", .duration(zero: nil), "6h", "An event that has not succeeded in this time fails. From 1m to 6h."),
      .optional("queue", .integer(1...500_000), "Events that may wait or run on one node, by default 100,000. Further calls get 429."),
      .optional("on_success", .text(.nonEmpty), "Gets a record of each success: a function's name, or the ARN of a queue, topic or bus."),
      .optional("on_failure", .text(.nonEmpty), "Gets a record of each failed event. It can also be the ARN of a bucket."),
      .optional("dead_letter", .text(.nonEmpty), "The ARN of a queue or topic that gets each failed event itself."),
    ])

  static let schedule: SectionTable = SectionTable(
    name: "schedules", doc: "A schedule that calls its function asynchronously, once for the whole cluster.",
    keys: [
      .required("expression", .text(.nonEmpty), "`rate(5 minutes)`, `cron(0 8 ? * MON-FRI *)` or `at(2030-01-31T08:00:00)`."),
      .init("time_zone", .text(.nonEmpty), "UTC", "The time zone of `cron` and `at`, such as `Europe/Berlin`."),
      .optional("input", .text(.nonEmpty), secret: true, "The event, as JSON text. By default it is EventBridge Scheduler's event."),
      .optional("start", .text(.nonEmpty), "No firing is earlier than this, and `rate` counts from it: `2030-01-31T08:00:00Z`."),
      .optional("end", .text(.nonEmpty), "No firing is later than this."),
      .init("max_age", .duration(zero: nil), "24h", "How late a missed time may still fire. From 1m to 24h."),
      .init("enabled", .flag, "true", "A disabled schedule fires only with `tidegate schedules run`."),
    ])

  static func check(_ name: String, _ function: ConfigurationSection, root: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    func fault(_ value: CheckedValue?, _ reason: String) { if let value { checker.fault(value.mark, value.path, reason) } }
    let section: ConfigurationSection? = function.section("async")
    if let age = seconds(section?["max_age"]), !AsyncSettings.ageRange.contains(age) { fault(section?["max_age"], "is not from 1m to 6h") }
    for (key, kind) in [("on_success", AsyncSettings.Destination.onSuccess), ("on_failure", .onFailure), ("dead_letter", .deadLetter)] {
      guard let target = section?.text(key), let reason = kind.refusal(of: target) else { continue }
      if kind == .deadLetter || target.contains(":") {
        fault(section?[key], reason)
      } else if target == name || root["functions"]?.map?.contains(where: { $0.key == target }) != true {
        fault(section?[key], "is neither an ARN nor the name of another entry of `functions`")
      }
    }
    for section in (function["schedules"]?.map ?? []).compactMap(\.value.section) where section.text("expression") != nil {
      for key in ["start", "end"] where section.text(key).map({ ScheduleExpression.date($0) == nil }) == true {
        fault(section[key], "is not a time with its zone, such as `2030-01-31T08:00:00Z`")
      }
      do { try schedule(section, arn: "").validate() } catch {
        let keys: [String: String] = [
          "ScheduleExpressionTimezone": "time_zone", "Input": "input", "EndDate": "end", "RetryPolicy": "max_age",
        ]
        let key: String = keys[error.property] ?? "expression"
        fault(section[key], key == "max_age" ? "is not from 1m to 24h" : error.description)
      }
    }
  }

  static func triggers(of name: String, _ function: ConfigurationSection, root: ConfigurationSection) -> [FunctionTrigger] {
    let scope: ConfigurationSection = root.child("execute_api")
    let schedules: [FunctionTrigger] = (function["schedules"]?.map ?? []).map { member in
      let section: ConfigurationSection = member.value.mustBeSection
      let arn: String = "arn:aws:scheduler:\(scope.needText("region")):\(scope.needText("account")):schedule/\(name)/\(member.key)"
      var trigger: FunctionTrigger = FunctionTrigger(
        name: member.key, scope: "file:schedule:\(name)", function: name, kind: .schedule(schedule(section, arn: arn)))
      trigger.isEnabled = section.needFlag("enabled")
      return trigger
    }
    guard let section = function.section("async") else { return schedules }
    var settings: AsyncSettings = AsyncSettings()
    (settings.retries, settings.retryDelay) = (section.needInteger("retries"), section.needDuration("retry_delay"))
    (settings.ageMaxSeconds, settings.queueMax) = (seconds(section["max_age"]), section["queue"]?.integer)
    (settings.onSuccess, settings.onFailure) = (section.text("on_success"), section.text("on_failure"))
    settings.deadLetter = section.text("dead_letter")
    return schedules + [FunctionTrigger(name: name, scope: "file:async", function: name, kind: .asyncSettings(settings))]
  }

  private static func schedule(_ section: ConfigurationSection, arn: String) -> FunctionSchedule {
    var schedule: FunctionSchedule = FunctionSchedule(.scheduler, arn: arn, expression: section.text("expression") ?? "")
    (schedule.timeZone, schedule.input) = (section.text("time_zone"), section.text("input"))
    schedule.start = section.text("start").flatMap(ScheduleExpression.date)
    schedule.end = section.text("end").flatMap(ScheduleExpression.date)
    schedule.ageMaxSeconds = seconds(section["max_age"]) ?? schedule.ageMaxSeconds
    return schedule
  }

  private static func seconds(_ value: CheckedValue?) -> Int? { value?.duration.map { Int($0.components.seconds) } }
}
