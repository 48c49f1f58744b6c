// The status of a policy: its conditions for each Gateway whose routes use it.
import APIModel
import Config
import Runtime

struct PolicyStatus {
  /// The limit of the API's schema.
  private static let ancestorsMax: Int = 16

  /// Gateways, each with a problem that a route has met there.
  var uses: [TallyEntry]
  private let generation: Int64
  private let refusal: Problem?
  private let unresolved: Problem?
  private let controller: String

  init(_ policy: KubernetesObject, refusal: Problem?, unresolved: Problem?, in context: TranslationContext) {
    (generation, self.refusal, self.unresolved, controller) = (policy.generation, refusal, unresolved, context.settings.controllerName)
    uses = Array(context.tally(.gateways(using: policy.key)).keys)
  }

  /// For all Gateways together.
  var conditions: JSONValue { conditions(uses) }

  var ancestors: JSONValue {
    let entries: [JSONValue] = Set(uses.map(\.key)).sorted().prefix(PolicyStatus.ancestorsMax).map { gateway in
      let own: JSONValue = conditions(uses.filter { $0.key == gateway })
      return ["ancestorRef": gateway.reference, "controllerName": .string(controller), "conditions": own]
    }
    return .array(entries)
  }

  private func conditions(_ uses: [TallyEntry]) -> JSONValue {
    var conditions: Conditions = Conditions(generation: generation)
    conditions.add("Accepted", unless: refusal ?? Problem.joining(uses.compactMap(\.problem).sorted { $0.message < $1.message }))
    conditions.add("ResolvedRefs", unless: unresolved)
    return conditions.json
  }
}
