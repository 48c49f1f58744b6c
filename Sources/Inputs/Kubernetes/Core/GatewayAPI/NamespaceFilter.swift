// The namespaces from which routes may attach to a listener, or ListenerSets to a Gateway.
import APIModel
import Runtime

enum NamespaceFilter: Equatable {
  case all
  case nothing
  case only(String)
  case selected(JSONValue)

  /// - Parameter fallback: the default of `from`.
  init(_ namespaces: JSONValue, owner: ObjectKey, fallback: String) throws(Problem) {
    switch namespaces[text: "from"] ?? fallback {
    case "All": self = .all
    case "None": self = .nothing
    case "Same": self = .only(owner.namespace)
    case "Selector":
      guard let selector = namespaces["selector"] else { throw .unsupported("`from: Selector` needs a `selector`") }
      for expression in selector[at: "matchExpressions"].elements where NamespaceFilter.holds(expression, [:]) == nil {
        throw .unsupported("a selector's operator must be In or NotIn with values, or Exists or DoesNotExist without")
      }
      self = .selected(selector)
    case let other: throw .unsupported("`from: \(other)` is not supported")
    }
  }

  func admits(_ namespace: String, in context: TranslationContext) -> Bool {
    switch self {
    case .all: return true
    case .nothing: return false
    case .only(let own): return namespace == own
    case .selected(let selector):
      guard let labels = context.object(ObjectKey(.namespace, name: namespace))?.labels else { return false }
      return selector[at: "matchLabels"].members.allSatisfy { labels[$0.name] == $0.value.stringValue }
        && selector[at: "matchExpressions"].elements.allSatisfy { NamespaceFilter.holds($0, labels) == true }
    }
  }

  /// Nil if the expression is invalid.
  private static func holds(_ expression: JSONValue, _ labels: [String: String]) -> Bool? {
    let label: String? = labels[expression[text: "key"] ?? ""]
    let values: [String] = expression[at: "values"].strings
    switch (expression[text: "operator"], values.isEmpty) {
    case ("In", false): return values.contains { $0 == label }
    case ("NotIn", false): return !values.contains { $0 == label }
    case ("Exists", true): return label != nil
    case ("DoesNotExist", true): return label == nil
    default: return nil
    }
  }
}
