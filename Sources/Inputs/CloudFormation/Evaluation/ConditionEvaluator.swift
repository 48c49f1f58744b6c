// Evaluates conditions in three-valued logic: true, false, or unknown because a value is missing.

/// Evaluates `Fn::Equals`, `Fn::And`, `Fn::Or`, `Fn::Not` and `Condition`.
struct ConditionEvaluator {
  let evaluator: Evaluator

  func truth(of node: Node) -> Truth { evaluator.expansion.descend(at: node.origin) { level(node) } ?? .known(false) }

  private func level(_ node: Node) -> Truth {
    let call: Node.Member? = node.members.count == 1 ? node.members.first : nil
    let items: [Node] = call?.value.items ?? []
    switch call?.name {
    case "Condition", "Fn::Condition":
      guard let name = call?.value.text else { return invalid(node, "Condition takes the name of a condition") }
      return evaluator.names.condition(name, at: node.origin)
    case "Fn::Not":
      guard items.count == 1 else { return invalid(node, "Fn::Not takes one condition") }
      let inner: Truth = truth(of: items[0])
      return inner.doubts.isEmpty ? .known(inner.isFalse) : inner
    case "Fn::And", "Fn::Or":
      let decisive: Bool = call?.name == "Fn::Or"
      var doubts: [String] = []
      for item in items {
        let inner: Truth = truth(of: item)
        if case .known(decisive) = inner { return inner }
        doubts += inner.doubts
      }
      evaluator.expansion.charge(doubts.count * Limits.nodeWeight, at: node.origin)
      return doubts.isEmpty ? .known(!decisive) : .unknown(doubts.distinct)
    case "Fn::Equals":
      guard items.count == 2 else { return invalid(node, "Fn::Equals takes two values") }
      let values: [Node] = items.map(evaluator.evaluate)
      let unresolved: [String] = values.flatMap(\.unresolved)
      let texts: [String] = values.map { $0.text ?? ($0.isNull ? "" : $0.json.text()) }
      return unresolved.isEmpty ? .known(texts[0] == texts[1]) : .unknown(unresolved.distinct)
    default:
      let value: Node = evaluator.evaluate(node)
      guard value.unresolved.isEmpty else { return .unknown(value.unresolved) }
      return value.flag.map(Truth.known) ?? invalid(node, "a condition must be Fn::Equals, Fn::And, Fn::Or, Fn::Not or Condition")
    }
  }

  private func invalid(_ node: Node, _ message: String) -> Truth { .unknown([evaluator.expansion.mistake(at: node.origin, message)]) }
}
