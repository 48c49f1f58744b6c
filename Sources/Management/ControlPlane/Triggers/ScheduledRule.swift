// Keeps one trigger for each function that a scheduled EventBridge rule targets.
import APIModel
import AWSWire
import Runtime

/// Only calls write triggers, so a rule that release 0.2.0 stored stays idle until it is put or enabled again.
struct ScheduledRule {
  let record: ScheduleRecord
  let transaction: RecordTransaction
  let call: ControlCall

  private var name: String { record.name }

  /// Release 0.2.0 accepted these settings, so they are not refused.
  private var warnings: [String] {
    let pattern: [String] = record.pattern.unlessEmpty.isNull ? [] : ["the event pattern is only recorded"]
    let targets: [String] = record.targets.compactMap { target in
      let isFunction: Bool = call.function(target.arn) != nil
      let reason: String? =
        isFunction ? FunctionSchedule.warning(about: target.json) : "only recorded, as it is no function of this account"
      return reason.map { "target \(Shown.text(target.id ?? "")): \($0)" }
    }
    return pattern + targets
  }

  func writeTriggers() throws {
    call.warning = warnings.isEmpty ? nil : warnings.joined(separator: "; ")
    for target in record.targets {
      let id: String = target.id ?? ""
      guard let expression = record.expression, !expression.isEmpty, let function = call.function(target.arn)
      else {
        try deleteTriggers([id])
        continue
      }
      var schedule: FunctionSchedule = FunctionSchedule(.events, arn: record.arn, expression: expression)
      let isEnabled: Bool = record.state != "DISABLED"
      do { try schedule.complete(target: target.json) } catch {
        if call.operation != "DisableRule" { throw ControlError.invalidMember("The target \(Shown.text(id)) is not valid: \(error).") }
      }
      var trigger: FunctionTrigger = FunctionTrigger(
        name: name, scope: scope(id), function: function.name, qualifier: function.qualifier, kind: .schedule(schedule))
      trigger.isEnabled = isEnabled
      try TriggerRecord.write(trigger, in: transaction, call)
    }
  }

  func deleteTriggers(_ targetIDs: [String]) throws {
    for key in targetIDs.map({ TriggerRecord.key(FunctionTrigger.id(name: name, scope: scope($0))) }) {
      if try transaction.bytes(key) != nil { transaction.delete(key) }
    }
  }

  private func scope(_ targetID: String) -> String { "rule:" + targetID }
}

extension ControlCall {
  /// Nil unless this is the ARN of a function in the cluster's account.
  func function(_ arn: String) -> FunctionReference? { FunctionReference(arn).flatMap { $0.account == scope.account ? $0 : nil } }
}
