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
    let attached: [TallyEntry: Int] = context.tally(.attachedTargets(of: key))
    let missed: [Problem] = policy.targets.map(\.key).compactMap { target in
      if context.stored(target) == nil { return Problem("TargetNotFound", "\(target) does not exist") }
      let isServed: Bool = attached[TallyEntry(key: target)] != nil || context.value(RouteParent.self, of: target) != nil
      return isServed ? nil : Problem("NotAttached", "\(target) is not served by Tidegate, so the policy does not protect it")
    }
    let error: String? = context.error(.authorizer(policy.name)) ?? context.error(.keySet(policy.name))
    var refusal: Problem? = policy.refusal ?? error.map { Problem("Invalid", $0) }
    refusal = refusal ?? Problem.joining(policy.targets.compactMap { policy.missedTargets[$0.key] })
    if missed.count == policy.targets.count, context.tally(.gateways(using: key)).isEmpty {
      let unused: Problem = Problem("NotAttached", "the policy has no `targetRefs`, and no served rule names it in a filter")
      refusal = refusal ?? Problem.joining(missed) ?? unused
    }
    var status: PolicyStatus = PolicyStatus(object, refusal: refusal, unresolved: policy.unresolved ?? Problem.joining(missed), in: context)
    status.uses += policy.targets.compactMap { context.value(RouteParent.self, of: $0.key) }.map { TallyEntry(key: $0.gateway) }
    context.write(.status(key, ["conditions": status.conditions, "ancestors": status.ancestors]))
  }
}
