// The status of a Gateway or ListenerSet.
import APIModel
import Runtime

struct GatewayStatus {
  /// The limit of the API's schema.
  private static let addressesMax: Int = 16

  private let owner: ListenerOwner
  private let service: GatewayService
  private let context: TranslationContext

  static func translate(_ key: ObjectKey, in context: TranslationContext) {
    guard let owner = context.value(ListenerOwner.self, of: key), let service = context.value(GatewayService.self, of: owner.gateway)
    else { return }
    let status: GatewayStatus = GatewayStatus(owner: owner, service: service, context: context)
    context.write(.status(key, key.kind == .gateway ? status.ofGateway() : status.ofListenerSet()))
  }

  private func ofGateway() -> JSONValue {
    let gateway: ResolvedGateway? = context.value(ResolvedGateway.self, of: owner.key)
    var conditions: Conditions = Conditions(generation: owner.generation)
    let refusal: Problem? = addAccepted(to: &conditions, hasOtherListeners: gateway?.attachedSets ?? 0 > 0)
    conditions.add("Programmed", unless: refusal?.withReason("Invalid") ?? service.problem)
    let unresolved: Problem? = summary("ListenersNotResolved") { Problem.joining($0.unresolved) }
    conditions.add("ResolvedRefs", unless: context.value(BackendIdentity.self, of: owner.key)?.problem ?? unresolved)
    if gateway?.clientValidation.values.contains(where: \.allowsInsecureFallback) == true {
      let cause: Problem = Problem("ConfigurationChanged", "clients without a valid certificate are admitted")
      conditions.add("InsecureFrontendValidationMode", true, cause)
    }
    let addresses: [JSONValue] = service.addresses.prefix(GatewayStatus.addressesMax).map {
      ["type": SocketAddress(host: $0, port: 0) == nil ? "Hostname" : "IPAddress", "value": .string($0)]
    }
    return [
      "addresses": .array(addresses), "conditions": conditions.json, "listeners": .array(owner.listeners.map(status)),
      "attachedListenerSets": JSONValue(gateway?.attachedSets ?? 0),
    ]
  }

  private func ofListenerSet() -> JSONValue {
    var conditions: Conditions = Conditions(generation: owner.generation)
    let refusal: Problem? = addAccepted(to: &conditions, hasOtherListeners: false)
    let waiting: Problem? = service.problem.map { _ in Problem("ParentNotProgrammed", "\(owner.gateway) is not programmed") }
    conditions.add("Programmed", unless: refusal ?? waiting)
    return ["conditions": conditions.json, "listeners": .array(owner.listeners.map(status))]
  }

  /// - Returns: why the object is not accepted.
  private func addAccepted(to conditions: inout Conditions, hasOtherListeners: Bool) -> Problem? {
    let cause: Problem? = owner.refusal ?? summary("ListenersNotValid", problem)
    let isAccepted: Bool = owner.refusal == nil && (hasOtherListeners || owner.listeners.contains { problem(of: $0) == nil })
    conditions.add("Accepted", isAccepted, cause ?? Problem("Accepted", ""))
    return isAccepted ? nil : cause
  }

  private func summary(_ reason: String, _ problem: (GatewayListener) -> Problem?) -> Problem? {
    Problem.joining(owner.listeners.compactMap { problem($0)?.at("listener \($0.binding.name)") })?.withReason(reason)
  }

  private func problem(of listener: GatewayListener) -> Problem? { listener.problem ?? service.portProblems[listener.binding.port] }

  private func status(of listener: GatewayListener) -> JSONValue {
    var conditions: Conditions = Conditions(generation: owner.generation)
    conditions.add("Accepted", unless: listener.conflict ?? listener.refusal ?? service.portProblems[listener.binding.port])
    conditions.add("Programmed", unless: problem(of: listener) ?? owner.refusal?.withReason("Invalid"))
    conditions.add("ResolvedRefs", unless: Problem.joining(listener.unresolved))
    conditions.add("Conflicted", if: listener.conflict)
    if listener.overlapsTLS {
      conditions.add("OverlappingTLSConfig", true, Problem("OverlappingHostnames", "another listener on this port has overlapping hosts"))
    }
    let kinds: [JSONValue] = listener.binding.kinds.map { ["group": .string($0.group), "kind": .string($0.rawValue)] }
    let attached: Int = context.tally(.attachedRoutes(listener.binding.id)).values.reduce(0, +)
    return [
      "name": .string(listener.binding.name), "supportedKinds": .array(kinds), "attachedRoutes": JSONValue(attached),
      "conditions": conditions.json,
    ]
  }
}
