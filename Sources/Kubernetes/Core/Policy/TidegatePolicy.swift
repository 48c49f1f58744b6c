// A TidegatePolicy as its routes see it, and its status.
import APIModel
import Runtime

/// The authorizer and the keys are only named here, so changing them translates no route.
struct TidegatePolicy: Equatable {
  let key: ObjectKey
  var targets: [PolicyTarget] = []
  /// The objects that lack the listener or rule that a target names.
  var missedTargets: [ObjectKey: Problem] = [:]
  var authorizer: AuthorizerChoice?
  var backendHeaders: HeaderChanges = HeaderChanges()
  var needsKey: Bool = false
  var limits: [RateLimit] = []
  var cache: HTTPCacheSettings?
  var refusal: Problem?
  var unresolved: Problem?

  /// Names its authorizer, its key set and the counters of its limits.
  var name: String { "policy/\(key.qualifiedName)" }

  static func translate(_ key: ObjectKey, in context: TranslationContext) {
    guard let object = context.object(key) else { return }
    var policy: TidegatePolicy = PolicyReader.read(object, in: context)
    policy.targets = object.policyTargets
    for target in policy.targets {
      guard let section = target.section, let spec = context.object(target.key)?.spec else { continue }
      let noun: String = spec["listeners"] == nil ? "rule" : "listener"
      guard !spec[at: noun + "s"].elements.contains(where: { $0[text: "name"] == section }) else { continue }
      policy.missedTargets[target.key] = Problem("TargetNotFound", "\(target.key) has no \(noun) named \(section)")
    }
    context.publish(policy, of: key)
    context.require(.step(.status, key))
  }

  static func writeStatus(_ key: ObjectKey, in context: TranslationContext) {
    guard let object = context.object(key), let policy = context.value(TidegatePolicy.self, of: key) else { return }
    let absent: [Problem] = policy.targets.filter { context.stored($0.key) == nil }.map {
      Problem("TargetNotFound", "\($0.key) does not exist")
    }
    let error: String? = context.error(.authorizer(policy.name)) ?? context.error(.keySet(policy.name))
    var refusal: Problem? = policy.refusal ?? error.map { Problem("Invalid", $0) }
    refusal = refusal ?? Problem.joining(policy.targets.compactMap { policy.missedTargets[$0.key] })
    if absent.count == policy.targets.count { refusal = refusal ?? Problem.joining(absent) }
    var status: PolicyStatus = PolicyStatus(object, refusal: refusal, unresolved: policy.unresolved ?? Problem.joining(absent), in: context)
    status.uses += policy.targets.compactMap { context.value(RouteParent.self, of: $0.key) }.map { TallyEntry(key: $0.gateway) }
    // A valid policy that affects none of this controller's Gateways may belong to another installation.
    let isForeign: Bool = status.uses.isEmpty && refusal == nil && !policy.targets.isEmpty
    context.write(.status(key, isForeign ? JSONValue.null : ["conditions": status.conditions, "ancestors": status.ancestors]))
  }
}
