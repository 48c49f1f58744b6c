// Moves an alias to a new version step by step. Each step is stored, so another node can continue from any point.
import APIModel
import AWSWire
import Runtime

/// It lives for one attempt of its stack's operation, on that thread.
final class Rollout {
  /// How long CodeDeploy waits for a hook's report.
  private static let hookMilliseconds: Int64 = 3_600_000

  private final class HookCall: Sendable { let outcome: Locked<FunctionEvent?> = Locked(nil) }

  private let resource: StackPlan.Resource
  private let preference: DeploymentPreference
  private let operation: StackOperation
  private let host: any RolloutHost
  private let services: HookServices
  private var record: RolloutRecord
  private var counts: [String: CallCount]
  private var alarms: [ErrorAlarm]
  /// Nil unless this attempt has called the hook of the current step.
  private var hook: HookCall?

  var id: String { record.id }
  var isComplete: Bool { record.step >= preference.steps.count }

  /// Nil until the first hook has passed, because that may provoke errors on purpose.
  var watchedVersion: RolloutHost.NewVersion? {
    if record.step == 0, case .hook = preference.steps[0] { return nil }
    return isComplete ? nil : (record.id, record.function, record.newVersion)
  }

  private var now: Int64 { Int64(SystemTime().wall().nanoseconds / 1_000_000) }
  private var total: CallCount {
    counts.values.reduce(CallCount()) { CallCount(calls: $0.calls + $1.calls, errors: $0.errors + $1.errors) }
  }

  init(
    _ record: RolloutRecord, of resource: StackPlan.Resource, _ preference: DeploymentPreference, in operation: StackOperation,
    host: any RolloutHost, services: HookServices
  ) {
    (self.record, self.resource, self.preference, self.operation) = (record, resource, preference, operation)
    (self.host, self.services, counts, alarms) = (host, services, record.counts, preference.alarms)
    // After a takeover, the errors that no node has looked at belong to the first period.
    if !counts.isEmpty { _ = firedAlarm() }
  }

  /// Takes the step that is due. If the rollout has failed, it returns all traffic to the old version and throws the reason.
  /// - Parameter latest: what the nodes have just reported for `watchedVersion`.
  func advance(with latest: [String: CallCount]) throws {
    operation.current = resource
    // A hook reports before it returns, so its outcome is read before the record.
    let outcome: FunctionEvent? = hook?.outcome.withLock { $0 }
    record = try operation.journal.records.read(record.key).map(RolloutRecord.init(json:)).flatMap { $0.id == id ? $0 : nil } ?? record
    if let failure = record.failure { try fail(failure) }
    if isComplete { return }
    if watchedVersion != nil { try checkErrors(latest) }
    switch preference.steps[record.step] {
    case .hook(let name, let function): try runHook(name, function, outcome: outcome)
    case .shift(let percent, let seconds):
      if let began = record.began {
        if seconds == 0 || now - began >= Int64(seconds) * 1_000 { try change { $0.endStep() } }
        return
      }
      try route(percent: percent)
      try change { $0.beginStep(atMilliseconds: now) }
      try report("version \(record.newVersion) gets \(percent)% of the calls" + (seconds == 0 ? "" : " for \(seconds) s"))
    }
  }

  /// Call it when all rollouts of the stack are complete. From then on, it cannot be stopped.
  func close() throws {
    operation.current = resource
    try change { $0.isClosed = true }
    if let failure = record.failure { try fail(failure) }
    try report("the alias points to version \(record.newVersion)", status: .updateComplete)
  }

  private func checkErrors(_ latest: [String: CallCount]) throws {
    let errors: Int = total.errors
    counts.merge(latest) { $1 }
    let summary: String = "\(total.errors) of \(total.calls) calls of version \(record.newVersion) failed"
    if let name = firedAlarm() { try fail("\(summary), which set off the alarm \(name)") }
    if preference.usesDefaultThreshold, total.exceedsDefaultThreshold { try fail("\(summary), more than \(CallCount.defaultPercentMax)%") }
    if total.errors != errors { try change { _ in } }
  }

  private func firedAlarm() -> String? {
    let (total, now): (CallCount, Int64) = (total, now)
    for index in alarms.indices where alarms[index].observe(total, atMilliseconds: now) { return alarms[index].name }
    return nil
  }

  private func runHook(_ name: String, _ function: FunctionReference, outcome: FunctionEvent?) throws {
    let subject: String = "the \(name) hook \(function.name)"
    if let status = record.hookStatus {
      if status != .succeeded { try fail("\(subject) reported \(status.rawValue)") }
      hook = nil
      return try change { $0.endStep() }
    }
    if let began = record.began, now - began > Rollout.hookMilliseconds { try fail("\(subject) did not report within an hour") }
    if record.hasHookReturned == true { return }
    switch outcome {
    case .completed(let result)? where !result.isFunctionError:
      try change { $0.hasHookReturned = true }
      try report("\(subject) has returned; waiting up to an hour for its \(CodeDeployService.reportOperation)")
    case .completed?: try fail("\(subject) failed; see its log")
    case .rejected(.unavailable(let reason))?: try fail("\(subject) cannot run: \(reason)")
    case .some: try fail("\(subject) was throttled or refused")
    case nil where hook == nil:
      let (hookID, call): (String, HookCall) = (ControlCall.randomID(48), HookCall())
      try change { $0.beginStep(atMilliseconds: now, hookID: hookID) }
      try report("calling \(subject)")
      let event: JSONValue = ["DeploymentId": .string(id), "LifecycleEventHookExecutionId": .string(hookID)]
      var request: FunctionRequest = FunctionRequest(payload: event.serialized())
      (request.qualifier, hook) = (function.qualifier, call)
      host.run(hook: function.name, request, services: services) { event in call.outcome.withLock { $0 = event } }
    case nil: break
    }
  }

  private func fail(_ reason: String) throws -> Never {
    // A node that stops kills its functions, which is no fault of the new version.
    try RolloutProvisioner.requireStaying(operation)
    try change { $0.fail(reason) }
    try route(percent: 0)
    throw ControlError.validation("The DeploymentPreference rolls back to version \(record.oldVersion): \(reason).")
  }

  private func route(percent: Int) throws {
    let weights: JSONValue = (1...99).contains(percent) ? .object([JSONMember(record.newVersion, JSONValue(Double(percent) / 100))]) : [:]
    let settings: JSONValue = [
      "FunctionVersion": .string(percent == 100 ? record.newVersion : record.oldVersion),
      "RoutingConfig": ["AdditionalVersionWeights": weights],
    ]
    try operation.change(function: record.function) { try $0.setAlias(preference.alias, settings, allowsOtherRole: true) }
  }

  private func change(_ edit: (inout RolloutRecord) -> Void) throws {
    record = try record.change(in: operation.journal.records) { current in
      current.counts = counts
      edit(&current)
    }
  }

  private func report(_ text: String, status: ResourceStatus = .updateInProgress) throws {
    operation.stack.addEvent(
      resource.logicalID + "Alias" + preference.alias, type: "AWS::Lambda::Alias", physicalID: "\(record.function):\(preference.alias)",
      status: status, reason: "Deployment \(id): \(text)")
    try operation.journal.save()
  }
}
